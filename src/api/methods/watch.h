/* One watch: a range of keys, and a position in the store's history (store/watch_backlog.h). A watch has
 * no queue of its own, so a slow client costs no memory. Each event is checked against the rights
 * that the client has when the event is sent. */
#ifndef RFS_API_WATCH_H
#define RFS_API_WATCH_H

#include "../../base/hash.h"
#include "../../store/access.h"
#include "../../store/watch_backlog.h"
#include "../codec/body.h"
#include "../codec/emit.h"

struct watch {
	int64_t id;
	struct etcd_range range; /* points into `bounds` */
	bool no_put, no_delete, prev_kv, progress_notify, fragment, starts_negative;
	raft_index start;     /* the start_revision of the request; 0: none */
	raft_index index;     /* events before this log index are already sent, or not wanted */
	raft_index compacted; /* not 0: the watch starts before this compacted revision */
	struct watch *prev, *next; /* for its stream */
	UT_hash_handle hh;
	char bounds[];
};

/* Parse a create_request. The caller frees the result with free(), also if the body's error is set. */
struct watch *watch_parse(struct body_message m, enum etcd_dialect dialect);
/* Without start_revision, the watch begins after the present revision. */
void watch_begin(struct watch *w, struct store *s, struct fs_caller caller);
size_t watch_bytes(const struct watch *w); /* its memory */
/* Whether the client may have this watch. Like a RANGE, a watch must begin at a readable key.
 *
 * A running watch ends if the client loses access to that key. If the client gains or loses access to another directory
 * in the range, the watch continues, and does not report those keys as created or deleted.
 *
 * A watch or a serializable read still works until its node has learned of the revocation. An answer that is being sent
 * is completed, unless the certificate itself is revoked. */
bool watch_is_permitted(const struct watch *w, const struct access_view *view);

/* The history as one client may see it. Valid as long as the result of store_view_of(). */
struct watch_source {
	const struct store *store;
	const struct access_view *view;
};
struct watch_source watch_source_for(struct store *s, struct fs_caller caller);

/* The content of the next message of a watch: all its events before the log index `end`. */
struct watch_batch {
	raft_index end;
	size_t bytes; /* about the size of the events as JSON; 0: there are none */
	bool is_lost; /* the history lacks events or values before `end` */
};

/* Choose the next batch. It is small, unless a single revision has many or large events. */
struct watch_batch watch_next_batch(const struct watch *w, struct watch_source from);
/* Write the field "events": those of the watch from the number *next in the history up to the log
 * index `end`. The history must have them all. Returns true if the watch allows fragments and the
 * message is full; *next is then the beginning of the next fragment. */
bool watch_emit_events(const struct watch *w, struct watch_source from, uint64_t *next,
                       raft_index end, struct emitter *out);
/* If the history starts after w->index, advance the watch to that start, unless it would miss an event.
 * Returns true if the caller must first send `put`, which is valid until the next call of the store. */
bool watch_skip_to_history(struct watch *w, struct store *s, const struct access_view *view,
                           struct history_event *put);
void watch_emit_event(const struct watch *w, const struct history_event *e, struct emitter *out);
/* Whether the history has everything that a watch of `range` needs at `index`. */
bool watch_can_start_at(struct watch_source from, const struct etcd_range *range, raft_index index);

/* The paths that the latest log entries have changed, sorted. With them, a watch that is not
 * affected can skip all these entries after one binary search. */
#define WATCH_CHANGES_MAX 1024u
struct watch_changes {
	raft_index begin, end; /* equal: no entries can be skipped */
	struct fs_str paths[WATCH_CHANGES_MAX];
	size_t n_paths;
};

/* Collect the changes from `begin` on. They are valid until the store applies another entry. */
void watch_collect_changes(struct watch_changes *changes, const struct store *s, raft_index begin);
void watch_skip_if_unaffected(struct watch *w, const struct watch_changes *changes);

#endif
