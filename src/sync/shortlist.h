/* The *shortlist* names the hosts whose reports decide a rollout. On a large board, a host reads only these.
 * It also reveals a deleted report that the others need. excerpt.h chooses the names.
 *
 *   500 8126 37      the members `running`, `id` and `begun`
 *   + web17          a needed host
 *   - web3           another one */
#ifndef RFS_SYNC_SHORTLIST_H
#define RFS_SYNC_SHORTLIST_H

#include "calls.h"

#define SYNC_NAME_BYTES    160u
#define SYNC_SHORTLIST_MAX 2048u

struct sync_shortlist {
	uint64_t running; /* hosts that take turns; 0: read the whole board */
	/* The version of the last turn, and about how many hosts have begun it. These only pace the hosts. */
	uint64_t id, begun;
	struct sync_listed {
		char name[SYNC_NAME_BYTES];
		bool is_needed; /* no turn is free while its report is missing */
	} * at;
	size_t n, cap;

	uint64_t ino, version; /* of the file; 0: it is missing */
	bool is_amended; /* the file was deleted, and lacks needed hosts that this list still has */
};

/* Take the file's present state. If a part of the text cannot be parsed, `running` is 0. */
void sync_shortlist_update(struct sync_shortlist *l, const struct fs_attr *file,
                           struct fs_str text);
/* Returns whether the list has changed. If a name cannot be added, `running` becomes 0. */
bool sync_shortlist_add(struct sync_shortlist *l, const char *name, bool is_needed);
void sync_shortlist_put(struct buf *b, const struct sync_shortlist *l);
/* Ignores `id` and `begun`. */
bool sync_shortlists_are_equal(const struct sync_shortlist *a, const struct sync_shortlist *b);
void sync_shortlist_free(struct sync_shortlist *l);

#endif
