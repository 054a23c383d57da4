/* What the leader must know about the state machine to grant and revoke objects (model/object.h). If
 * the engine fails in one of these functions, the next store_apply() or store_read() reports it. */
#ifndef RFS_STORE_FOOTPRINT_H
#define RFS_STORE_FOOTPRINT_H

#include "../model/object.h"
#include "store.h"

enum footprint_use {
	FOOTPRINT_TOUCHES, /* the change may alter a cached answer about the object */
	FOOTPRINT_DEPENDS, /* an earlier change of the object can alter this footprint */
};

/* The objects that matter for one change. An object can appear several times. */
struct footprint {
	struct footprint_item {
		uint64_t object;
		enum footprint_use use;
		uint64_t dir; /* the directory of a name that is touched; otherwise 0 */
	} * items;            /* the owner frees them with free() */
	size_t n, cap;
	bool is_by_limited_caller; /* the owner may set it; such a change cannot move rules */
};

void footprint_add(struct footprint *f, uint64_t object, enum footprint_use use);
/* Add the objects of the change `op` of `session` to `f`, assuming that `op` is applied next. */
void store_add_footprint(struct store *s, uint64_t session, const struct fs_op *op,
                         struct footprint *f);

/* Get an inode for a mount's cache. Returns false if the inode does not exist, or if cleanup may
 * change it: any log entry may do some cleanup, which its footprint does not list. Cleanup may
 * change an inode without a name, a truncated file whose old chunks are not freed yet, and any
 * file while a removed tree is being freed. */
bool store_get_cacheable(struct store *s, uint64_t ino, struct object_inode *out);
/* Returns the version that the regular file `ino` had before log entry `index` changed it. 0: not known. The store
 * remembers this only for the files that were changed last. */
uint64_t store_previous_version(const struct store *s, uint64_t ino, raft_index index);
/* Whether log entry `index` has released the file's flock(2) lock so that the lock may stay with
 * the mount, and nobody has asked for the lock since. */
bool store_lock_stays(struct store *s, uint64_t ino, raft_index index);
/* A flock(2) lock for which store_lock_stays() is true. */
struct store_staying_lock {
	raft_index token;
	uint64_t
	        keeper; /* the session with which it stays; 0: an UNLOCK of version 1 has left it */
};
bool store_get_staying_lock(struct store *s, uint64_t ino, struct store_staying_lock *out);
/* Whether no byte-range lock of the file is held, suspended or awaited. With `only_for_sharing`, shared ones do not count,
 * unless the file is mapped. */
bool store_ranges_are_free(struct store *s, uint64_t ino, bool only_for_sharing);
bool store_has_cover(const struct store *s, uint64_t ino); /* see FS_F_COVER */
void store_each_covered_file(const struct store *s, void (*each)(void *ctx, uint64_t ino), void *ctx);
/* Call `each` for every session that has locks from FS_OP_LOCK_RESERVE. */
void store_each_session_with_reservations(const struct store *s,
                                          void (*each)(void *ctx, uint64_t id), void *ctx);
/* Whether the session is open, and its client may have a lease. */
bool store_session_caches(const struct store *s, uint64_t id);

#endif
