/* Delete file chunks that no file uses any more: those of removed files, and those beyond the new
 * end of a truncated file.
 *
 * To delete a record, the store must subtract its hash from the digest. A small record (W) has the
 * hash of each chunk, so that the chunk need not be read from the disk. But a large file has many
 * chunks, and all other clients would wait while one command deletes them. So that command
 * only adds the file's content to a queue (F records). Every later command deletes a few chunks of
 * the queue, and the TRIM commands of the leader delete more. No command deletes more than
 * STORE_FREED_MAX chunks.
 *
 * All nodes must delete the same chunks at the same log entry. So the order of the queue follows
 * from its records alone: the content with the lowest number is first.
 *
 * Known fault: The block count of a large file lags behind its truncation, until the nodes have freed the space. The
 * history can show a wrong count too. Use `du --apparent-size`. */
#include "content.h"

#include "../records/notes.h"

static void note_chunk(struct store *s, struct store_content content, uint64_t chunk)
{
	store_note_chunk(s, content.number, chunk, content.zone, content.ended_at);
}

uint64_t store_content_add_chunk(struct store *s, struct store_content content, uint64_t chunk,
                                 struct engine_bytes bytes)
{
	struct record_key k = record_key(RECORD_CHUNK, content.number, chunk);
	const struct record_weight r = {store_state_add(s, &k, bytes.p, bytes.len),
	                                (bytes.len + 511) / 512};

	note_chunk(s, content, chunk);
	k = record_key(RECORD_WEIGHT, content.number, chunk);
	store_state_add_numbers(s, &k, &r, sizeof(r));
	return r.blocks;
}

uint64_t store_content_delete_chunk(struct store *s, struct store_content content, uint64_t chunk)
{
	struct record_key k = record_key(RECORD_WEIGHT, content.number, chunk);
	struct record_weight r;

	if (store_state_get_numbers(s, &k, &r, sizeof(r)) != 1)
		return 0;
	store_state_del(s, &k);
	k = record_key(RECORD_CHUNK, content.number, chunk);
	store_state_del_unread(s, &k, r.weight);
	note_chunk(s, content, chunk);
	return r.blocks;
}

void store_content_drop(struct store *s, struct store_content content, uint64_t from, uint64_t end,
                        uint64_t most, struct store_dropped *gone)
{
	struct store_walk w;

	*gone = (struct store_dropped){.next = from};
	store_walk_range(s, &w, RECORD_WEIGHT, content.number, from);
	while (gone->chunks < most && store_walk_next(s, &w) > 0 && w.key.second < end) {
		gone->chunks++;
		gone->blocks += store_content_delete_chunk(s, content, w.key.second);
		gone->next = w.key.second + 1;
	}
	store_walk_close(&w);
	s->contents->freed += gone->chunks;
}

/* ---- the queue ---- */

int store_content_find_queued(struct store *s, uint64_t content, struct record_freeing *f)
{
	struct record_key k = record_key(RECORD_FREEING, 0, content);
	struct engine_bytes v;
	int rc = s->contents->freeing.n > 0 ? store_state_get(s, &k, &v) : 0;
	const char *bad = rc > 0 ? record_get_freeing(v, f) : NULL;

	return bad != NULL ? store_fail_record(s, record_key_bytes(&k), bad) : rc;
}

uint64_t store_content_tail(struct store *s, uint64_t content)
{
	struct record_freeing f;

	return store_content_find_queued(s, content, &f) > 0 ? f.next : UINT64_MAX;
}

void store_content_cut(struct store *s, struct store_content content, uint64_t ino, uint64_t from)
{
	struct record_freeing f = {from, ino, content.zone,
	                           .owner = store_keeps_past(s) ? s->notes->owner : 0};
	struct record_key k = record_key(RECORD_FREEING, 0, content.number);

	if (store_has(s, FEATURE_WHOLE_SNAPSHOTS))
		f.ended_at = content.ended_at != 0 ? content.ended_at : s->pos.index;
	if (store_content_tail(s, content.number) == UINT64_MAX)
		store_queue_add(&s->contents->freeing, content.number);
	buf_clear(&s->rec);
	record_put_freeing(&s->rec, &f);
	store_state_put(s, &k, s->rec.data, s->rec.len);
}

void store_content_dequeue(struct store *s, uint64_t content)
{
	const struct record_key k = record_key(RECORD_FREEING, 0, content);

	s->contents->freeing.n--;
	store_state_del(s, &k);
}

uint64_t store_content_allowance(const struct store *s)
{
	const uint64_t freed = s->contents->freed;

	return freed < s->limits.freed_max ? s->limits.freed_max - freed : 0;
}

bool store_content_goes_at_once(const struct store *s, uint64_t chunks)
{
	return chunks <= s->limits.freed_at_once &&
	       s->contents->freed + chunks <= s->limits.freed_max;
}

void store_content_free(struct store *s, struct store_content content, uint64_t chunks)
{
	struct record_freeing f;
	struct store_dropped gone;
	int queued = store_content_find_queued(s, content.number, &f);

	if (queued > 0 && f.ino == 0)
		store_fail(s, RFS_ECORRUPT, "cannot free file content %llu: it was freed before",
		           (unsigned long long)content.number);
	else if (queued == 0 && store_content_goes_at_once(s, chunks))
		store_content_drop(s, content, 0, UINT64_MAX, UINT64_MAX, &gone);
	else
		store_content_cut(s, content, 0, 0);
}

uint64_t store_content_number(struct store *s, uint64_t ino)
{
	return store_content_tail(s, ino) != UINT64_MAX ? s->m.next_ino++ : ino;
}
