/* Sends a few independent operations in one round trip. Unlike with pipeline.h, the caller then has all replies. */
#ifndef RFS_CLUSTER_BATCH_H
#define RFS_CLUSTER_BATCH_H

#include "../base/check.h"
#include "cluster.h"

#define BATCH_CALLS_MAX 32u

/* All zero at first. It must not move while an operation is in progress. */
struct cluster_batch {
	size_t n;
	struct cluster_call calls[BATCH_CALLS_MAX];
};

static inline void cluster_batch_send(struct cluster *c, struct cluster_batch *b,
                                      const struct fs_op *op)
{
	rfs_check(b->n < BATCH_CALLS_MAX);
	cluster_send(c, &b->calls[b->n++], op);
}

static inline void cluster_batch_wait(struct cluster *c, struct cluster_batch *b)
{
	for (size_t i = 0; i < b->n; i++)
		(void)cluster_wait(c, &b->calls[i]);
}

/* Free the replies. The batch can then be used again. */
static inline void cluster_batch_clear(struct cluster_batch *b)
{
	while (b->n > 0)
		cluster_call_end(&b->calls[--b->n]);
}

#endif
