/* Keeps the queues of waiting requests, and schedules their checks. */
#include "waiting.h"

#include <utlist.h>
#include "../locks/locks.h"
#include "../open_files/owned.h"

#define CHECK_TICK_MS 10u
#define NO_SIGNALS_MS 3000u /* must be longer than an election */

bool waiting_has_no_deadline(const struct request *r)
{
	return waiting_is_for_lock(r) || locks_is_own_unlock(r) || owned_is_removal(r) ||
	       r->args.op.kind == FS_OP_RELEASE;
}

bool waiting_has_no_signals(const struct request *r)
{
	return !r->own && (r->args.kind == REQUEST_CLOSE || r->args.kind == REQUEST_WRITE_BACK);
}

/* ---- queues ---- */

void waiting_keep_op(struct request *r, const struct fs_op *op)
{
	if (r->waiting_op == NULL)
		r->waiting_op = fs_op_dup(op);
}

void waiting_enter_queue(struct request *r, const struct fs_op *op, struct request **queue)
{
	rfs_check(r->waits_in == NULL);
	rfs_check(r->sent == NULL);
	waiting_keep_op(r, op);
	DL_APPEND2(*queue, r, wait_prev, wait_next);
	r->waits_in = queue;
}

void waiting_leave_queue(struct request *r)
{
	if (r->waits_in != NULL)
		DL_DELETE2(*r->waits_in, r, wait_prev, wait_next);
	r->waits_in = NULL;
}

/* ---- checks ---- */

void waiting_start_timer(struct mount *m)
{
	if (!m->timer_is_set[MOUNT_TIMER_REQUESTS])
		mount_set_timer(m, MOUNT_TIMER_REQUESTS, CHECK_TICK_MS);
}

void waiting_schedule_check(struct request *r, uint64_t ms)
{
	waiting_start_timer(r->mount);
	r->check_at_ms = mount_now_ms(r->mount) + ms;
}

/* Must not reply: libfuse holds the request's mutex. */
static void on_interrupt(fuse_req_t req, void *data)
{
	struct request *r = data;
	bool is_killed;

	(void)req;
	RFS_MAGIC_CHECK(r, REQUEST_MAGIC);
	if (r->interrupted)
		return;
	r->interrupted = true;
	if (waiting_is_for_lock(r) && r->sent != NULL)
		client_interrupt_lock(r->sent);
	is_killed = r->mount->shell->processes->signals(r->mount, r->caller) == CALLER_KILLED;
	waiting_schedule_check(r, is_killed ? 0 : REQUEST_INTERRUPT_GRACE_MS);
}

void waiting_watch_signals(struct request *r)
{
	if (waiting_has_no_signals(r))
		waiting_schedule_check(r, NO_SIGNALS_MS);
	if (!r->own) /* calls on_interrupt() at once if an earlier step was interrupted */
		fuse_req_interrupt_func(r->req, on_interrupt, r);
}
