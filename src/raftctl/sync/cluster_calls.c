#include "cluster_calls.h"

#include "../../base/check.h"
#include "../../cluster/cluster.h"

static void ask_cluster(void *ctx, struct sync_call *calls, size_t n)
{
	struct ctl *ctl = ctx;
	struct cluster_call sent[SYNC_CALLS_MAX] = {0};

	rfs_check(n <= SYNC_CALLS_MAX);
	for (size_t i = 0; i < n; i++)
		cluster_send(ctl->cluster, &sent[i], &calls[i].op);
	for (size_t i = 0; i < n; i++) {
		(void)cluster_wait(ctl->cluster, &sent[i]);
		sync_call_finish(&calls[i], &sent[i].result);
		cluster_call_end(&sent[i]);
	}
}

struct sync_cluster ctl_sync_cluster(struct ctl *ctl)
{
	return (struct sync_cluster){
	        .ask = ask_cluster, .ctx = ctl, .has_tls = ctl->connection->tls != NULL};
}
