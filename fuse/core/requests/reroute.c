/* Moves the unanswered requests when an outage begins or ends. */
#include "reroute.h"

#include <errno.h>
#include <utlist.h>
#include "detours.h"
#include "failures.h"
#include "request.h"
#include "waiting.h"

void requests_fail_under_lost_locks(struct mount *m)
{
	struct request *r = m->outage_waiters;

	while (r != NULL) {
		if (!r->has_lost_lock) {
			r = r->wait_next;
			continue;
		}
		/* Only the locked file gets ESTALE. After that error, the kernel repeats a call that names a path. */
		failures_note_lost_lock(r);
		request_fail(r, r->had_token ? -ESTALE : RFS_ENOQUORUM);
		r = m->outage_waiters;
	}
}

void requests_reroute(struct mount *m)
{
	struct request *r;
	unsigned n;

	stale_bases_expire(&m->stale_bases, m->stale, mount_now_ms(m));
	DL_FOREACH (m->requests, r) {
		const enum available_route route = detours_route(r);
		const enum available_route was = r->is_stale ? AVAILABLE_SOURCE : AVAILABLE_CLUSTER;

		if (r->sent != NULL && route != was &&
		    (route != AVAILABLE_REFUSE || detours_refuse(r)))
			client_expire(r->sent);
		else if (r->waits_in != NULL && route == AVAILABLE_REFUSE)
			waiting_schedule_check(r, 0);
	}
	/* Resume each request only once: one that must wait again is appended to the queue. */
	DL_COUNT2(m->root_waiters, r, n, wait_next);
	while (n-- > 0 && (r = m->root_waiters) != NULL) {
		view_op(&m->view, r->waiting_op);
		request_resume(r);
	}
	requests_resume_outage_waiters(m);
	/* Reads that waited for the removal of an owned file can continue once the mount is stale. */
	requests_resume_waiters(m);
	if (!detours_is_outage(m) && !m->closing) /* optimistic locks can become real ones */
		mount_set_timer(m, MOUNT_TIMER_LOCKS, 0);
}
