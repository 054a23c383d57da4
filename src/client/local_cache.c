/* Keeps the cache of read=local at the newest state that the client has seen. */
#include "local_cache.h"

#include "cache.h"

/* Not the loop's time: the process may have been stopped since the loop has read the clock. */
static uint64_t exact_ms(const struct local_cache *lc)
{
	return client_exact_us(lc->core) / 1000;
}

/* ---- answering ---- */

/* A poll is overdue after the polls have ended, or after the process was stopped. */
static bool is_usable(const struct local_cache *lc, uint64_t now_ms)
{
	const bool is_overdue = !lc->is_polling && now_ms - lc->polled_ms > 2 * LOCAL_CACHE_POLL_MS;

	return now_ms < lc->fresh_until_ms && !is_overdue && lc->index >= lc->nearest->index_seen &&
	       lc->index >= lc->reported_index;
}

bool local_cache_answer(struct local_cache *lc, const struct fs_op *op, struct fs_result *res)
{
	bool hit;

	if (lc->cache == NULL || !object_read_is_cacheable(op))
		return false;
	lc->used_ms = exact_ms(lc);
	hit = is_usable(lc, lc->used_ms) && cache_answer(lc->cache, op, res);
	lc->hits += hit;
	lc->misses += !hit;
	if (!hit)
		client_schedule(lc->core); /* the polls may have ended */
	return hit;
}

struct lease_counts local_cache_get_counts(const struct local_cache *lc)
{
	return (struct lease_counts){.objects = cache_objects(lc->cache),
	                             .bytes = cache_bytes(lc->cache),
	                             .hits = lc->hits,
	                             .misses = lc->misses};
}

/* ---- replies ---- */

static void drop_object(struct local_cache *lc, uint64_t object)
{
	cache_drop(lc->cache, object);
	if (lc->on_drop != NULL)
		lc->on_drop(lc->on_drop_ctx, object, false);
}

static void advance(struct local_cache *lc, const struct wire_reply *reply)
{
	struct reader objects = reader_of(reply->changed.objects, reply->changed.objects_len);
	const uint64_t index = reply->result.index;

	if (reply->changed.after == 0 || reply->changed.after > lc->index)
		drop_object(lc, OBJECT_ALL);
	while (reader_left(&objects) >= sizeof(uint64_t))
		drop_object(lc, reader_u64(&objects));
	lc->index = index;
	if (lc->nearest->index_seen < index)
		lc->nearest->index_seen = index;
}

void local_cache_take_reply(struct local_cache *lc, const struct client_req *r,
                            const struct wire_reply *reply)
{
	struct reader inodes = reader_of(reply->grant.inodes, reply->grant.inodes_len);
	struct object_inode n;

	if (lc->cache == NULL)
		return;
	if (reply->result.index > lc->index)
		advance(lc, reply);
	/* Another node's reply may have overtaken this one, with a change of the same object. */
	if (r == NULL || !r->may_cache || !reply->grant.result ||
	    reply->result.index != lc->index || !object_read_is_cacheable(r->op))
		return;
	if (cache_objects(lc->cache) == 0)
		client_schedule(lc->core); /* begin to poll */
	while (object_inode_next(&inodes, &n))
		cache_add_inode(lc->cache, &n);
	cache_add_result(lc->cache, r->op, &reply->result);
}

void local_cache_clear(struct local_cache *lc)
{
	lc->index = lc->reported_index = lc->fresh_until_ms = 0;
	if (lc->cache != NULL)
		drop_object(lc, OBJECT_ALL);
}

void local_cache_note_events(struct local_cache *lc, const struct wire_events *ev)
{
	if (ev->n > 0 && ev->events[ev->n - 1].index > lc->reported_index)
		lc->reported_index = ev->events[ev->n - 1].index;
}

/* ---- polls ---- */

void local_cache_poll_ended(struct local_cache *lc, int err)
{
	lc->is_polling = false;
	if (err == 0)
		lc->fresh_until_ms = lc->polled_ms + LOCAL_CACHE_FRESH_MS;
}

static uint64_t poll_at_ms(const struct local_cache *lc, uint64_t now_ms)
{
	if (lc->cache == NULL || lc->is_polling || lc->core->closing != CLOSE_NOT ||
	    cache_objects(lc->cache) == 0 || now_ms - lc->used_ms >= LOCAL_CACHE_IDLE_MS)
		return CLIENT_NEVER;
	return lc->polled_ms != 0 ? lc->polled_ms + LOCAL_CACHE_POLL_MS : 0;
}

/* Every certificate may read the attributes of the cluster's root. */
void local_cache_work(struct local_cache *lc)
{
	static const struct fs_op poll = {.kind = FS_OP_GETATTR, .ino = FS_ROOT_INO};
	const uint64_t now_ms = lc->cache != NULL ? exact_ms(lc) : 0;

	if (poll_at_ms(lc, now_ms) > now_ms)
		return;
	lc->is_polling = true;
	lc->polled_ms = now_ms;
	req_move(req_new(lc->requests, &poll, REQ_POLLS_CHANGES), REQ_OUTBOX);
}

uint64_t local_cache_due(const struct local_cache *lc)
{
	const uint64_t now_ms = lc->cache != NULL ? exact_ms(lc) : 0,
	               at_ms = poll_at_ms(lc, now_ms);

	if (at_ms == CLIENT_NEVER)
		return CLIENT_NEVER;
	return client_now(lc->core) + (at_ms > now_ms ? at_ms - now_ms : 0);
}
