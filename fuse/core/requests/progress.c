/* Moves requests between their states and queues, and schedules their checks. */
#include "progress.h"

#include <utlist.h>
#include "../locks/locks.h"
#include "../open_files/owned.h"

#define CHECK_TICK_MS      10u
#define INTERRUPT_GRACE_MS 100u /* see checks.h */

bool progress_never_times_out(const struct request *r)
{
	return progress_is_blocking_lock(r) || locks_is_own_unlock(r) || owned_is_removal(r) ||
	       r->args.op.kind == FS_OP_RELEASE || (r->own && request_is_barrier(r));
}

bool progress_has_no_signals(const struct request *r)
{
	return !r->own && r->args.kind == REQUEST_CLOSE;
}

void progress_keep_op(struct request *r, const struct fs_op *op)
{
	struct progress *p = progress_of(r);

	if (p->op == NULL)
		p->op = fs_op_dup(op);
}

void progress_update_root(struct mount *m)
{
	for (const struct request *r = m->requests; r != NULL; r = r->next)
		if (progress_of(r)->op != NULL)
			view_op(&m->view, progress_of(r)->op);
}

/* ---- checks ---- */

void progress_start_timer(struct mount *m)
{
	if (!m->timer_is_set[MOUNT_TIMER_REQUESTS])
		mount_set_timer(m, MOUNT_TIMER_REQUESTS, CHECK_TICK_MS);
}

static void schedule_check(struct request *r, uint64_t ms)
{
	progress_start_timer(r->mount);
	progress_of(r)->check_at_ms = mount_now_ms(r->mount) + ms;
}

/* A program can wait for a lock for days, so only a signal begins the checks of such a request. */
static void begin_checks(struct request *r)
{
	if (progress_of(r)->check_at_ms == 0 && !progress_never_times_out(r))
		schedule_check(r,
		               r->args.pause_ms != 0 ? r->args.pause_ms : PROGRESS_CHECK_EVERY_MS);
}

/* Must not reply: libfuse holds the request's mutex. */
static void on_interrupt(fuse_req_t, void *data)
{
	struct request *r = data;
	const struct progress *p = progress_of(r);
	bool is_killed;

	if (r->interrupted)
		return;
	r->interrupted = true;
	if (progress_is_blocking_lock(r) && p->state == REQUEST_SENT)
		client_interrupt_lock(p->sent);
	is_killed = r->mount->shell->processes->signals(r->mount, r->caller) == CALLER_KILLED;
	schedule_check(r, is_killed ? 0 : INTERRUPT_GRACE_MS);
}

void progress_watch_signals(struct request *r)
{
	if (!r->own) /* calls on_interrupt() at once if an earlier step was interrupted */
		fuse_req_interrupt_func(r->req, on_interrupt, r);
}

/* ---- the transitions ---- */

static const bool may_follow[][REQUEST_ENDED + 1] = {
        [REQUEST_READY] = {[REQUEST_WAITING] = true, [REQUEST_SENT] = true, [REQUEST_ENDED] = true},
        [REQUEST_WAITING] = {[REQUEST_READY] = true, [REQUEST_ENDED] = true},
        [REQUEST_SENT] = {[REQUEST_READY] = true, [REQUEST_ENDED] = true},
        [REQUEST_ENDED] = {},
};

/* Returns NULL if the reason needs no queue. */
static struct request **queue_of(const struct request *r)
{
	switch (r->waits_for) {
	case WAIT_TOP_DIRECTORY: return &r->mount->top.waiters;
	case WAIT_SESSION: return &r->mount->session_waiters;
	case WAIT_WRITE_BACK: return &r->mount->pages.waiters;
	case WAIT_DIRECTORY_LOCK: return &r->mount->directories.waiters;
	case WAIT_INODE: return &r->inode->waiters;
	case WAIT_TRUNCATION: return &r->mount->truncations.waiters;
	case WAIT_CHANGES:
	case WAIT_PAUSE:
	case WAIT_NONE: break;
	}
	return NULL;
}

static void enter_state(struct request *r, enum request_state next)
{
	struct progress *p = progress_of(r);
	struct request **queue = queue_of(r);

	rfs_check(may_follow[p->state][next]);
	if (queue != NULL)
		DL_DELETE2(*queue, r, wait_prev, wait_next);
	r->waits_for = WAIT_NONE;
	p->sent = NULL;
	p->state = next;
}

void progress_wait(struct request *r, const struct fs_op *op, enum request_wait reason)
{
	struct request **queue;

	rfs_check(reason != WAIT_NONE);
	enter_state(r, REQUEST_WAITING);
	progress_keep_op(r, op);
	r->waits_for = reason;
	queue = queue_of(r);
	if (queue != NULL)
		DL_APPEND2(*queue, r, wait_prev, wait_next);
	begin_checks(r);
}

void progress_note_sent(struct request *r, struct client_req *sent)
{
	enter_state(r, REQUEST_SENT);
	progress_of(r)->sent = sent;
	begin_checks(r);
}

void progress_note_ready(struct request *r)
{
	enter_state(r, REQUEST_READY);
}

void progress_note_end(struct request *r)
{
	enter_state(r, REQUEST_ENDED);
}
