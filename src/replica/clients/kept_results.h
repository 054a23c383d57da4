/* The large results of the latest requests of etcd's API. A reply lacks the result if it is too large
 * for a message, or if the client has repeated its request and the result was too large to store. But
 * every node computes the result when it applies the entry. So each node keeps such results for a few
 * seconds, and its API takes them from here. */
#ifndef RFS_REPLICA_KEPT_RESULTS_H
#define RFS_REPLICA_KEPT_RESULTS_H

#include "../core/core.h"

struct kept_results;

struct kept_results *kept_results_new(void);
void kept_results_free(struct kept_results *all);

/* Call this for each applied command. */
void kept_results_add(struct kept_results *all, const struct fs_op *op, const struct fs_result *res,
                      uint64_t now_ms);
/* Move the result of a log entry to `out`, which must be empty. false: it is not kept. */
bool kept_results_take(struct kept_results *all, raft_index index, struct buf *out);
/* Free the results that are too old. With UINT64_MAX: all of them. */
void kept_results_expire(struct kept_results *all, uint64_t now_ms);

#endif
