/* A layer lists the records that were changed during some time, in the order of their keys.
 * Iterators, views and flushes need this order; a get uses record_table.h instead.
 *
 * The keys are in a few sorted runs, each at least twice as long as the next. A new key is a new
 * run, and runs are merged until this holds again (Bentley and Saxe, "Decomposable Searching
 * Problems I", 1980). Merging reads memory in sequence, so it is much faster than a tree.
 *
 * Thread: one may change a layer. After layer_freeze(), any thread may read it. */
#ifndef RFS_ENGINE_LAYER_H
#define RFS_ENGINE_LAYER_H

#include "record_table.h"

#define LAYER_RUNS_MAX 32u

struct layer {
	struct engine_record **records; /* by engine_record.slot */
	size_t n, cap;

	struct layer_key *keys;
	size_t n_keys, cap_keys;
	size_t run_starts[LAYER_RUNS_MAX];
	unsigned n_runs;

	size_t deletions; /* counted by the engine */
	size_t bytes;     /* of its records and arrays */
	unsigned refs;    /* counted by the engine */
};

struct layer *layer_new(void);
void layer_free(struct layer *l); /* the caller must first free or keep each record */

bool layer_has(const struct layer *l, const struct engine_record *r);
/* Add a record whose key the layer does not have. */
void layer_add(struct layer *l, struct engine_record *r);
/* Put `r` in the place of `old`, which has the same key. */
void layer_replace(struct layer *l, const struct engine_record *old, struct engine_record *r);
/* Remove the record that was added last. Call layer_end_undo() before the next search or addition. */
void layer_undo_add(struct layer *l, const struct engine_record *r);
void layer_end_undo(struct layer *l);
void layer_freeze(struct layer *l);

/* Returns the record with the lowest key that is at least `from`, or above `from` if `after` is set.
 * NULL: there is none. `hints` has a number for each run; a frozen layer has one run. The search
 * notes its positions there, so that the next key is found quickly. Any numbers are allowed. */
const struct engine_record *layer_seek(const struct layer *l, struct engine_bytes from, bool after,
                                       uint32_t *hints);

#endif
