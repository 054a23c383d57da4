/* The latest changes of keys with their values, for watches of etcd's API (model/etcd.h).
 *
 * The history belongs to one node: it is not in the digest or in snapshots. Each flush saves its
 * newest part, so that a watch can continue after a restart. Thread: the store's owner. */
#ifndef RFS_STORE_HISTORY_H
#define RFS_STORE_HISTORY_H

#include "../model/etcd.h"
#include "store.h"

enum history_kind {
	HISTORY_PUT = 1,
	HISTORY_DELETE = 2, /* `key` has only path and mod_revision */
	/* A large directory was removed or renamed, so events are missing. Any key that begins with
	 * key.path may have changed, except in the zones below it that existed then. key.version is
	 * access_table.last_zone at that time. */
	HISTORY_GAP = 3,
};

struct history_event {
	enum history_kind kind;
	struct etcd_key key;  /* key.mod_revision: the log entry that made the change */
	struct etcd_key prev; /* prev.version 0: the key did not exist */
	/* The value is not known, because it was too large or has been evicted. */
	bool lacks_value, lacks_prev_value;
};

/* The history has all events from this log index on. It can be one more than the applied index. */
raft_index store_history_start(const struct store *s);
/* The number of the first event at or after a log index. Events are numbered without gaps. Numbers
 * and strings of events are valid until the store applies another entry or is closed. */
uint64_t store_history_find(const struct store *s, raft_index index);
bool store_history_get(const struct store *s, uint64_t number, struct history_event *e);

/* From now on, also keep values of more than STORE_INLINE_BYTES, up to FS_WRITE_BYTES_MAX. This
 * slows down large writes, so it begins only with this call or the first operation FS_OP_ETCD_*. */
void store_history_keep_large_values(struct store *s);

/* Forget the events up to a log index. */
void store_history_forget(struct store *s, raft_index upto);

#endif
