/* The header that etcd_range.c, etcd_put.c and etcd_delete.c share. They execute the steps of a request of etcd's API,
 * and append their results to s->out. */
#ifndef RFS_STORE_OPS_ETCD_STEPS_H
#define RFS_STORE_OPS_ETCD_STEPS_H

#include "../../keys/search.h"
#include "../common/op_fn.h"

struct store_request {
	const struct fs_op *op;
	struct store_search search;
	uint64_t bytes_max; /* size limit of the result */
	/* How many keys the request has deleted so far, not counting directory trees that it has removed as a whole. */
	uint64_t deleted;
	/* The result may contain the inode number of a key's file in place of the key's value. The caller then reads
	 * the value from that file later. */
	bool defers_values;
	/* The total size of the values that were left out of the result, to be read later. */
	uint64_t deferred_bytes;
	/* The whole request is first run as a trial, which is undone. So a step may fail after it has changed
	 * records. */
	bool has_trial;
};

/* Append a result to s->out, followed by the first result->n_keys keys of the last search. Returns -EMSGSIZE if the
 * result is too large. */
[[nodiscard]] int store_etcd_answer(struct store *s, struct store_request *rq,
                                    const struct etcd_result *result, bool with_values);
[[nodiscard]] int store_etcd_range(struct store *s, struct store_request *rq,
                                   const struct etcd_step *step);
/* Evaluate one comparison of a transaction. Returns 1 if it holds for all keys in its range, and 0 if not. */
int store_etcd_compare(struct store *s, struct store_request *rq, const struct etcd_step *step);
[[nodiscard]] int store_etcd_put(struct store *s, struct store_request *rq,
                                 const struct etcd_step *step);
[[nodiscard]] int store_etcd_delete(struct store *s, struct store_request *rq,
                                    const struct etcd_step *step);
/* Remove the directory `ino` at `path`, if it contains no keys and is one of those that are removed automatically with
 * their last key. The search for keys is charged to q->budget. Returns -EISDIR if the directory must stay. */
[[nodiscard]] int store_remove_keyless_tree(struct store *s, struct store_search *q, uint64_t ino,
                                            struct fs_str path);

store_op_fn store_op_etcd_lease;

#endif
