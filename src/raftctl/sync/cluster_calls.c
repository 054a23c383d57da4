#include "cluster_calls.h"

#include "../../base/check.h"
#include "../keys/calls/call.h"

static void ask_cluster(void *ctx, struct sync_call *calls, size_t n)
{
	struct ctl *ctl = ctx;
	struct ctl_call sent[SYNC_CALLS_MAX] = {0};

	rfs_check(n <= SYNC_CALLS_MAX);
	for (size_t i = 0; i < n; i++)
		ctl_start(ctl, &sent[i], &calls[i].op);
	for (size_t i = 0; i < n; i++) {
		(void)ctl_wait(ctl, &sent[i]);
		sync_call_finish(&calls[i], &sent[i].result);
		ctl_call_end(&sent[i]);
	}
}

struct sync_cluster ctl_sync_cluster(struct ctl *ctl)
{
	return (struct sync_cluster){.ask = ask_cluster, .ctx = ctl, .has_tls = ctl->tls != NULL};
}
