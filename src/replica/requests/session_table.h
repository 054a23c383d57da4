/* What the leader knows about each session: when its client last sent something, and the last
 * change that the leader has proposed for it. The table is sorted by time, so that the leader finds
 * silent sessions without checking the others. */
#ifndef RFS_REPLICA_SESSION_TABLE_H
#define RFS_REPLICA_SESSION_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct session_entry;

/* All zeros: an empty table. */
struct session_table {
	struct session_entry *by_id, *oldest;
	size_t n;
	uint64_t timeout_min_ms; /* no session has a shorter timeout */
};

/* Add a session, or set the timeout of an existing one. Its timeout begins now. */
void session_table_add(struct session_table *t, uint64_t id, uint64_t timeout_ms, uint64_t now_ms);
void session_table_remove(struct session_table *t, uint64_t id);
void session_table_clear(struct session_table *t);
/* Record that the client of session `id` has sent something. Does nothing if `id` is unknown. */
void session_table_heard(struct session_table *t, uint64_t id, uint64_t now_ms);
void session_table_heard_all(struct session_table *t, uint64_t now_ms);

/* The highest sequence number that was proposed for this session; 0: none. */
void session_table_set_proposed(struct session_table *t, uint64_t id, uint64_t seq);
uint64_t session_table_proposed(const struct session_table *t, uint64_t id);

/* Whether session_table_each_silent() would report a session. */
bool session_table_has_silent(const struct session_table *t, uint64_t now_ms);
/* Call `each` for every session that had been silent for longer than its timeout at `now_ms`, which may be in the
 * past, and has been silent since. `each` should end the session, and may remove it from the table. If the session
 * does not end, `each` is called again after another timeout. */
void session_table_each_silent(struct session_table *t, uint64_t now_ms,
                               void (*each)(void *ctx, uint64_t id), void *ctx);
/* Call `each` again for the sessions that session_table_each_silent() has reported, unless their clients have sent
 * something since. */
void session_table_each_still_silent(struct session_table *t, void (*each)(void *ctx, uint64_t id),
                                     void *ctx);

/* The session whose timeout began first; 0: the table is empty. */
uint64_t session_table_oldest(const struct session_table *t);

/* Whether session_table_each_silent() has reported the session. */
bool session_table_is_ending(const struct session_table *t, uint64_t id);
/* How much longer the session may be silent. */
uint64_t session_table_left_ms(const struct session_table *t, uint64_t id, uint64_t now_ms);

#endif
