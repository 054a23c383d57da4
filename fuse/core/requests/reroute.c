/* Moves the unanswered requests when an outage begins or ends. */
#include "reroute.h"

#include <errno.h>
#include <utlist.h>
#include "failures.h"
#include "progress.h"
#include "request.h"
#include "stale_reads.h"

void requests_fail_under_lost_locks(struct mount *m)
{
	struct request *r = m->session_waiters;

	while (r != NULL) {
		if (r->loss != LOSS_OF_LOCK) {
			r = r->wait_next;
			continue;
		}
		/* Only the locked file gets ESTALE. After that error, the kernel repeats a call that names a path. */
		failures_note_lost_lock(r);
		request_fail(r, r->token.use != TOKEN_NEVER ? -ESTALE : RFS_ENOQUORUM);
		r = m->session_waiters;
	}
}

static void reroute_stale_reads(struct mount *m)
{
	struct request *r;

	DL_FOREACH (m->requests, r) {
		const struct progress *p = progress_of(r);
		const enum available_route was =
		        request_is_stale(r) ? AVAILABLE_SOURCE : AVAILABLE_CLUSTER;

		if (p->state == REQUEST_SENT && stale_reads_route(r) != was)
			client_expire(p->sent);
	}
	progress_update_root(m);
	requests_resume_queue(m, &m->top.waiters);
}

void requests_reroute(struct mount *m)
{
	if (mount_reads_available(m))
		reroute_stale_reads(m);
	requests_resume_queue(m, &m->session_waiters);
	/* A request that waits for an UNLOCK cannot be sent while the mount is stale. */
	requests_resume_waiters(m);
}
