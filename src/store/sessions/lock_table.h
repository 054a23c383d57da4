/* The store's locks. Every lock is a record in the engine; store_open() builds the tables below
 * from the records. This part changes a lock in the tables and in its record together. lock.h
 * decides which lock is granted when. */
#ifndef RFS_STORE_SESSIONS_LOCK_TABLE_H
#define RFS_STORE_SESSIONS_LOCK_TABLE_H

#include "../../base/hash.h"
#include "../records/state.h"

/* A lock that is held, or a request that waits for one. */
struct lock {
	uint64_t ino, id;     /* the numbers in the record's key */
	struct record_lock r; /* call lock_save() after a change */
	uint64_t mark;        /* number of the last search for deadlocks that found this request */
	struct lock_holder *holder;
	/* Neighbours of this lock in one of the three lists of its file. */
	struct lock *prev, *next;
	struct lock *holder_prev, *holder_next;
};

/* A file with locks or waiting requests. lock_file_trim() frees this if the file has none left. */
struct lock_file {
	uint64_t ino;
	struct lock *held, *waiting;
	struct lock *suspended; /* the locks of suspended sessions */
	size_t n_held, n_waiting;
	/* While a session ends: whether it had locks or requests here, and in which range. */
	bool touched;
	uint64_t touched_first, touched_last;
	struct lock_file *touched_next;
	UT_hash_handle hh;
};

/* The locks and waiting requests of a session. Both lists may be empty. `held` includes suspended locks. */
struct lock_holder {
	uint64_t session;
	struct lock *held, *waiting;
	size_t n, n_waiting; /* n: held locks and waiting requests */
	size_t n_reserved;   /* without suspended reservations */
	UT_hash_handle hh;
};

struct store_locks {
	struct lock_file *files;
	struct lock_holder *holders;
	uint64_t n;     /* locks and requests */
	uint64_t marks; /* number of searches for deadlocks so far */
	/* For tests: how often a waiting request for a lock was checked again, and the largest cost
	 * of a search for deadlocks. */
	uint64_t settled, searched_most;
};

static inline bool lock_waits(const struct record_lock *r)
{
	return (r->flags & RECORD_LOCK_WAITS) != 0;
}

static inline bool lock_is_reserved(const struct record_lock *r)
{
	return (r->flags & RECORD_LOCK_RESERVED) != 0;
}

static inline bool lock_is_cover(const struct record_lock *r)
{
	return (r->flags & RECORD_LOCK_COVER) != 0;
}

static inline bool lock_is_suspended(const struct record_lock *r)
{
	return (r->flags & RECORD_LOCK_SUSPENDED) != 0;
}

/* Who has asked for the lock. The strings are borrowed until the store is closed. */
struct past_stamp lock_requester(const struct store *s, const struct record_lock *r);

struct lock_file *lock_file_find(const struct store *s, uint64_t ino); /* NULL: none */
struct lock_file *lock_file_get(struct store *s, uint64_t ino);        /* created if missing */
/* Free `f` if the file has neither locks nor waiting requests. */
void lock_file_trim(struct store *s, struct lock_file *f);
struct lock_holder *lock_holder_find(const struct store *s, uint64_t session); /* NULL: none */
void lock_holder_free(struct store *s, struct lock_holder *h); /* which must have no locks */

/* Add, save or remove a lock, both in memory and as a record. */
void lock_add(struct store *s, struct lock_file *f, uint64_t id, const struct record_lock *r);
void lock_save(struct store *s, struct lock *l);
void lock_remove(struct store *s, struct lock_file *f, struct lock *l); /* takes `l` */
/* Replace `l` by a lock with the same id and the record `r`, which may belong into other lists. Takes `l`. */
void lock_replace(struct store *s, struct lock_file *f, struct lock *l, const struct record_lock *r);

store_record_fn store_lock_load;
void store_locks_free_all(struct store *s);
uint64_t store_locks_count(const struct store *s); /* locks and waiting requests */

#endif
