/* Departing files: files without a name whose records still show their name. */
#ifndef RFS_STORE_LIFETIME_DEPARTING_H
#define RFS_STORE_LIFETIME_DEPARTING_H

#include "../records/state.h"

struct store_departures {
	struct store_departing *parts; /* a copy of all P records; the oldest is first */
};

/* Add `n` regular files that have just lost their only name. Sorts `inos`. */
void store_departing_add(struct store *s, uint64_t *inos, size_t n);
/* If the stored inode `n` is a departing file, remove its name from `n`, and return true. */
bool store_departing_correct(const struct store *s, struct store_inode *n);
/* Like store_departing_correct(). While a log entry is being applied, a departing file also becomes
 * a lingering file. */
void store_departing_settle(struct store *s, struct store_inode *n);
/* The entry of the oldest P record; 0: none. */
uint64_t store_departing_oldest(const struct store *s);
/* Make the files of the oldest P record lingering files. Call this only from a log entry. */
void store_departing_finish_some(struct store *s);
void store_departing_free_all(struct store *s);
store_record_fn store_departing_load;

#endif
