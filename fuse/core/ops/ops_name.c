/* Create, link, remove and rename files and directories. */
#include "ops.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/stat.h>
#include "../open_files/commands.h"
#include "../caches/entries.h"
#include "../open_files/handle.h"
#include "../caches/kept_names.h"
#include "../caches/kernel_cache.h"
#include "../dot_raft/keys_dir.h"
#include "../open_files/owned.h"
#include "../open_files/past_inodes.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"
#include "../open_files/requester.h"
#include "../locks/truncation.h"
#include "../locks/truncation_order.h"
#include "../dot_raft/virtual.h"
#include "../open_files/writing.h"
#include "../../../src/model/object.h"

/* Refuse to create, remove or rename `name` if it belongs to the past or to .raft/, or is too long.
 * True: the mount has replied with an error. */
static bool refuse_name(fuse_req_t req, fuse_ino_t parent, const char *name, int exists_errno)
{
	int errnum = past_has(mount_of(req), parent)    ? EROFS
	             : virtual_is(parent)               ? EACCES
	             : virtual_has(parent, name)        ? exists_errno
	             : strlen(name) > FS_NAME_BYTES_MAX ? ENAMETOOLONG
	                                                : 0;

	if (errnum != 0)
		(void)send_reply_err(req, errnum);
	return errnum != 0;
}

/* ---- creating ---- */

static void start_mknod(fuse_req_t req, struct request_args *a, fuse_ino_t parent, const char *name,
                        mode_t mode)
{
	const struct fuse_ctx *who = fuse_req_ctx(req);

	if (refuse_name(req, parent, name, EEXIST))
		return;
	a->op.kind = FS_OP_MKNOD;
	a->op.create.parent = parent;
	a->op.create.name = fs_str_of(name);
	a->op.create.mode = mode;
	a->op.create.uid = who->uid;
	a->op.create.gid = who->gid;
	if (!S_ISLNK(mode))
		a->op.flags |= FS_F_ACL;
	if (!S_ISLNK(mode) && mount_of(req)->options->acl) /* otherwise the kernel has applied it */
		a->op.create.umask = (uint32_t)who->umask;
	request_start(mount_of(req), req, a);
}

void op_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev)
{
	struct request_args a = {.op = {.flags = FS_F_EXCL, .create = {.rdev = rdev}},
	                         .done = entries_done};

	start_mknod(req, &a, parent, name, (mode & S_IFMT) != 0 ? mode : mode | S_IFREG);
}

void op_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
	struct request_args a = {.op = {.flags = FS_F_EXCL}, .done = entries_done};

	start_mknod(req, &a, parent, name, (mode & ~(mode_t)S_IFMT) | S_IFDIR);
}

void op_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name)
{
	struct fs_str t = fs_str_of(target);
	struct request_args a = {
	        .op = {.flags = FS_F_EXCL, .create = {.target = t}},
	        .done = entries_done,
	};

	if (t.len <= FS_PATH_BYTES_MAX)
		start_mknod(req, &a, parent, name, S_IFLNK | 0777);
	else if (!refuse_name(req, parent, name, EEXIST))
		(void)send_reply_err(req, ENAMETOOLONG);
}

/* Whether a CREATE request has opened a file that another mount created a moment ago. The kernel
 * saw no file, so it has not checked the permission to open it. The reply ESTALE makes the kernel
 * look the name up again, and check. Root and the file's owner need no check. */
static bool needs_permission_check(const struct request *r, const struct fs_result *res)
{
	const struct fuse_ctx *who = fuse_req_ctx(r->req);

	return r->mount->options->check_permission && res->attr.version != res->index &&
	       who->uid != 0 && who->uid != res->attr.uid;
}

/* The kernel repeats an open(2) only once. So its second lookup must find the same file, even if
 * another host has removed the name again. */
static void remember_found_file(const struct request *r, uint64_t ino)
{
	r->mount->found[(unsigned)r->caller % MOUNT_FOUND_FILES] =
	        (struct found_file){r->caller, object_of_name(r->parent, fs_str_of(r->name)), ino,
	                            mount_now_ms(r->mount)};
}

static void file_created_done(struct request *r, const struct fs_result *res)
{
	struct fuse_file_info fi = {.flags = r->args.open_flags};
	struct mount *m = r->mount;
	struct fuse_entry_param e;
	struct file *f;

	/* Another process has closed the file while this request was under way; see owned.h. */
	if ((fi.flags & O_EXCL) == 0 && owned_is_removing(m, res->attr.ino)) {
		request_reply_code(r, ESTALE);
		return;
	}
	if (needs_permission_check(r, res)) {
		remember_found_file(r, res->attr.ino);
		request_reply_code(r, ESTALE);
		return;
	}
	f = file_new(m, res->attr.ino, fi.flags, fuse_req_ctx(r->req)->pid);
	commands_note_created(r, f);
	writing_note_open(m, f);
	f->inode->kernel_size = res->attr.size;
	if ((fi.flags & O_TRUNC) != 0 && res->attr.size == 0) {
		truncation_begin_created(f, &res->attr);
	} else if ((fi.flags & O_TRUNC) != 0) {
		truncation_begin(m, f, &res->attr);
		truncation_order_watch(m);
	}
	f->uid = fuse_req_ctx(r->req)->uid;
	if ((r->args.op.flags & FS_F_TMPFILE) != 0)
		f->inode->kept = f->inode->nameless = true;
	file_fill_reply(m, f, r->name, &fi);
	reply_entry(&e, &m->view, &res->attr);
	if (send_reply_create(request_take(r), &e, &fi) != 0) {
		file_release(m, f);
		return;
	}
	kernel_inodes_add(&m->kernel_inodes, &res->attr);
	if (r->name[0] != '\0')
		inode_add_name(&m->inodes, &res->attr, r->parent, fs_str_of(r->name));
}

void op_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
               struct fuse_file_info *fi)
{
	struct request_args a = {
	        .op = {.flags = (fi->flags & O_EXCL) != 0 ? FS_F_EXCL : 0},
	        .done = file_created_done,
	        .open_flags = fi->flags,
	};

	if (strcmp(name, PROTOCOL_TMPFILE_NAME) == 0) {
		a.op.flags = FS_F_TMPFILE;
		name = "";
	}
	start_mknod(req, &a, parent, name, (mode & ~(mode_t)S_IFMT) | S_IFREG);
}

static void link_done(struct request *r, const struct fs_result *res)
{
	struct inode *i = inode_find(&r->mount->inodes, r->args.op.ino);

	if (i != NULL && i->nameless)
		i->nameless = i->kept = false;
	entries_reply(r, &res->attr);
}

void op_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name)
{
	const struct inode *i = inode_find(&mount_of(req)->inodes, ino);
	const struct request_args a = {
	        .op = {.kind = FS_OP_LINK,
	               .ino = ino,
	               .entry = {.parent = parent, .name = fs_str_of(name)},
	               .flags = i != NULL && i->nameless ? FS_F_TMPFILE : 0},
	        .done = link_done,
	};

	if (refuse_name(req, parent, name, EEXIST) || past_refuse_change(req, ino) ||
	    kept_names_refuse_change(req, ino))
		return;
	if (virtual_is(ino))
		(void)send_reply_err(req, EPERM);
	else
		request_start(mount_of(req), req, &a);
}

/* ---- removing ---- */

/* Returns the inode of `name` if it is open on this mount, else 0. The nodes must keep it after its
 * last name is removed. Mark it as kept before the nodes answer: an unnecessary FS_OP_RELEASE does
 * no harm, but without a necessary one the inode would stay forever. */
static uint64_t keep_open_inode(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct inode *i = inode_find_open(&mount_of(req)->inodes, parent, fs_str_of(name));

	if (i == NULL)
		return 0;
	requester_adopt_files(req, i);
	i->kept = true;
	return i->ino;
}

/* If `name` is locked on this mount, removing or replacing it may depend on that lock. */
static void depend_on_locks(struct mount *m, struct request_args *a, fuse_ino_t parent,
                            const char *name)
{
	const struct inode *i = inode_find_open(&m->inodes, parent, fs_str_of(name));

	if (i != NULL && (i->locks != NULL || i->optimistic_locks != NULL))
		a->ino = a->op.ino = i->ino;
}

/* Forget a removed or renamed name. The kernel looks up both names of a rename(2) again. */
static void name_removed_done(struct request *r, const struct fs_result *)
{
	if (r->args.op.kind == FS_OP_RENAME)
		kernel_cache_note_rename(r);
	inode_remove_name(&r->mount->inodes, r->parent, fs_str_of(r->name));
	request_reply_code(r, 0);
}

static void remove_name(fuse_req_t req, fuse_ino_t parent, const char *name, enum fs_op_kind kind)
{
	struct request_args a = {
	        .op = {.kind = kind, .entry = {.parent = parent, .name = fs_str_of(name)}},
	        .done = name_removed_done,
	};

	if (refuse_name(req, parent, name, EACCES))
		return;
	a.op.entry.keep_ino = keep_open_inode(req, parent, name);
	depend_on_locks(mount_of(req), &a, parent, name);
	request_start(mount_of(req), req, &a);
}

void op_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	if (parent == KEYS_DIR)
		keys_dir_unlink(mount_of(req), req, name);
	else
		remove_name(req, parent, name, FS_OP_UNLINK);
}

void op_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	remove_name(req, parent, name, FS_OP_RMDIR);
}

/* ---- renaming ---- */

static bool is_known_file(const struct mount *m, fuse_ino_t parent, const char *name)
{
	const struct kernel_inode *k = kernel_inodes_find(
	        &m->kernel_inodes, inode_number_of(&m->inodes, parent, fs_str_of(name)));

	return k != NULL && k->dir == NULL;
}

void op_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t newparent,
               const char *newname, unsigned flags)
{
	struct request_args a = {
	        .op = {.kind = FS_OP_RENAME,
	               .entry = {.parent = parent,
	                         .name = fs_str_of(name),
	                         .new_parent = newparent,
	                         .new_name = fs_str_of(newname)},
	               .flags = ((flags & RENAME_NOREPLACE) != 0 ? FS_F_NOREPLACE : 0) |
	                        ((flags & RENAME_EXCHANGE) != 0 ? FS_F_EXCHANGE : 0)},
	        .done = name_removed_done,
	};

	if (refuse_name(req, parent, name, EACCES) || refuse_name(req, newparent, newname, EACCES))
		return;
	if ((flags & ~(unsigned)(RENAME_NOREPLACE | RENAME_EXCHANGE)) != 0) {
		(void)send_reply_err(req, EINVAL);
		return;
	}
	a.moves_directory =
	        (flags & RENAME_EXCHANGE) != 0 || !is_known_file(mount_of(req), parent, name);
	if ((flags & RENAME_EXCHANGE) == 0)
		a.op.entry.keep_ino = keep_open_inode(req, newparent, newname);
	depend_on_locks(mount_of(req), &a, parent, name);
	depend_on_locks(mount_of(req), &a, newparent, newname);
	request_start(mount_of(req), req, &a);
}
