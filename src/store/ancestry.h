/* The *ancestry* of a store: the position and the digest of the states through which it has passed. It shows whether
 * another node's state is an earlier one of this store, or lies on another branch of a fork.
 *
 * From FEATURE_ANCESTRY on, each flush saves the ancestry together with the state, and a Raft snapshot carries the
 * sender's. So it describes exactly the store that contains it, whatever crashes and Raft snapshots lie behind. It
 * is in no digest and in no backup.
 *
 * One rule bounds its size. The *anchors* are the newest index, and those at which the other members were last seen. An
 * ancestor stays if it is within ANCESTRY_WINDOW of an anchor, or within ANCESTRY_SPREAD times the largest power of two
 * that divides its index. So the ancestors thin out with the distance, and all nodes prefer the same indexes. */
#ifndef RFS_STORE_ANCESTRY_H
#define RFS_STORE_ANCESTRY_H

#include "../entry/entry.h"

#define ANCESTRY_WINDOW 16384u
#define ANCESTRY_SPREAD 256u

struct store;
struct store_import;

struct ancestor {
	struct raft_pos pos;
	uint64_t digest;   /* of the state after `pos` */
	uint32_t entry_id; /* tells two entries at `pos` apart; 0: not known */
};

/* Initialize it with zeros. */
struct ancestry {
	struct ancestor *at; /* the oldest first */
	size_t n, cap;
	size_t n_thinned; /* `n` after the last ancestry_thin() */
	size_t n_saved;   /* so many of the first ancestors are unchanged in the store's records */
	size_t n_parts;   /* the number of these records */
};

/* The nearest ancestors at or before an index, and at or after it. A missing one is all zeros. */
struct ancestor_pair {
	struct ancestor before, after;
};

void ancestry_free(struct ancestry *a);
/* Make `state` the newest ancestor. If its index is already recorded, that entry keeps its id. */
void ancestry_add(struct ancestry *a, struct ancestor state);
struct ancestor_pair ancestry_find(const struct ancestry *a, raft_index index);
bool ancestry_needs_thinning(const struct ancestry *a);
/* `anchors` need not include the newest index. */
void ancestry_thin(struct ancestry *a, const raft_index *anchors, size_t n_anchors);

/* Borrowed until store_close(). The store saves and loads its ancestry; its owner adds the ancestors. */
struct ancestry *store_ancestry(struct store *s);
/* Gives the ancestry of a Raft snapshot. Call this after the last chunk, and before store_import_finish(). */
struct ancestry store_import_take_ancestry(struct store_import *im);

#endif
