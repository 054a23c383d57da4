/* The latest changes of keys with their values, for etcd's API (model/etcd.h). Watches send them,
 * and reads at a past revision undo them.
 *
 * This backlog is not the users' history of files, although its functions are named store_history_*().
 * The backlog belongs to one node: it is not in the digest. Each flush saves its newest part and a
 * summary of the rest, so that a watch can continue after a restart. A snapshot for a node has the
 * same. Thread: the store's owner. */
#ifndef RFS_STORE_WATCH_BACKLOG_H
#define RFS_STORE_WATCH_BACKLOG_H

#include "../model/access_view.h"
#include "store.h"

enum history_kind {
	HISTORY_PUT = 1,
	HISTORY_DELETE = 2, /* `key` has only path, spelling and mod_revision */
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
	uint64_t zone, last_zone; /* of the file, and access_table.last_zone, at that time */
};

/* The history has all events from this log index on. It can be one more than the applied index. */
raft_index store_history_start(const struct store *s);
/* The number of the first event at or after a log index. Events are numbered without gaps. Numbers
 * and strings of events are valid until the store applies another entry or is closed. */
uint64_t store_history_find(const struct store *s, raft_index index);
bool store_history_get(const struct store *s, uint64_t number, struct history_event *e);

enum history_sight {
	HISTORY_UNRELATED, /* the key is outside the range, or its path is closed */
	HISTORY_VISIBLE,
	HISTORY_HIDDEN, /* the path is readable now, but the file was in a closed directory */
	/* A gap; or the file may be in a closed directory by now. The client must not get the event,
	 * and must learn that it is missing. */
	HISTORY_MISSING,
};
/* What an event means for a client with this view of a range. */
enum history_sight store_history_sight(const struct store *s, const struct history_event *e,
                                       const struct etcd_range *range,
                                       const struct access_view *view);

enum history_missed {
	HISTORY_MISSED_NOTHING,
	HISTORY_MISSED_PUT,    /* only one put, at the log index `from` */
	HISTORY_MISSED_UNKNOWN /* the history cannot provide the events, or cannot rule them out */
};
/* Find out what has happened in a range from the log index `from` up to the history's later start.
 * Clients resume a watch at the revision at which it was created, which is often that of their own
 * put. So such a put is rebuilt in `put`, whose strings are valid until the next call of the store. */
enum history_missed store_history_missed(struct store *s, const struct etcd_range *range,
                                         const struct access_view *view, raft_index from,
                                         struct history_event *put);

/* Call these when a file or directory gets another name, and when the table of rights changes. */
void store_history_note_move(struct store *s);
void store_history_note_new_zones(struct store *s);
/* The caller may not read or begin to watch before this revision (FS_OP_ETCD_COMPACT); 0: none. */
raft_index store_history_compacted(struct store *s, struct fs_caller caller);

struct store_history_reach {
	raft_index start;
	uint64_t date_s; /* the history has all events after this date; 0: not known yet */
	uint64_t bytes;  /* its memory */
};
struct store_history_reach store_history_reach(const struct store *s);

/* From now on, use all of store_opts.events_bytes, and also keep values of more than
 * STORE_INLINE_BYTES, up to ETCD_VALUE_BYTES_MAX. That costs memory and slows down large writes,
 * so it begins only with this call or with the first request of etcd's API about keys. */
void store_history_enlarge(struct store *s);

/* Give a new reader of `s` the events that the FS_OP_ETCD_READ `op` needs for past revisions. The
 * history evicts none of them until the reader returns them or is closed, so do that soon. */
void store_reader_borrow_history(struct store *reader, struct store *s, const struct fs_op *op);
void store_reader_return_history(struct store *reader);

/* Forget the events up to a log index. */
void store_history_forget(struct store *s, raft_index upto);

#endif
