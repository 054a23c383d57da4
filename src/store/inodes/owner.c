/* Files that vanish when their session ends, or when they were not written for their time to
 * live. U records list the files of each session. T records list files by the time of their end. */
#include "owner.h"

#include <errno.h>
#include "../../base/units.h"
#include "../records/notes.h"
#include "../records/steady.h"

/* While a file has a time to live, the leader adds a command to an idle log after STORED_LAG_NS.
 * If no file expires within SOON_NS, it waits for IDLE_NS instead. */
#define SOON_NS (60 * NS_PER_S)
#define IDLE_NS (10 * NS_PER_S)
/* The first commands of a new leader get the stored time. If that were old, so would be their points. */
#define PAST_LAG_NS (3600 * NS_PER_S)

/* Move the record of the inode `ino` from one list to another; 0: no list. */
static void move_record(struct store *s, enum record_kind kind, uint64_t ino, uint64_t from,
                        uint64_t to)
{
	const struct record_key old = record_key(kind, from, ino), new = record_key(kind, to, ino);

	if (from != 0)
		store_state_del_unread(
		        s, &old, store_weight(record_key_bytes(&old), (struct engine_bytes){0}));
	if (to != 0)
		(void)store_state_add(s, &new, NULL, 0);
}

/* ---- owners ---- */

uint64_t store_owned_count(struct store *s, uint64_t session)
{
	const struct record_key k = record_key(RECORD_OWNED, session, 0);
	uint64_t count = 0;

	(void)store_state_get_numbers(s, &k, &count, sizeof(count));
	return count;
}

static void add_to_count(struct store *s, uint64_t session, int change)
{
	const struct record_key k = record_key(RECORD_OWNED, session, 0);
	uint64_t count = store_owned_count(s, session) + (uint64_t)change;

	if (count > 0)
		store_state_put_numbers(s, &k, &count, sizeof(count));
	else
		store_state_del(s, &k);
}

int store_owner_check(struct store *s, const struct store_inode *n, uint64_t session)
{
	if (session == 0 || (n != NULL && n->attr.owner == session))
		return 0;
	if (n != NULL && n->attr.nlink > FS_VANISHING_NAMES_MAX)
		return -EMLINK;
	return store_owned_count(s, session) < FS_OWNED_MAX ? 0 : -EMFILE;
}

void store_owner_set(struct store *s, struct store_inode *n, uint64_t session)
{
	if (n->attr.owner == session)
		return;
	if (n->attr.owner != 0 && n->attr.owner != s->owners->uncounted)
		add_to_count(s, n->attr.owner, -1);
	if (session != 0)
		add_to_count(s, session, 1);
	move_record(s, RECORD_OWNED, n->attr.ino, n->attr.owner, session);
	n->attr.owner = session;
}

/* ---- times to live ---- */

void store_ttl_set(struct store *s, struct store_inode *n, uint64_t ttl_s)
{
	uint64_t expires_ns = ttl_s != 0 ? store_timer_ns(s) + ttl_s * NS_PER_S : 0;

	if (expires_ns != n->expires_ns)
		move_record(s, RECORD_TTL, n->attr.ino, n->expires_ns, expires_ns);
	if (expires_ns != 0 && expires_ns < s->owners->expires_ns_min)
		s->owners->expires_ns_min = expires_ns;
	n->attr.ttl_s = ttl_s;
	n->expires_ns = expires_ns;
}

size_t store_get_expired(struct store *s, uint64_t time_ns, uint64_t *inos, size_t most)
{
	const struct record_key prefix = record_prefix(RECORD_TTL),
	                        from = record_key(RECORD_TTL, s->owners->expires_ns_min, 0);
	struct store_walk w;
	size_t n = 0;
	int rc;

	if (time_ns < s->owners->expires_ns_min)
		return 0;
	store_walk_open(s, &w, &prefix, &from);
	rc = store_walk_next(s, &w);
	s->owners->expires_ns_min = rc > 0 ? w.key.first : UINT64_MAX;
	for (; rc > 0 && n < most && w.key.first <= time_ns; rc = store_walk_next(s, &w))
		inos[n++] = w.key.second;
	store_walk_close(&w);
	return n;
}

bool store_steady_is_behind(struct store *s, uint64_t steady_ns)
{
	uint64_t lag_ns = steady_ns > s->steady->stored_ns ? steady_ns - s->steady->stored_ns : 0,
	         ino;

	if (!store_has(s, FEATURE_STEADY_CLOCK) || lag_ns < STORED_LAG_NS)
		return false;
	if (store_keeps_past(s) && lag_ns > PAST_LAG_NS)
		return true;
	return store_get_expired(s, lag_ns < IDLE_NS ? steady_ns + SOON_NS : UINT64_MAX - 1, &ino,
	                         1) > 0;
}
