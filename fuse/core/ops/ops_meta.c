/* Lookups and attributes. */
#include "ops.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../../../src/model/object.h"
#include "../caches/entries.h"
#include "../open_files/handle.h"
#include "../caches/kept_names.h"
#include "../caches/kernel_cache.h"
#include "../dot_raft/keys_dir.h"
#include "../state/last_error.h"
#include "../open_files/owned.h"
#include "../caches/pages.h"
#include "../dot_raft/past_dir.h"
#include "../open_files/past_inodes.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"
#include "../open_files/requester.h"
#include "../open_files/sized_reads.h"
#include "../requests/timeouts.h"
#include "../requests/top_directory.h"
#include "../locks/truncation.h"
#include "../dot_raft/virtual.h"

/* Reply with ESTALE if the inode was removed: the nodes keep it, but only for processes that
 * already use it. If only a subtree is mounted, the cluster's root is also ESTALE. */
static void lookup_dots_done(struct request *r, const struct fs_result *res)
{
	if (res->attr.ino == 0 || file_is_gone(r->mount, &res->attr))
		request_reply_code(r, ESTALE);
	else
		entries_reply(r, &res->attr);
}

/* For open_by_handle_at(2) and NFS servers, the kernel looks up "." and "..". */
static void lookup_dots(struct mount *m, fuse_req_t req, fuse_ino_t ino, bool parent)
{
	struct request_args a = {.op = {.kind = FS_OP_GETATTR, .ino = ino},
	                         .done = lookup_dots_done};

	if (parent)
		a.op = (struct fs_op){.kind = FS_OP_LOOKUP,
		                      .entry = {.parent = ino, .name = FS_STR("..")}};
	if (parent && past_is_top(m, ino))
		virtual_reply_entry(m, req, PAST_DIR);
	else
		request_start(m, req, &a);
}

/* The cluster has not answered a lookup, and the kernel would drop the name after an error; see
 * submounts.h. A directory keeps its name, because getcwd(3) needs it, and the next request of the
 * system call fails instead. Returns false if the name may be dropped.
 *
 * If the lookup failed with ETIMEDOUT, Debian's kernels would unmount everything at and below the name. So a known
 * directory still seems to exist, and a file that is the target of a bind mount gives ENOMEM. Without root, raftfs
 * cannot see the bind mounts in other users' mount namespaces, so the kernel can still unmount those. */
static bool keep_name(struct request *r)
{
	struct mount *m = r->mount;
	const struct kernel_inode *k = kernel_inodes_find(
	        &m->kernel_inodes, inode_number_of(&m->inodes, r->parent, fs_str_of(r->name)));

	if (k != NULL && k->dir != NULL) {
		timeouts_note_answer(r, k->ino);
		entries_reply(r, k->dir);
		entries_forget_lookup(m, r->caller); /* it is not current */
		return true;
	}
	if (!m->shell->kernel.has_submounts(m, r->parent, r->name))
		return false;
	timeouts_note_answer(r, 0);
	request_reply_code(r, ENOMEM);
	return true;
}

/* Whether other programs would notice if the kernel dropped the name, as a working directory or a mount point. */
static bool may_be_in_use(const struct request *r)
{
	struct mount *m = r->mount;
	const uint64_t ino = inode_number_of(&m->inodes, r->parent, fs_str_of(r->name));

	return kernel_inodes_has_dir(&m->kernel_inodes, ino) ||
	       m->shell->kernel.has_submounts(m, r->parent, r->name);
}

static void lookup_done(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	bool drops_name = m->kernel_drops_names && res->err != -EINTR;

	if (drops_name && last_error_is_for(res->err) && keep_name(r))
		return;
	if (res->err == 0) {
		entries_reply_lookup(r, &res->attr);
	} else if (drops_name && res->err == -ENOLCK && may_be_in_use(r)) {
		request_reply_code(r, ENOMEM); /* the only error after which the kernel keeps the name */
	} else {
		if (drops_name)
			inode_remove_name(&m->inodes, r->parent, fs_str_of(r->name));
		if (res->err == -ENOENT)
			entries_reply_absent(r);
		else
			request_reply_code(r, reply_errno(res->err, false));
	}
}

/* If this lookup repeats an open(2) with O_CREAT that has found a file, return the
 * file's inode number, once. Otherwise 0. */
static uint64_t take_found_file(struct mount *m, pid_t pid, uint64_t parent, struct fs_str name)
{
	struct found_file *f = &m->found[(unsigned)pid % MOUNT_FOUND_FILES];

	if (pid == 0 || f->pid != pid || f->name != object_of_name(parent, name))
		return 0;
	f->pid = 0;
	return mount_now_ms(m) - f->at_ms < REPEATED_OPEN_MS ? f->ino : 0;
}

void op_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct mount *m = mount_of(req);
	struct fs_str n = fs_str_of(name);
	const pid_t tid = fuse_req_ctx(req)->pid;
	uint64_t found = take_found_file(m, tid, parent, n);
	struct request_args a = {
	        .op = {.kind = FS_OP_LOOKUP, .entry = {.parent = parent, .name = n}},
	        .done = lookup_done,
	        .handles_errors = found == 0,
	        .ino = owned_find_removing(m, parent, n),
	};

	if (found != 0)
		a.op = (struct fs_op){.kind = FS_OP_GETATTR, .ino = found};
	if (past_dir_has(parent))
		past_dir_lookup(m, req, name);
	else if (parent == KEYS_DIR)
		keys_dir_lookup(m, req, name);
	else if (virtual_has(parent, name))
		virtual_lookup(m, req, parent, name);
	else if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
		lookup_dots(m, req, parent, name[1] == '.');
	else if (n.len > FS_NAME_BYTES_MAX)
		(void)send_reply_err(req, ENAMETOOLONG);
	else
		request_start(m, req, &a);
}

void op_forget(fuse_req_t req, fuse_ino_t ino, uint64_t nlookup)
{
	kernel_inodes_forget(&mount_of(req)->kernel_inodes, ino, nlookup);
	fuse_reply_none(req);
}

/* ---- attributes ---- */

/* If the kernel checks modes, it answers access(2) itself, after it has requested the attributes. So
 * this request must fail. That is impossible for a directory, which may only be a part of the path. */
static bool must_fail_access(const struct request *r, const struct fs_attr *attr)
{
	const struct mount *m = r->mount;

	return ops_lacks_level(attr, ACCESS_WRITE) && S_ISREG(attr->mode) &&
	       m->options->check_permission && m->shell->processes->tests_writing != NULL &&
	       m->shell->processes->tests_writing(m, r->caller);
}

static void reply_attr(struct request *r, const struct fs_result *res, bool kernel_may_cache)
{
	struct mount *m = r->mount;
	struct fs_attr shown = res->attr;
	struct kernel_timeouts timeouts = {0};
	bool precedes_truncation;
	struct inode *i;
	struct stat st;

	if (must_fail_access(r, &res->attr)) {
		request_reply_code(r, EACCES);
		return;
	}
	if (res->attr.ino == FS_ROOT_INO)
		top_directory_note_attr(m, &res->attr);
	if (r->args.kind == REQUEST_REMEMBERED && top_directory_denies_search(r)) {
		request_reply_code(r, EACCES);
		return;
	}
	kernel_inodes_update(&m->kernel_inodes, &res->attr);
	i = inode_find(&m->inodes, res->attr.ino);
	/* A READ has waited for earlier truncations, so it counts as made before one that is pending now. */
	precedes_truncation = r->args.op.kind == FS_OP_READ && truncation_is_pending(i);
	if (!precedes_truncation)
		truncation_show(m, &shown);
	reply_stat(&st, &m->view, &shown);
	if (i != NULL && !precedes_truncation)
		i->kernel_size = (uint64_t)st.st_size;
	if (i != NULL && file_wants_large_blocks(m, i))
		st.st_blksize = FS_WRITE_BYTES_MAX;
	if (kernel_may_cache)
		timeouts = kernel_cache_choose(r, &res->attr);
	(void)send_reply_attr(request_take(r), &st, timeouts.attr_s);
}

/* After fstat(2), a program may map the whole file. So ask again until the kernel knows its size. */
static void getattr_done(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct inode *i = inode_find(&m->inodes, res->attr.ino);
	struct request_args again = r->args;

	if (again.tries++ == 0)
		again.until_ms = mount_now_ms(m) + PAGES_CHECK_MS_MAX;
	again.skips_cache = true;
	/* The opener's own fstat(2) cannot wait for its write, and must not make the file empty for all hosts. */
	if (truncation_hides_size(i, &res->attr) && !again.needs_truncation &&
	    !truncation_is_pending_for(i, r->caller)) {
		again.needs_truncation = true;
		again.ino = i->ino;
		request_start(m, request_take(r), &again);
	} else if (i == NULL || request_is_stale(r) || truncation_is_pending(i) ||
	           pages_try_growing(m, i, &res->attr) || mount_now_ms(m) >= again.until_ms) {
		reply_attr(r, res, true);
	} else {
		request_start(m, request_take(r), &again);
	}
}

static struct request_args getattr_args(uint64_t ino)
{
	return (struct request_args){.op = {.kind = FS_OP_GETATTR, .ino = ino}, .done = getattr_done};
}

/* The attributes may be available although the contents are not. */
static void size_with_contents_done(struct request *r, const struct fs_result *res)
{
	struct inode *i = inode_find(&r->mount->inodes, r->args.op.ino);
	const struct request_args again = getattr_args(r->args.op.ino);
	const bool may_retry = res->err != -EINTR && (res->err != RFS_ENOQUORUM || r->mount->stale);

	if (res->err == 0 && sized_reads_are_expected(r->mount, i)) {
		sized_reads_note(r->mount, i, res);
		reply_attr(r, res, true);
	} else if (may_retry) {
		request_start(r->mount, request_take(r), &again);
	} else {
		request_reply_code(r, reply_errno_ino(res->err, false));
	}
}

/* The kernel does not say whether a GETATTR is for fstat(2). A call with a path has just looked the file up. */
static bool may_precede_sized_read(struct mount *m, pid_t tid, uint64_t ino)
{
	const struct last_lookup *l = entries_last_lookup(m, tid, ino);
	const struct inode *i = inode_find(&m->inodes, ino);

	if (!sized_reads_are_expected(m, i))
		return false;
	/* The READ would wait for the truncation. That is right only for a reader that has just opened the file: it
	 * would otherwise read 0 bytes, as bash's `source` does. */
	if (truncation_is_pending(i) &&
	    (truncation_is_pending_for(i, tid) || !sized_reads_await_fstat(m, i)))
		return false;
	return tid == 0 || l == NULL || l->is_used || !entries_lookup_is_current(m, l);
}

/* The host can lose the right to read the top directory, that of subdir= can be missing, and the point of at= can be
 * dropped. The mount's owner and the superuser must still be able to enter .raft/. */
static bool keeps_dot_raft_open(const struct request *r, int code)
{
	const struct mount *m = r->mount;

	return (code == -EACCES || (code == -ESTALE && m->at != 0) || m->top.state == TOP_UNKNOWN) &&
	       code != -EINTR && mount_is_run_by(m, requester_uid(r));
}

static void root_attr_done(struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct fs_attr attr;
	struct stat st;

	if (res->err == -EACCES)
		m->top.has_attr = false;
	if (res->err == 0) {
		reply_attr(r, res, true);
	} else if (res->err == RFS_ENOQUORUM || keeps_dot_raft_open(r, res->err)) {
		attr = top_directory_recall(m);
		reply_stat(&st, &m->view, &attr);
		(void)send_reply_attr(request_take(r), &st, 0.0);
	} else {
		request_reply_code(r, reply_errno_ino(res->err, false));
	}
}

void op_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *)
{
	struct mount *m = mount_of(req);
	struct request_args a = getattr_args(ino);

	if (virtual_is(ino)) {
		virtual_getattr(m, req, ino);
		return;
	}
	if (ino == FS_ROOT_INO) {
		a.kind = REQUEST_REMEMBERED;
		a.done = root_attr_done;
		a.handles_errors = true;
	} else if (may_precede_sized_read(m, fuse_req_ctx(req)->pid, ino)) {
		a.ino = ino;
		a.op.kind = FS_OP_READ;
		a.op.range.size = SIZED_READ_BYTES_MAX;
		a.done = size_with_contents_done;
		a.handles_errors = true;
	}
	request_start(m, req, &a);
}

/* The kernel sends ACCESS only if it does not check modes itself. Then only root can enter the
 * mount. Within the mount's rights, root may do everything but execute a file without any x bit. */
static bool allows_access(const struct fs_attr *attr, int mask)
{
	if ((mask & X_OK) != 0 && S_ISREG(attr->mode) && (attr->mode & 0111) == 0)
		return false;
	return mask == F_OK ||
	       !ops_lacks_level(attr, (mask & W_OK) != 0 ? ACCESS_WRITE : ACCESS_PASS);
}

static void access_done(struct request *r, const struct fs_result *res)
{
	request_reply_code(r, allows_access(&res->attr, r->args.open_flags) ? 0 : EACCES);
}

void op_access(fuse_req_t req, fuse_ino_t ino, int mask)
{
	const struct request_args a = {
	        .op = {.kind = FS_OP_GETATTR, .ino = ino}, .done = access_done, .open_flags = mask};
	struct mount *m = mount_of(req);
	const struct last_lookup *l = entries_last_lookup(m, fuse_req_ctx(req)->pid, ino);

	if ((mask & W_OK) != 0 && past_refuse_change(req, ino))
		return;
	if (virtual_is(ino))
		(void)send_reply_err(req, (mask & W_OK) != 0 && ino != KEYS_DIR ? EACCES : 0);
	else if ((mask == F_OK && !timeouts_has_answered(m, fuse_req_ctx(req)->pid, ino)) ||
	         (ino == FS_ROOT_INO && (mask & W_OK) == 0) ||
	         ((mask & X_OK) == 0 && l != NULL && entries_lookup_is_current(m, l) &&
	          allows_access(&l->attr, mask)))
		(void)send_reply_err(req, 0);
	else
		request_start(m, req, &a);
}

/* Whether the mount may answer a chmod(2) or chown(2) without sending it, because it would only advance the ctime. The
 * kernel has already checked the caller's permissions. */
static bool is_redundant(struct mount *m, struct fs_op op)
{
	const struct inode *i = inode_find(&m->inodes, op.ino);

	/* Under a lock, the change must fail if the lock is lost. */
	if (i != NULL && (i->locks != NULL || i->optimistic_locks != NULL))
		return false;
	/* After a handover, the previous process may have sent the change. */
	if (m->resumed != NULL)
		return false;
	view_op(&m->view, &op);
	return client_alters_nothing(m->client, &op);
}

/* The kernel takes this reply even if the mount has expired the attributes since. */
static void setattr_done(struct request *r, const struct fs_result *res)
{
	reply_attr(r, res, false);
}

void op_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *attr, int to_set,
                struct fuse_file_info *fi)
{
	struct request_args a = {
	        .op = {.kind = FS_OP_SETATTR, .ino = ino},
	        .done = setattr_done,
	        .ino = ino,
	};
	int rc;

	if (past_refuse_change(req, ino) || kept_names_refuse_change(req, ino))
		return;
	if (virtual_is(ino)) {
		(void)send_reply_err(req, EACCES);
		return;
	}
	if (fi != NULL && (a.file = file_of(req, fi)) == NULL)
		return;
	if ((to_set & FUSE_SET_ATTR_SIZE) != 0)
		pages_note_edited(inode_find(&mount_of(req)->inodes, ino), (uint64_t)attr->st_size, 0);
	rc = reply_setattr_op(&a.op, attr, to_set);
	if (rc == 0 && is_redundant(mount_of(req), a.op))
		a.op = (struct fs_op){.kind = FS_OP_GETATTR, .ino = ino};
	if (rc != 0)
		(void)send_reply_err(req, reply_errno(rc, true));
	else
		request_start(mount_of(req), req, &a);
}

static void readlink_done(struct request *r, const struct fs_result *res)
{
	char target[FS_PATH_BYTES_MAX + 1];

	if (res->data_len > FS_PATH_BYTES_MAX) {
		request_reply_code(r, EIO);
		return;
	}
	if (res->data_len > 0)
		memcpy(target, res->data, res->data_len);
	target[res->data_len] = '\0';
	(void)send_reply_readlink(request_take(r), target);
}

void op_readlink(fuse_req_t req, fuse_ino_t ino)
{
	const struct request_args a = {.op = {.kind = FS_OP_READLINK, .ino = ino},
	                               .done = readlink_done};

	if (past_dir_has(ino))
		past_dir_readlink(mount_of(req), req, ino);
	else if (virtual_is(ino))
		(void)send_reply_err(req, EINVAL);
	else
		request_start(mount_of(req), req, &a);
}

#define STATFS_BLOCK_BYTES 4096u

static void statfs_done(struct request *r, const struct fs_result *res)
{
	const struct fs_statfs *s = &r->mount->top.space;
	struct statvfs st = {
	        .f_bsize = STATFS_BLOCK_BYTES,
	        .f_frsize = STATFS_BLOCK_BYTES,
	        .f_namemax = FS_NAME_BYTES_MAX,
	};

	if (res->err != RFS_ENOQUORUM && !top_directory_note_space(r->mount, res)) {
		request_reply_code(r, res->err != 0 ? reply_errno(res->err, false) : EIO);
		return;
	}
	st.f_blocks = s->bytes_total / STATFS_BLOCK_BYTES;
	st.f_bfree = s->bytes_free / STATFS_BLOCK_BYTES;
	st.f_bavail = st.f_bfree;
	/* Only disk space limits the number of inodes. Report a free inode for each free block. */
	st.f_ffree = st.f_bfree;
	st.f_favail = st.f_bfree;
	st.f_files = s->inodes_used + st.f_ffree;
	(void)send_reply_statfs(request_take(r), &st);
}

void op_statfs(fuse_req_t req, fuse_ino_t)
{
	const struct request_args a = {
	        .kind = REQUEST_REMEMBERED,
	        .op = {.kind = FS_OP_STATFS},
	        .done = statfs_done,
	        .handles_errors = true,
	};

	request_start(mount_of(req), req, &a);
}
