/* Keeps the operations that wait for their replies in a ring buffer. */
#include "pipeline.h"

#include <errno.h>
#include "../client/batch.h"

/* The limit for the total size of the pending reads. A node may serve all these reads in one go, and its other clients
 * wait meanwhile. */
#define READ_BYTES_MAX (4u << 20)
/* Run the event loop after this many operations, so that the node can begin while the caller prepares more. */
#define SENT_TOGETHER 32u

static void take_oldest(struct pipeline *p)
{
	struct pipeline_slot *slot = &p->slots[p->n_taken++ % PIPELINE_CALLS_MAX];

	if (p->rc == 0) {
		(void)cluster_wait(p->cluster, &slot->call);
		p->rc = slot->take(slot->ctx, &slot->call);
	}
	p->bytes -= slot->bytes;
	cluster_call_end(&slot->call);
}

int pipeline_send(struct pipeline *p, const struct fs_op *op, pipeline_take_fn *take, void *ctx)
{
	struct pipeline_slot *slot = &p->slots[p->n_sent % PIPELINE_CALLS_MAX];

	while (p->n_sent - p->n_taken == PIPELINE_CALLS_MAX || p->bytes >= READ_BYTES_MAX)
		take_oldest(p);
	if (p->rc != 0)
		return p->rc;
	*slot = (struct pipeline_slot){.bytes = op->range.size, .take = take, .ctx = ctx};
	p->bytes += slot->bytes;
	p->n_sent++;
	cluster_send(p->cluster, &slot->call, op);
	if (p->n_sent % SENT_TOGETHER == 0 && p->cluster->client != NULL) {
		client_restart_batch(p->cluster->client);
		cluster_turn(p->cluster, 0);
	}
	return 0;
}

int pipeline_drain(struct pipeline *p)
{
	while (p->n_taken < p->n_sent)
		take_oldest(p);
	return p->rc;
}

void pipeline_cancel(struct pipeline *p)
{
	p->rc = -ECANCELED;
	(void)pipeline_drain(p);
}
