/* Answers the system calls of the notifier, a child process that repeats changes of other mounts
 * for inotify. The expected change succeeds without changing anything, and every other change
 * fails. Attributes in a reply are always the inode's current ones, because the kernel would
 * discard mapped pages beyond an old size. */
#include "notify.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../core/caches/entries.h"
#include "../core/ops/ops.h"
#include "../core/state/reply.h"
#include "../core/state/send_reply.h"
#include "../core/requests/request.h"

static bool ends_in_name(struct fs_str path, const char *name)
{
	return fs_str_cmp(fs_path_last_name(path), fs_str_of(name)) == 0;
}

/* Whether the notifier may repeat change `e` of another mount now, and `e` is of this kind. */
static bool expects(const struct expected_change *e, enum store_change_kind kind)
{
	return e->serial != 0 && !e->done && e->change.kind == kind;
}

static bool has_path(const struct change *ch, fuse_ino_t parent, const char *name)
{
	return ch->message.parent == parent &&
	       ends_in_name((struct fs_str){ch->text, ch->message.path_len}, name);
}

static bool has_old_path(const struct change *ch, fuse_ino_t parent, const char *name)
{
	const struct notify_message *c = &ch->message;

	return c->old_parent == parent &&
	       ends_in_name((struct fs_str){ch->text + c->path_len, c->old_path_len}, name);
}

/* ---- lookups ---- */

/* When the notifier process repeats that another mount has removed a name, the kernel first looks
 * the name up. Reply as if it still existed, with one link more than the inode has. If the inode
 * does not exist any more, only its mode is known. */
static void removed_name_done(struct request *r, const struct fs_result *res)
{
	struct fs_attr attr = res->attr;

	if (res->err != 0 && res->err != -ENOENT && res->err != -ESTALE) {
		request_reply_code(r, reply_errno(res->err, false));
		return;
	}
	if (res->err != 0)
		attr = (struct fs_attr){.ino = r->args.op.ino, .mode = (uint32_t)r->args.size};
	attr.nlink = S_ISDIR(attr.mode) ? 2 : attr.nlink + 1;
	entries_reply(r, &attr);
}

/* The notifier is a child process that repeats changes of other hosts, for inotify. Reply to one of
 * its system calls with the attributes of inode `ino`. `done` sends the reply; if the inode does
 * not exist any more, the reply has only its number and `mode`. */
static void answer_with_inode(fuse_req_t req, uint64_t ino, uint32_t mode, request_done done)
{
	const struct request_args a = {
	        .kind = REQUEST_QUIET,
	        .op = {.kind = FS_OP_GETATTR, .ino = ino},
	        .done = done,
	        .handles_errors = done == removed_name_done,
	        .size = mode,
	};

	request_start(mount_of(req), req, &a);
}

static bool removes_dir(const struct change *ch, fuse_ino_t ino, const char *name)
{
	return ch->message.kind == STORE_CHANGE_REMOVE && S_ISDIR(ch->message.mode) &&
	       (name != NULL ? has_path(ch, ino, name) : ch->message.ino == ino);
}

/* Answer the notifier's lookup of `name` in `ino`, or its GETATTR request if `name` is NULL, as if a
 * directory still existed that a later change removes. The notifier needs it to repeat an earlier change
 * in it. False: the request does not concern such a directory. */
static bool answer_removed_dir(fuse_req_t req, fuse_ino_t ino, const char *name)
{
	const struct expected_change *e = notify_expected(req);
	const struct change *ch = e != NULL && e->serial != 0 ? e->queued->next : NULL;
	struct fuse_entry_param entry;
	struct fs_attr attr;

	while (ch != NULL && !removes_dir(ch, ino, name))
		ch = ch->next;
	if (ch == NULL)
		return false;
	attr = (struct fs_attr){
	        .ino = ch->message.ino, .mode = S_IFDIR | 0700, .nlink = 2, .uid = geteuid()};
	reply_entry(&entry, &mount_of(req)->view, &attr);
	if (name == NULL) {
		(void)send_reply_attr(req, &entry.attr, 0.0);
		return true;
	}
	kernel_inodes_add(&mount_of(req)->kernel_inodes, &attr);
	(void)send_reply_entry(req, &entry);
	return true;
}

/* The kernel lets a notifier without privileges touch only a writable file of its own. The reply has no
 * timeout, so the kernel asks again before it checks the permissions of another process. */
static void own_file_done(struct request *r, const struct fs_result *res)
{
	struct stat st;

	reply_stat(&st, &r->mount->view, &res->attr);
	st.st_uid = r->mount->uid;
	st.st_mode |= S_IWUSR;
	if (r->inode != NULL)
		r->inode->kernel_size = res->attr.size;
	(void)send_reply_attr(request_take(r), &st, 0.0);
}

static void wrap_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	const struct expected_change *e = notify_expected(req);

	if (e != NULL && e->serial != 0 && e->was_refused && e->change.ino == ino)
		request_start(mount_of(req), req,
		              &(struct request_args){.kind = REQUEST_QUIET,
		                                     .op = {.kind = FS_OP_GETATTR, .ino = ino},
		                                     .done = own_file_done,
		                                     .ino = ino});
	else if (!answer_removed_dir(req, ino, NULL))
		op_getattr(req, ino, fi);
}

static void wrap_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	const struct expected_change *e = notify_expected(req);
	bool is_path = e != NULL && e->serial != 0 && has_path(e->queued, parent, name);

	if (is_path && expects(e, STORE_CHANGE_REMOVE))
		answer_with_inode(req, e->change.ino, e->change.mode, removed_name_done);
	else if (is_path && expects(e, STORE_CHANGE_RENAME) && e->change.replaced != 0)
		answer_with_inode(req, e->change.replaced, e->change.mode, removed_name_done);
	else if (is_path && (expects(e, STORE_CHANGE_CREATE) || expects(e, STORE_CHANGE_RENAME)))
		(void)send_reply_err(req, ENOENT);
	else if (e != NULL && expects(e, STORE_CHANGE_RENAME) &&
	         has_old_path(e->queued, parent, name))
		answer_with_inode(req, e->change.ino, e->change.mode, entries_done);
	else if (is_path || !answer_removed_dir(req, parent, name))
		op_lookup(req, parent, name);
}

/* ---- changes ---- */

/* Answer the notifier process, which repeats that another mount has created or removed `name`.
 * False: another process sent `req`. */
static bool answer_change(fuse_req_t req, enum store_change_kind kind, fuse_ino_t parent,
                          const char *name)
{
	struct expected_change *e = notify_expected(req);

	if (e == NULL)
		return false;
	if (!expects(e, kind) || !has_path(e->queued, parent, name)) {
		(void)send_reply_err(req, EPERM);
		return true;
	}
	e->done = true;
	if (kind == STORE_CHANGE_CREATE)
		answer_with_inode(req, e->change.ino, e->change.mode, entries_done);
	else
		(void)send_reply_err(req, 0);
	return true;
}

static void wrap_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev)
{
	if (!answer_change(req, STORE_CHANGE_CREATE, parent, name))
		op_mknod(req, parent, name, mode, rdev);
}

static void wrap_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
	if (!answer_change(req, STORE_CHANGE_CREATE, parent, name))
		op_mkdir(req, parent, name, mode);
}

static void wrap_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name)
{
	if (!answer_change(req, STORE_CHANGE_CREATE, parent, name))
		op_symlink(req, target, parent, name);
}

static void wrap_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	if (!answer_change(req, STORE_CHANGE_REMOVE, parent, name))
		op_unlink(req, parent, name);
}

static void wrap_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	if (!answer_change(req, STORE_CHANGE_REMOVE, parent, name))
		op_rmdir(req, parent, name);
}

static void wrap_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t newparent,
                        const char *newname, unsigned flags)
{
	struct expected_change *e = notify_expected(req);
	bool ok;

	if (e == NULL) {
		op_rename(req, parent, name, newparent, newname, flags);
		return;
	}
	ok = expects(e, STORE_CHANGE_RENAME) && has_old_path(e->queued, parent, name) &&
	     has_path(e->queued, newparent, newname);
	e->done = e->done || ok;
	(void)send_reply_err(req, ok ? 0 : EPERM);
}

static void wrap_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *attr, int to_set,
                         struct fuse_file_info *fi)
{
	const struct expected_change *e = notify_expected(req);

	if (e == NULL)
		op_setattr(req, ino, attr, to_set, fi);
	else if (expects(e, STORE_CHANGE_MODIFY) && ino == e->change.ino)
		op_getattr(req, ino, fi);
	else
		(void)send_reply_err(req, EPERM);
}

/* The notifier opens a file for writing only to close it again, so it needs no right to write. */
static void wrap_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct notify *n = linux_mount_of(mount_of(req))->notify;

	if (notify_expected(req) != NULL)
		fi->flags = (fi->flags & ~O_ACCMODE) | O_RDONLY;
	if (n == NULL || !notify_hold_open(n, req, ino, fi->flags))
		op_open(req, ino, fi);
}

static void wrap_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
	size_t n = strlen(NOTIFY_EXPECT_XATTR);

	if (notify_expected(req) != NULL && ino == FS_ROOT_INO &&
	    strncmp(name, NOTIFY_EXPECT_XATTR, n) == 0)
		notify_expect(linux_mount_of(mount_of(req))->notify, req,
		              strtoull(name + n, NULL, 10), size);
	else
		op_getxattr(req, ino, name, size);
}

void notify_wrap_operations(struct fuse_lowlevel_ops *ops)
{
	ops->lookup = wrap_lookup;
	ops->getattr = wrap_getattr;
	ops->mknod = wrap_mknod;
	ops->mkdir = wrap_mkdir;
	ops->symlink = wrap_symlink;
	ops->unlink = wrap_unlink;
	ops->rmdir = wrap_rmdir;
	ops->rename = wrap_rename;
	ops->setattr = wrap_setattr;
	ops->open = wrap_open;
	ops->getxattr = wrap_getxattr;
}
