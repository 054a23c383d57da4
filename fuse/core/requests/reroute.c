/* Moves the unanswered requests when an outage begins or ends. */
#include "reroute.h"

#include <utlist.h>
#include "progress.h"
#include "request.h"
#include "stale_reads.h"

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
