/* Tracks which mounts have cached which objects (inodes, names and locks; model/object.h).
 *
 * Many mounts typically read the same files. So each object has a single record, however many mounts *hold* (cache) it.
 * The record has a small number, its *slot*. The *holdings* of a mount are a bitmap with one bit for each slot. A
 * record exists as long as at least one mount holds the object. */
#ifndef RFS_REPLICA_HOLDINGS_H
#define RFS_REPLICA_HOLDINGS_H

#include <stdint.h>
#include "../../base/hash.h"

struct held_object {
	uint64_t number;
	uint32_t slot, n_holders;
	/* The leader has asked all mounts to drop the object from their caches; see held_objects_set_revoked(). */
	bool is_revoked;
	bool is_awaited; /* a change is waiting until all mounts have dropped the object */
	struct held_object *prev, *next;
	UT_hash_handle hh;
};

/* The records of all objects that mounts have cached. A zeroed struct held_objects is valid and empty, and so is a
 * zeroed struct holdings. */
struct held_objects {
	struct held_object *by_number;
	/* The objects that are not revoked, sorted by when they were last granted to a mount, oldest first. */
	struct held_object *by_age;
	uint64_t n_aging;
	uint64_t n_holdings; /* the sum of n_holders over all objects in `by_age` */
	struct held_object **by_slot;
	uint32_t *free_slots;
	size_t n_slots, cap_slots, n_free, cap_free;
};

struct holdings {
	uint64_t *words;
	size_t n_words;
};

/* Free the table `t`. Call this only when no mount holds any of its objects. */
void held_objects_free(struct held_objects *t);
uint64_t held_objects_count(const struct held_objects *t);
/* Returns the record of the object `number`, or NULL if no mount has cached that object. */
struct held_object *held_objects_find(const struct held_objects *t, uint64_t number);
/* Mark the object `o` as revoked. From then on, the leader must not grant it to any more mounts. `o` is freed when no
 * mount has the object cached any longer. */
void held_objects_set_revoked(struct held_objects *t, struct held_object *o);

bool holdings_have(const struct holdings *h, const struct held_object *o);
/* Record that the leader allowed a mount to cache the object `number`. `h` is that mount's set of cached objects. Do
 * not call this for an object that has `is_revoked` set. Returns false if `h` already contained the object. */
bool holdings_add(struct holdings *h, struct held_objects *t, uint64_t number);
/* holdings_remove() removes the object `o` from `h`, and frees `o` if no other mount has it cached. `h` must contain
 * `o`. holdings_clear() removes all objects from `h`, and frees the bitmap. Both functions return how many revoked
 * objects they freed. */
unsigned holdings_remove(struct holdings *h, struct held_objects *t, struct held_object *o);
unsigned holdings_clear(struct holdings *h, struct held_objects *t);

#endif
