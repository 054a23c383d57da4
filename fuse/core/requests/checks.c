/* Checks the requests that take long, and ends them after a signal or a timeout. */
#include "checks.h"

#include <errno.h>
#include <utlist.h>
#include "outage.h"
#include "progress.h"
#include "request.h"
#include "timeouts.h"
#include "top_query.h"

#define CHECK_SIGNALS_EVERY_MS 50u /* FUSE reports only the first signal; /proc shows the others */
#define NO_SIGNALS_MS          3000u /* must be longer than an election */
#define AFTER_INTERRUPT_MS     100u

static enum caller_signals read_signals(const struct mount *m, pid_t tid)
{
	return m->shell->processes->signals(m, tid);
}

static struct last_interrupt *interrupt_slot(const struct request *r)
{
	return &r->mount->interrupts[(unsigned)r->caller % MOUNT_INTERRUPTS];
}

static bool follows_interrupt(const struct request *r)
{
	const struct last_interrupt *last = interrupt_slot(r);

	if (progress_has_no_signals(r) || r->args.kind == REQUEST_WRITE_BACK)
		return false;
	return r->caller > 0 && last->pid == r->caller &&
	       r->began_ms - last->at_ms < AFTER_INTERRUPT_MS && outage_lasts(r->mount);
}

/* End a request if its caller has received a signal that requires this. Any signal ends the wait
 * for a lock, because programs limit this wait with alarm(2). */
static bool end_if_interrupted(struct request *r)
{
	bool sent = progress_has_sent_change(r);

	if (progress_is_blocking_lock(r) || (r->args.lock.flags & FS_F_LOCK_WAIT) != 0) {
		request_fail(r, -EINTR);
		return true;
	}
	switch (read_signals(r->mount, r->caller)) {
	case CALLER_CONTINUES: return false;
	case CALLER_UNKNOWN: /* the signal may be harmless, so wait for the result */
		if (!sent)
			request_fail(r, -EINTR);
		return !sent;
	case CALLER_STOPS:
		*interrupt_slot(r) = (struct last_interrupt){r->caller, mount_now_ms(r->mount)};
		request_fail(r, sent ? RFS_EUNKNOWN : -EINTR);
		return true;
	case CALLER_KILLED: request_fail(r, -EINTR); return true;
	}
	return false;
}

/* Whether the process that waits for `r` is about to end, although the kernel sends no interrupt. */
static bool is_caller_stopping(const struct request *r)
{
	const struct mount *m = r->mount;
	const enum caller_signals signals = read_signals(m, r->caller);

	return signals == CALLER_STOPS || signals == CALLER_KILLED ||
	       m->shell->processes->is_exiting(m, r->caller);
}

/* End `r` with `code`, unless it is a change that may have been made. */
static void give_up(struct request *r, int code)
{
	const bool is_open =
	        progress_has_sent_change(r) && client_may_have_effect(progress_of(r)->sent);

	request_fail(r, is_open ? RFS_EUNKNOWN : code);
}

/* The client ends a request that was sent. One that waits for the changes of its inode ends with those. */
static bool is_overdue_in_queue(struct request *r)
{
	const bool follows_truncation = r->waits_for == WAIT_TRUNCATION && r->inode != NULL &&
	                                r->inode->truncation != NULL &&
	                                r->inode->truncation->args.file == r->args.file;

	return r->waits_for != WAIT_NONE && r->waits_for != WAIT_CHANGES && !follows_truncation &&
	       timeouts_is_overdue(r);
}

static bool is_stopping_unreported(const struct request *r, uint64_t now)
{
	/* An exit can need many requests, so the time belongs to the outage. */
	const bool has_waited = now - r->began_ms >= NO_SIGNALS_MS ||
	                        client_outage_ms(r->mount->client) >= NO_SIGNALS_MS;

	return !r->interrupted && progress_has_no_signals(r) && has_waited && is_caller_stopping(r);
}

static bool end_if_outage_requires(struct request *r)
{
	/* After EINTR, a program runs its handler instead of reporting an error. */
	const bool has_signal = r->interrupted && r->args.kind != REQUEST_REMEMBERED;

	switch (outage_judge(r)) {
	case OUTAGE_WAIT: return false;
	case OUTAGE_GIVE_UP: give_up(r, has_signal ? -EINTR : RFS_ENOQUORUM); break;
	case OUTAGE_REPEAT_CALL: request_fail(r, -ERESTART); break;
	}
	return true;
}

/* No program waits for an acknowledged write-back, and there can be thousands. */
static uint64_t check_period_ms(const struct request *r)
{
	if (r->args.is_acknowledged)
		return OUTAGE_MS_MIN;
	return r->interrupted || progress_has_no_signals(r) ? CHECK_SIGNALS_EVERY_MS
	                                                    : PROGRESS_CHECK_EVERY_MS;
}

/* Returns true if the request has ended. */
static bool check_request(struct request *r, uint64_t now)
{
	struct progress *p = progress_of(r);

	if (p->check_at_ms == 0 || now < p->check_at_ms)
		return false;
	timeouts_skip_standstill(r);
	if (r->waits_for == WAIT_PAUSE) {
		request_end(r, &(struct fs_result){});
	} else if (is_overdue_in_queue(r)) {
		request_fail(r, RFS_ENOQUORUM);
	} else if (is_stopping_unreported(r, now)) {
		request_fail(r, RFS_EUNKNOWN);
	} else if (follows_interrupt(r)) {
		give_up(r, RFS_ENOQUORUM);
	} else if (!request_is_stale(r) && outage_is_refusal(r->mount)) {
		give_up(r, -EACCES);
	} else if (!(r->interrupted && end_if_interrupted(r)) && !end_if_outage_requires(r)) {
		p->check_at_ms = now + check_period_ms(r);
		return false;
	}
	return true;
}

void requests_check(struct mount *m)
{
	uint64_t now = mount_now_ms(m);
	bool ended, needed;
	struct request *r;

	do { /* Ending a request can end other requests, so restart the scan each time. */
		ended = needed = false;
		DL_FOREACH (m->requests, r) {
			ended = check_request(r, now);
			if (ended)
				break;
			needed = needed || progress_of(r)->check_at_ms != 0;
		}
	} while (ended);
	top_query_ask_for_waiters(m);
	if (needed)
		progress_start_timer(m);
}
