/* Detects that a program walks through the subdirectories of one directory, and extends its batches (prefetch.h) to the
 * subdirectories that it has not reached yet. These are the *siblings* of the directory in which the program is. */
#ifndef RFS_CLIENT_SIBLINGS_H
#define RFS_CLIENT_SIBLINGS_H

#include "../../wire/codec.h"

#define SIBLINGS_SLOTS 256u
/* Prefetching continues only while the files are really in use: for every this many prefetched names, there must have
 * been one lookup. */
#define PREFETCH_NAMES_PER_LOOKUP 16u

struct cache;

enum batch_kind { BATCH_OF_ATTRIBUTES, BATCH_OF_CONTENTS, BATCH_OF_LISTINGS, BATCH_KINDS };

/* Initialize the struct with zeros. It has two hash tables of fixed size. A collision only costs round trips. */
struct siblings {
	struct subdirectory {
		uint64_t dir, parent;
		uint64_t batch_ms[BATCH_KINDS]; /* when it has had its latest batch; 0: never */
	} subdirectories[SIBLINGS_SLOTS];
	/* A directory whose subdirectories have lately had batches. */
	struct family {
		uint64_t parent, batch_ms;
		uint64_t lookups; /* in the subdirectories */
		struct family_pass {
			uint64_t last_dir; /* the subdirectory of the latest batch; 0: none */
			/* the siblings up to this cookie of the parent have had their turn */
			uint64_t after;
			uint64_t names; /* of these siblings */
		} passes[BATCH_KINDS];
	} families[SIBLINGS_SLOTS];
};

void siblings_note_directory(struct siblings *s, uint64_t dir, uint64_t parent);
void siblings_note_lookup(struct siblings *s, uint64_t dir);

/* Whether a program has come to `dir` from a sibling in which it has used such a batch. */
bool siblings_are_walked(struct siblings *s, uint64_t dir, enum batch_kind kind, uint64_t now_ms);
/* Call this with each request for a batch. If the siblings are walked, it adds some of them to `ask`. */
void siblings_extend_batch(struct siblings *s, struct cache *c, enum batch_kind kind,
                           struct wire_prefetch *ask, uint64_t now_ms);
/* Call this when the listing of `dir` has missed the cache. If that of a sibling has just done so too, it adds the next
 * siblings to `ask`, for their listings alone. */
void siblings_add_listings(struct siblings *s, struct cache *c, uint64_t dir,
                           struct wire_prefetch *ask, uint64_t now_ms);

#endif
