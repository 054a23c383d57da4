/* Keeps a change that has waited from using a path that was walked without a quorum. */
#include "stale_paths.h"

#include "../locks/locks.h"
#include "outage.h"

static bool changes_path(const struct request *r)
{
	const struct mount_processes *ask = r->mount->shell->processes;

	return ask->changes_path != NULL && ask->changes_path(r->mount, r->caller);
}

/* The kernel looks an unknown name up under the lock of its directory. */
static bool is_unlocked_step(const struct request *r)
{
	if (r->args.op.kind == FS_OP_LOOKUP)
		return inode_number_of(&r->mount->inodes, r->parent, fs_str_of(r->name)) != 0;
	return r->args.op.kind == FS_OP_GETATTR;
}

/* If the caller loses a lock, its waiting call must fail. But the kernel ignores the failure of some steps. */
static bool can_wait_early(const struct request *r)
{
	return !r->begins_change && !r->args.awaits_quorum && r->args.op.at == 0 &&
	       is_unlocked_step(r) && outage_time_left_ms(r->mount, r->caller) > 0 &&
	       changes_path(r) && !locks_has_holder(r->mount, r->caller);
}

static bool is_change_by_path(const struct request *r)
{
	const enum fs_op_kind kind = r->args.op.kind;

	if (kind == FS_OP_SETATTR || kind == FS_OP_SETXATTR || kind == FS_OP_REMOVEXATTR)
		return changes_path(r);
	return r->parent != 0;
}

static struct repeated_call *repetition_of(const struct request *r)
{
	return &r->mount->repeated_calls[(unsigned)r->caller % MOUNT_LOOKUPS];
}

static bool is_repetition(const struct request *r)
{
	const struct repeated_call *c = repetition_of(r);

	return c->pid == r->caller && c->at_ms <= r->began_ms &&
	       r->began_ms - c->at_ms < REPEATED_OPEN_MS;
}

void stale_paths_note_request(struct request *r)
{
	if (!r->mount->stale || r->own)
		return;
	if (r->is_change)
		r->has_stale_path =
		        r->has_stale_path || (!is_repetition(r) && is_change_by_path(r));
	else if (can_wait_early(r))
		r->begins_change = r->args.awaits_quorum = true;
}

bool stale_paths_must_walk_again(struct request *r)
{
	struct repeated_call *c = repetition_of(r);

	if (r->has_stale_path)
		*c = (struct repeated_call){r->caller, mount_now_ms(r->mount)};
	else if (r->is_change && c->pid == r->caller)
		c->pid = 0;
	return r->has_stale_path;
}

bool stale_paths_end_wait(struct request *r)
{
	if (!r->begins_change || !r->args.awaits_quorum || r->waits_in == NULL ||
	    outage_request_left_ms(r) > 0)
		return false;
	r->args.awaits_quorum = false;
	r->deadline_ms = mount_now_ms(r->mount) + r->mount->options->timeout_ms;
	return true;
}
