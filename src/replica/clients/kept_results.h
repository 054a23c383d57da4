/* Keeps the large results of recent changes made through etcd's API.
 *
 * The leader's reply omits a result that is too large for a message. The reply to a retried request also omits one that
 * was too large for the stored replies. But every node computes the result when it applies the entry. So each node
 * keeps such results for a few seconds, and its API takes them from here. */
#ifndef RFS_REPLICA_KEPT_RESULTS_H
#define RFS_REPLICA_KEPT_RESULTS_H

#include "../core/core.h"

struct kept_results;

struct kept_results *kept_results_new(void);
void kept_results_free(struct kept_results *all);

/* Call this for each applied change. It keeps the result if that is large, and is for etcd's API. */
void kept_results_add(struct kept_results *all, const struct fs_op *op, const struct fs_result *res,
                      uint64_t now_ms);
/* Move the result of log entry `index` to `out`, which must be empty. Returns false if that result is not kept. */
bool kept_results_take(struct kept_results *all, raft_index index, struct buf *out);
/* Free the results that are too old. If `now_ms` is UINT64_MAX, free all of them. */
void kept_results_expire(struct kept_results *all, uint64_t now_ms);

#endif
