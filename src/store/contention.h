/* Finds the locks that keep other programs waiting, for `raftctl top`. Checks no rights. Call these functions on the thread
 * that owns the store. */
#ifndef RFS_STORE_CONTENTION_H
#define RFS_STORE_CONTENTION_H

#include "store.h"

/* A process that holds or wants a lock. The strings of `who` are borrowed until the store is closed. */
struct store_locker {
	uint64_t session, pid;
	struct past_stamp who;
};

struct store_contention {
	struct store_locker holder, waiter;
	bool is_shared; /* the holder's lock */
	uint32_t n_waiting;
};

/* Append the inode number of each file for whose locks a request waits, as uint64_t. */
void store_list_awaited_files(const struct store *s, struct buf *inos);
/* Find the first request that waits for a lock of `ino`, and the lock that blocks it. If no request waits, find a lock that
 * another process than c->waiter holds, which the caller has set. Returns false if there is no such lock. */
bool store_find_contention(const struct store *s, uint64_t ino, struct store_contention *c);

#endif
