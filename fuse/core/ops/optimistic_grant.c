/* Sends the reads that find a consistent version of a file, so that the mount can grant a shared lock on it by
 * itself. */
#include "optimistic_grant.h"

#include <errno.h>
#include "../open_files/handle.h"
#include "../locks/locks.h"
#include "ops.h"
#include "../locks/optimistic_locks.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"
#include "../../../src/base/minmax.h"

/* If the file changes between the LOCK_TEST and the read of the file, retry immediately, up to this many times. After
 * that, a non-blocking lock request fails, and a blocking one pauses before each attempt. */
#define QUICK_TRIES  8u
#define PAUSE_MS_MAX 100u

static void test_done(struct request *r, const struct fs_result *res);

bool optimistic_is_needed(const struct mount *m, const struct file *f, const struct fs_op *op)
{
	rfs_check(op->kind == FS_OP_LOCK && (op->flags & FS_F_LOCK_SHARED) != 0);
	return m->stale || f->lacks_write || optimistic_find(f->inode, op) != NULL;
}

static bool waits(const struct request *r)
{
	return (r->args.lock.flags & FS_F_LOCK_WAIT) != 0;
}

static struct fs_op lock_op_of(const struct request_args *a)
{
	return (struct fs_op){.kind = FS_OP_LOCK,
	                      .flags = a->lock.flags,
	                      .ino = a->file->inode->ino,
	                      .lock_owner = a->lock_owner,
	                      .lock = {a->offset, a->size, a->lock.pid}};
}

static void start_test(fuse_req_t req, struct request_args a)
{
	rfs_check(a.kind == REQUEST_OPTIMISTIC && a.handles_errors);
	a.op = lock_op_of(&a);
	a.op.kind = FS_OP_LOCK_TEST;
	a.op.flags &= FS_F_LOCK_BYTES | FS_F_LOCK_SHARED;
	a.done = test_done;
	a.pause_ms = 0;
	a.tries++;
	request_start(mount_of(req), req, &a);
}

static struct request_args describe_attempt(struct file *f, const struct fs_op *op,
                                            lock_starter restart)
{
	return (struct request_args){
	        .kind = REQUEST_OPTIMISTIC,
	        .handles_errors = true,
	        .file = f,
	        .lock_owner = op->lock_owner,
	        .offset = op->lock.offset,
	        .size = op->lock.size,
	        .lock = {.flags = op->flags, .pid = op->lock.pid, .restart = restart},
	};
}

/* ---- trying again ---- */

static void pause_done(struct request *r, const struct fs_result *res)
{
	const struct fs_op op = lock_op_of(&r->args);

	rfs_check(waits(r) && r->args.lock.restart != NULL);
	if (res->err != 0)
		request_reply_code(r, reply_errno(res->err, false));
	else if (optimistic_is_needed(r->mount, r->args.file, &op))
		start_test(request_take(r), r->args);
	else
		r->args.lock.restart(request_take(r), r->args.file, &op);
}

static void try_later(struct request *r)
{
	struct request_args a = r->args;

	a.op = (struct fs_op){.kind = FS_OP_NONE};
	a.done = pause_done;
	a.pause_ms = min_u64(a.tries, PAUSE_MS_MAX);
	if (!waits(r))
		request_reply_code(r, EAGAIN);
	else if (r->interrupted)
		request_reply_code(r, EINTR);
	else
		request_start(r->mount, request_take(r), &a);
}

/* Handle an error of the LOCK_TEST or of the read. After RFS_ENOQUORUM, a blocking lock request keeps waiting, as it
 * does for ordinary locks. But it fails if the mount serves stale reads, because the error then means that even this
 * host's own copy of the files cannot answer. */
static void handle_error(struct request *r, int code)
{
	if (code == RFS_ENOQUORUM && waits(r) && !r->mount->stale)
		try_later(r);
	else
		request_reply_code(r, reply_errno_ino(code, false));
}

/* ---- step 2: check that the file has not changed ---- */

/* Whether the file is unchanged since LOCK_TEST found it unlocked. A read without a quorum may return data from before
 * that test. The result of such a read counts only if its log index is at least that of the test. */
static bool is_unchanged_since_test(const struct request *r, const struct fs_result *file)
{
	return file->attr.version <= r->args.lock.free_index &&
	       (!request_is_stale(r) ||
	        max_u64(file->index, file->attr.version) >= r->args.lock.free_index);
}

static void file_done(struct request *r, const struct fs_result *res)
{
	const struct fs_op op = lock_op_of(&r->args);
	const struct optimistic_lock *own = optimistic_find(r->inode, &op);
	struct file *f = r->args.file;

	if (res->err != 0) {
		handle_error(r, res->err);
		return;
	}
	if (!optimistic_is_needed(r->mount, f, &op)) { /* the outage has ended meanwhile */
		r->args.lock.restart(request_take(r), f, &op);
		return;
	}
	if (!request_is_stale(r))
		f->lacks_write = ops_lacks_level(&res->attr, ACCESS_WRITE);
	if (own != NULL && own->version != res->attr.version) {
		request_reply_code(r, waits(r) ? ESTALE : EAGAIN);
	} else if (is_unchanged_since_test(r, res)) {
		reading_end(r->mount, &f->reading);
		reading_note_lock(r->mount, r->caller);
		request_reply_code(r, -optimistic_add(r->mount, f, r->caller, &op, res));
	} else if (r->args.tries < QUICK_TRIES) {
		start_test(request_take(r), r->args);
	} else {
		try_later(r);
	}
}

static void read_file(struct request *r, uint64_t free_index)
{
	struct request_args a = r->args;

	a.op = (struct fs_op){.kind = FS_OP_GETATTR, .ino = r->inode->ino};
	if ((a.lock.flags & FS_F_LOCK_BYTES) == 0 && r->inode->kernel_size <= FS_READ_BYTES_MAX) {
		a.op.kind = FS_OP_READ;
		a.op.range.size = FS_READ_BYTES_MAX;
	}
	a.done = file_done;
	a.lock.free_index = free_index;
	request_start(r->mount, request_take(r), &a);
}

/* ---- step 1: check that no writer holds a lock ---- */

/* Whether the shared lock may be granted although a writer holds the lock `blocker`. The reader then gets the version
 * of the file from before that lock. The writer has held locks on the file since log index `since`; 0 means unknown.
 *
 * The request must be a blocking one, and `blocker` must cover its whole range. It may then pass in two cases:
 *   - The writer came after this request. Writers that pass the lock to each other would otherwise starve the reader.
 *   - The cluster has no quorum, so the writer cannot release its lock. */
static bool may_pass(const struct request *r, const struct fs_lock *blocker, uint64_t since)
{
	const struct request_args *a = &r->args;

	return since != 0 && waits(r) && (request_is_stale(r) || since > a->lock.first_index) &&
	       blocker->offset <= a->offset &&
	       lock_range_end(blocker->offset, blocker->size) >= lock_range_end(a->offset, a->size);
}

static void test_done(struct request *r, const struct fs_result *res)
{
	struct reader found = reader_of(res->data, res->data_len);
	/* Without a quorum, the answer may lack the latest locks of this mount. So also check the mount's own list for
	 * an exclusive flock(2) lock. */
	const bool is_locked_here = request_is_stale(r) && !lock_op_is_of_bytes(&r->args.op) &&
	                            locks_has_exclusive_flock(r->inode);
	struct fs_lock blocker;

	if (r->args.lock.first_index == 0)
		r->args.lock.first_index = res->index;
	if (res->err != 0)
		handle_error(r, res->err);
	else if (!is_locked_here && !fs_lock_next(&found, &blocker))
		read_file(r, res->index);
	else if (!is_locked_here && may_pass(r, &blocker, res->value))
		read_file(r, res->value);
	else
		try_later(r);
}

void optimistic_grant(fuse_req_t req, struct file *f, const struct fs_op *op, lock_starter restart)
{
	rfs_check(op->kind == FS_OP_LOCK && (op->flags & FS_F_LOCK_SHARED) != 0);
	if (!lock_op_is_of_bytes(op) && optimistic_find(f->inode, op) != NULL)
		(void)send_reply_err(req, 0);
	else
		start_test(req, describe_attempt(f, op, restart));
}
