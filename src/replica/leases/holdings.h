/* Which mounts have cached which objects.
 *
 * The mounts of a fleet read the same files. So an object has one record, however many mounts hold it. The record has a
 * small number, its *slot*, and the *holdings* of a mount are one bit for each slot. A record exists while a mount holds
 * the object. */
#ifndef RFS_REPLICA_HOLDINGS_H
#define RFS_REPLICA_HOLDINGS_H

#include <stdbool.h>
#include <stdint.h>
#include "../../base/hash.h"

struct held_object {
	uint64_t number;
	uint32_t slot, n_holders;
	bool is_revoked; /* from all its holders; see held_objects_set_revoked() */
	bool is_awaited; /* for the caller: a change waits for the revocation */
	struct held_object *prev, *next;
	UT_hash_handle hh;
};

/* Both structs begin as zeros. */
struct held_objects {
	struct held_object *by_number;
	/* The objects that are not revoked, the least recently granted one first. */
	struct held_object *by_age;
	uint64_t n_aging;
	uint64_t n_holdings; /* the sum of their n_holders */
	struct held_object **by_slot;
	uint32_t *free_slots;
	size_t n_slots, cap_slots, n_free, cap_free;
};

struct holdings {
	uint64_t *words;
	size_t n_words;
};

void held_objects_free(struct held_objects *t); /* no mount may hold an object */
uint64_t held_objects_count(const struct held_objects *t);
struct held_object *held_objects_find(const struct held_objects *t, uint64_t number); /* or NULL */
/* The object gets no further holders. Its record ends with the last one. */
void held_objects_set_revoked(struct held_objects *t, struct held_object *o);

bool holdings_have(const struct holdings *h, const struct held_object *o);
/* Record a grant of the object, which must not be revoked. Returns false if `h` had it already. */
bool holdings_add(struct holdings *h, struct held_objects *t, uint64_t number);
/* These two return how many revoked objects have lost their last holder. holdings_remove() may free `o`, which `h`
 * must have. holdings_clear() also frees the memory of `h`. */
unsigned holdings_remove(struct holdings *h, struct held_objects *t, struct held_object *o);
unsigned holdings_clear(struct holdings *h, struct held_objects *t);

#endif
