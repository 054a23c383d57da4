/* Sends many independent operations without waiting for each reply. */
#ifndef RFS_CLUSTER_PIPELINE_H
#define RFS_CLUSTER_PIPELINE_H

#include "cluster.h"

#define PIPELINE_CALLS_MAX 256u

/* A callback that receives the reply to one operation. The callback may take ownership of call->data. If the callback
 * returns an error, the pipeline stops. */
typedef int pipeline_take_fn(void *ctx, struct cluster_call *call);

/* A queue of operations that were sent and still wait for their replies. Set `cluster`, and leave the rest zero. */
struct pipeline {
	struct cluster *cluster;
	int rc; /* the first error; later replies are discarded */
	size_t n_sent, n_taken;
	uint64_t bytes; /* how many bytes the queued read operations ask for */
	struct pipeline_slot {
		struct cluster_call call;
		uint64_t bytes;
		pipeline_take_fn *take;
		void *ctx;
	} slots[PIPELINE_CALLS_MAX];
};

/* Send `op` without waiting for its reply. A later pipeline_send() or pipeline_drain() passes the reply to `take`.
 * Replies are passed in the order in which their operations were sent. Returns p->rc. */
[[nodiscard]] int pipeline_send(struct pipeline *p, const struct fs_op *op, pipeline_take_fn *take,
                                void *ctx);
/* pipeline_drain() waits for all outstanding replies, and returns p->rc. pipeline_cancel() discards the outstanding
 * replies instead. Call one of the two when you have finished with a pipeline. */
[[nodiscard]] int pipeline_drain(struct pipeline *p);
void pipeline_cancel(struct pipeline *p);

#endif
