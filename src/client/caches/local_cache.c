/* Keeps the cache of a mount with the option read=local at the newest state that the client has seen. */
#include "local_cache.h"

#include "cache.h"

void local_cache_start(struct local_cache *lc)
{
	if (lc->core->opts.read_local && lc->core->opts.cache_bytes > 0)
		lc->cache = cache_new(lc->core->opts.cache_bytes);
}

void local_cache_free(struct local_cache *lc)
{
	if (lc->cache != NULL)
		cache_free(lc->cache);
}

void local_cache_clear(struct local_cache *lc)
{
	lc->index = lc->reported_index = lc->fresh_until_us = 0;
	if (lc->cache != NULL)
		cache_drop(lc->cache, OBJECT_ALL);
}

struct lease_counts local_cache_get_counts(const struct local_cache *lc)
{
	return (struct lease_counts){.objects = cache_objects(lc->cache),
	                             .bytes = cache_bytes(lc->cache),
	                             .hits = lc->hits,
	                             .misses = lc->misses};
}

/* ---- answering ---- */

static bool is_usable(const struct local_cache *lc)
{
	return client_exact_us(lc->core) < lc->fresh_until_us &&
	       lc->index >= lc->nearest->index_seen && lc->index >= lc->reported_index;
}

bool local_cache_answer(struct local_cache *lc, const struct fs_op *op, struct fs_result *res)
{
	if (lc->cache == NULL || !object_read_is_cacheable(op))
		return false;
	if (!is_usable(lc) || !cache_answer(lc->cache, op, res)) {
		lc->misses++;
		return false;
	}
	lc->hits++;
	res->index = lc->index;
	return true;
}

/* ---- requests and replies ---- */

void local_cache_prepare(const struct local_cache *lc, struct client_req *r, struct wire_request *q)
{
	if (lc->cache == NULL)
		return;
	if (r->first_sent_us == 0)
		r->first_sent_us = client_exact_us(lc->core);
	q->caches_local = true;
	q->min_index = lc->nearest->index_seen;
}

/* Drop the objects that a reply lists as changed. If access rules limit the mount, the list can say "everything". That
 * happens for a changed name in a directory that no longer exists, or of which the mount may see only some names. */
static void drop_changed(struct local_cache *lc, const struct wire_changed *changed)
{
	struct reader objects = reader_of(changed->objects, changed->objects_len);

	if (changed->after == 0 || changed->after > lc->index)
		cache_drop(lc->cache, OBJECT_ALL);
	while (reader_left(&objects) >= sizeof(uint64_t))
		cache_drop(lc->cache, reader_u64(&objects));
}

void local_cache_take_reply(struct local_cache *lc, const struct client_req *r,
                            const struct wire_reply *reply)
{
	struct reader inodes = reader_of(reply->grant.inodes, reply->grant.inodes_len);
	const uint64_t index = reply->result.index;
	struct object_inode n;
	uint64_t now_us;

	/* Ignore a reply that is older than the cache. Its data may be stale: a newer reply from another node may
	 * already have reported a change of the same inode or name. */
	if (lc->cache == NULL || index == 0 || index < lc->index)
		return;
	if (index > lc->index)
		drop_changed(lc, &reply->changed);
	lc->index = index;
	now_us = client_exact_us(lc->core);
	if (now_us - r->first_sent_us < LOCAL_CACHE_REPLY_US_MAX)
		lc->fresh_until_us = now_us + LOCAL_CACHE_FRESH_US;
	if (!r->may_cache)
		return;
	while (object_inode_next(&inodes, &n))
		cache_add_inode(lc->cache, &n);
	if (reply->grant.result && object_read_is_cacheable(r->op))
		cache_add_result(lc->cache, r->op, &reply->result);
}

void local_cache_note_events(struct local_cache *lc, const struct wire_events *ev)
{
	if (ev->n > 0)
		lc->reported_index = max_u64(lc->reported_index, ev->events[ev->n - 1].index);
}
