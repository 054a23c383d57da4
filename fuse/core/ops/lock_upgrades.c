/* Turns optimistic locks into real ones, one lock of each file at a time. */
#include "lock_upgrades.h"

#include <errno.h>
#include "../open_files/handle.h"
#include "../locks/locks.h"
#include "../locks/lost_locks.h"
#include "ops.h"
#include "../locks/optimistic_locks.h"
#include "../state/last_error.h"
#include "../requests/request.h"

#define RETRY_MS 100u

/* The optimistic lock that `a` is about. NULL: its holder has unlocked it meanwhile, at least in part. */
static struct optimistic_lock *find_upgraded(const struct inode *i, const struct request_args *a)
{
	struct optimistic_lock *l = i->optimistic_locks;

	while (l != NULL &&
	       (l->owner != a->lock_owner || l->bytes != ((a->lock.flags & FS_F_LOCK_BYTES) != 0) ||
	        l->start != a->offset || l->end != lock_range_end(a->offset, a->size)))
		l = l->next;
	return l;
}

static struct fs_op op_of(enum fs_op_kind kind, const struct inode *i, const struct request_args *a)
{
	return (struct fs_op){.kind = kind,
	                      .flags = kind == FS_OP_LOCK ? a->lock.flags
	                                                  : a->lock.flags & FS_F_LOCK_BYTES,
	                      .ino = i->ino,
	                      .lock_owner = a->lock_owner,
	                      .lock = {a->offset, a->size, a->lock.pid}};
}

static void end_upgrade(struct request *r, uint64_t next_after_ms)
{
	r->inode->is_upgrading = false;
	if (!r->mount->closing)
		mount_set_timer(r->mount, MOUNT_TIMER_LOCKS, next_after_ms);
}

/* Release what the cluster may have granted. After another outage, the mount tries again. */
static void give_up(struct request *r, int code)
{
	const struct fs_op unlock = op_of(FS_OP_UNLOCK, r->inode, &r->args);
	const struct optimistic_lock *l = find_upgraded(r->inode, &r->args);

	end_upgrade(r, RETRY_MS);
	if (r->mount->closing)
		return;
	if (l != NULL && !last_error_is_for(code))
		optimistic_make_final(r->inode, &unlock);
	lock_start_own_unlock(r->mount, &unlock, r->args.uid);
}

static void version_read_done(struct request *r, const struct fs_result *res)
{
	const struct fs_op op = op_of(FS_OP_LOCK, r->inode, &r->args);
	const struct optimistic_lock *l = find_upgraded(r->inode, &r->args);
	struct held_lock *held = held_lock_find(r->inode, op.lock_owner, lock_op_is_of_bytes(&op));

	if (res->err != 0 || l == NULL || res->attr.version != l->version || held == NULL ||
	    held->lost) {
		give_up(r, res->err);
		return;
	}
	lock_ranges_add(&held->ranges, l->start, l->end);
	optimistic_unlock(r->mount, r->inode, &op);
	end_upgrade(r, 0);
}

/* The holder must know of the real lock at once, so that its unlock or close(2) releases it. */
static struct held_lock *add_held_lock(const struct optimistic_lock *l)
{
	const bool is_new = held_lock_find(l->file->inode, l->owner, l->bytes) == NULL;
	struct held_lock *held = held_lock_find_or_add(l->file, l->owner, l->bytes);

	held->is_shared |= is_new;
	held->pid = l->pid;
	return held;
}

static void locked_done(struct request *r, const struct fs_result *res)
{
	const struct optimistic_lock *l = find_upgraded(r->inode, &r->args);
	struct held_lock *held = l != NULL ? add_held_lock(l) : NULL;
	struct request_args a = r->args;

	if (res->err != 0 || held == NULL || held->lost) {
		give_up(r, res->err);
		return;
	}
	held_lock_take_token(held, &r->args.op, res->value);
	lost_locks_note_grant(r, held);
	a.op = (struct fs_op){.kind = FS_OP_GETATTR, .ino = r->inode->ino};
	a.ino = a.op.ino;
	a.done = version_read_done;
	a.awaits_quorum = a.needs_leader = a.skips_cache = true;
	request_start(r->mount, NULL, &a);
}

static void start_upgrade(struct mount *m, struct inode *i, const struct optimistic_lock *l)
{
	const bool has_no_end = l->end == lock_range_end(0, 0);
	struct request_args a = {
	        .kind = REQUEST_QUIET,
	        .done = locked_done,
	        .handles_errors = true,
	        .lock_owner = l->owner,
	        .uid = l->file->uid,
	        .offset = l->start,
	        .size = has_no_end ? 0 : l->end - l->start,
	        .lock = {.flags = FS_F_LOCK_SHARED | (l->bytes ? FS_F_LOCK_BYTES : 0u),
	                 .pid = (uint32_t)l->pid},
	};

	a.op = op_of(FS_OP_LOCK, i, &a);
	(void)add_held_lock(l);
	i->is_upgrading = true;
	request_start(m, NULL, &a);
}

void lock_upgrades_start(struct mount *m)
{
	struct inode *i = m->inodes.by_ino, *next;

	for (; i != NULL && !m->stale && !mount_is_stopping(m); i = next) {
		const struct optimistic_lock *l = optimistic_find_upgradable(i);

		i->n_users++;
		if (l != NULL && !i->is_upgrading)
			start_upgrade(m, i, l);
		next = i->hh.next;
		i->n_users--;
		inode_free_if_unused(&m->inodes, i);
	}
}
