/* Keeps a change that has waited from using a path that was walked without a quorum. */
#include "stale_paths.h"

#include <sys/stat.h>
#include "outage.h"

/* The kernel does not repeat bind(2), or a call that names a descriptor. */
static bool can_be_repeated(const struct request *r)
{
	const struct mount_processes *ask = r->mount->shell->processes;
	const struct fs_op *op = &r->args.op;

	if (op->kind == FS_OP_SETATTR || op->kind == FS_OP_SETXATTR ||
	    op->kind == FS_OP_REMOVEXATTR)
		return !r->needs_truncation && ask->changes_path != NULL &&
		       ask->changes_path(r->mount, r->caller);
	return r->parent != 0 && !(op->kind == FS_OP_MKNOD && S_ISSOCK(op->create.mode));
}

bool stale_paths_take_timeout(struct mount *m, pid_t tid)
{
	const struct repeated_call *call = repeated_calls_find(&m->repeated_calls, tid);

	if (!m->stale || call == NULL || call->timed_out_ms == 0 ||
	    mount_now_ms(m) >= call->timed_out_ms + REPEATED_OPEN_MS)
		return false;
	return repeated_calls_take(&m->repeated_calls, tid);
}

void stale_paths_note_start(struct request *r)
{
	r->has_stale_path = r->is_change && stale_paths_take_timeout(r->mount, r->caller);
	r->is_repetition =
	        r->args.is_repeated_open || r->has_stale_path ||
	        (r->is_change && repeated_calls_take(&r->mount->repeated_calls, r->caller));
}

bool stale_paths_repeat_call(const struct request *r)
{
	if (!r->is_change || r->is_repetition || r->caller <= 0 || !can_be_repeated(r))
		return false;
	repeated_calls_add(&r->mount->repeated_calls, r->caller, mount_now_ms(r->mount));
	return true;
}

/* The kernel looks an unknown name up under the lock of its directory. */
static bool is_unlocked_step(const struct request *r)
{
	if (r->args.op.kind == FS_OP_LOOKUP)
		return inode_number_of(&r->mount->inodes, r->parent, fs_str_of(r->name)) != 0;
	return r->args.op.kind == FS_OP_GETATTR;
}

void stale_paths_begin_wait(struct request *r)
{
	const struct repeated_call *call =
	        repeated_calls_find(&r->mount->repeated_calls, r->caller);

	if (call != NULL && r->began_ms < call->began_ms + REPEATED_OPEN_MS && !r->begins_change &&
	    is_unlocked_step(r) && outage_time_left_ms(r->mount, r->caller) > 0)
		r->begins_change = r->args.awaits_quorum = true;
}

bool stale_paths_end_wait(struct request *r)
{
	if (!r->begins_change || !r->args.awaits_quorum || r->waits_in == NULL ||
	    outage_request_left_ms(r) > 0)
		return false;
	repeated_calls_note_timeout(&r->mount->repeated_calls, r->caller, mount_now_ms(r->mount));
	r->args.awaits_quorum = false;
	r->deadline_ms = mount_now_ms(r->mount) + r->mount->options->timeout_ms;
	return true;
}
