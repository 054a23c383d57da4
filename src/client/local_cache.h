/* The cache of a client with client_opts.read_local (docs/internals/local-cache.md).
 *
 * The cache always shows one state: that of the newest log index in any reply. Each reply lists the
 * objects that have changed since the previous one, and the client drops them first. While the cache is
 * in use, the client also *polls* the nearest node for such a list. No node waits for the client. */
#ifndef RFS_CLIENT_LOCAL_CACHE_H
#define RFS_CLIENT_LOCAL_CACHE_H

#include "nearest.h"

#define LOCAL_CACHE_POLL_MS  100u
#define LOCAL_CACHE_FRESH_MS 700u   /* the cache answers for so long after a poll was sent */
#define LOCAL_CACHE_IDLE_MS  10000u /* the polls end so long after the last read */

/* All times are those of client_exact_us(). */
struct local_cache {
	struct client_core *core;
	struct requests *requests;
	struct nearest *nearest;
	struct cache *cache;     /* NULL: the client has no such cache */
	uint64_t index;          /* the log index whose state the cache shows */
	uint64_t reported_index; /* a watch has reported a change with this index */
	uint64_t fresh_until_ms, polled_ms, used_ms;
	bool is_polling; /* a poll has no answer yet */
	client_drop_cb on_drop;
	void *on_drop_ctx;
	uint64_t hits, misses;
};

/* client_answer_cached() */
bool local_cache_answer(struct local_cache *lc, const struct fs_op *op, struct fs_result *res);
/* Call this for every reply. `r`: its request; NULL: the request has already ended. */
void local_cache_take_reply(struct local_cache *lc, const struct client_req *r,
                            const struct wire_reply *reply);
void local_cache_poll_ended(struct local_cache *lc, int err);
/* A program that learns of a change must not get an older answer from the cache. */
void local_cache_note_events(struct local_cache *lc, const struct wire_events *ev);
void local_cache_clear(struct local_cache *lc);
struct lease_counts local_cache_get_counts(const struct local_cache *lc);

void local_cache_work(struct local_cache *lc);
uint64_t local_cache_due(const struct local_cache *lc);

#endif
