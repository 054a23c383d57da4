/* The operations with which `raftctl destroy` erases all old values of a file: PAST_TRACE, PAST_DRAIN, PAST_DESTROY and
 * SCRUB (docs/internals/past.md, "Destroying"). */
#include "../common/op_fn.h"

#include <errno.h>
#include "../../inodes/content.h"
#include "../../inodes/inode.h"
#include "../../lifetime/pending_unlinks.h"
#include "../../lifetime/linger.h"
#include "../../lifetime/old_chunks.h"
#include "../../lifetime/orphan.h"
#include "../../lifetime/tree.h"
#include "../../names/report.h"
#include "../../past/pages.h"
#include "../../past/points.h"
#include "../../sessions/session.h"

/* Put the page of results in s->out into `res`. `rc` is 1 if this is the last page, 0 if the client must ask for more,
 * or an error. */
static int return_progress(struct store *s, int rc, struct fs_result *res)
{
	if (rc < 0)
		return rc;
	res->value = (uint64_t)rc;
	res->data = s->out.data;
	res->data_len = (uint32_t)s->out.len;
	return store_status(s);
}

int store_op_past_scan(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	return return_progress(s, store_past_scan(s, op), res);
}

/* ---- PAST_DRAIN: frees removed files now, so that their data can be erased ---- */

static bool is_listed(const struct fs_op *op, uint64_t ino)
{
	struct reader r = reader_of(op->destroy.numbers, op->destroy.numbers_len);

	while (reader_left(&r) > 0)
		if (reader_u64(&r) == ino)
			return true;
	return false;
}

/* Release the unlinked files in op->destroy.numbers on behalf of the sessions that still hold them open, so that the
 * files can be freed. Returns how many other unlinked files are still held open. */
static uint64_t take_orphans(struct store *s, const struct fs_op *op)
{
	const struct record_key prefix = record_prefix(RECORD_ORPHAN);
	struct store_walk w;
	uint64_t others = 0;

	store_walk_open(s, &w, &prefix, NULL);
	while (store_walk_next(s, &w) == 1) {
		if (is_listed(op, w.key.second))
			store_orphan_free(s, w.key.first, w.key.second);
		else
			others++;
	}
	store_walk_close(&w);
	return others;
}

/* Continue the large removals that earlier log entries left unfinished. Returns true if all are finished. This must
 * happen before files are freed, because until then the link counts of these files still include the removed names. */
static bool finish_removals(struct store *s)
{
	store_tree_free_some(s, s->limits.tree_freed_max);
	store_pending_unlinks_finish_some(s);
	return s->trees->aside.n == 0 && s->pending_unlinks->parts == NULL;
}

/* Free the removed files in op->destroy.numbers, and delete the chunks that are queued for deletion. Returns false if
 * work is left, because one log entry may delete only a limited number of chunks. */
static bool free_listed(struct store *s, const struct fs_op *op)
{
	struct reader r = reader_of(op->destroy.numbers, op->destroy.numbers_len);
	const uint64_t freed_end = s->contents->freed + STORE_FREED_TRIMMED;

	while (reader_left(&r) > 0 && s->contents->freed < freed_end && s->fail.code == 0)
		store_linger_free(s, reader_u64(&r));
	if (s->contents->freed < freed_end)
		store_content_free_some(s, freed_end - s->contents->freed);
	return reader_left(&r) == 0 && s->contents->freeing.n == 0;
}

int store_op_past_drain(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	uint64_t orphans;
	bool has_ended;

	if (!store_numbers_are_valid(op))
		return -EINVAL;
	has_ended = finish_removals(s);
	orphans = take_orphans(s, op);
	has_ended = free_listed(s, op) && has_ended;
	buf_clear(&s->out);
	buf_put_u64(&s->out, store_linger_count(s, op->destroy.upto));
	buf_put_u64(&s->out, orphans);
	return return_progress(s, has_ended, res);
}

/* ---- SCRUB: makes all nodes erase overwritten values from their disks ---- */

static void order_scrub(struct store *s)
{
	struct store_inode root;

	s->settings.scrub_index = s->pos.index;
	store_settings_save(s);
	if (store_inode_read(s, FS_ROOT_INO, STORE_FAILED, &root) == 0)
		store_emit(s, &root,
		           (struct store_change){.kind = STORE_CHANGE_SCRUB, .is_silent = true});
}

/* A destroyed key may leave no trace in the history. This record tells a repeated command from a mistyped one. */
static int remember_key(struct store *s, const struct fs_op *op)
{
	uint64_t hash = op->destroy.key_hash, known = 0;
	const struct record_key k =
	        record_key(RECORD_SETTINGS, SETTING_DESTROYED, hash & UINT16_MAX);

	if (hash == 0 || store_state_get_numbers(s, &k, &known, sizeof(known)) < 0 || known == hash)
		return store_status(s);
	if ((op->flags & FS_F_MUST_EXIST) != 0)
		return -ENOENT;
	store_state_put_numbers(s, &k, &hash, sizeof(hash));
	return 0;
}

int store_op_scrub(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct past_cursor next = {.first = op->destroy.cursor.first,
	                           .second = op->destroy.cursor.second};
	int rc = remember_key(s, op);

	if (rc != 0)
		return rc;
	rc = store_replies_scrub(s, &next, s->limits.past_steps);
	if (rc == 1)
		order_scrub(s);
	buf_clear(&s->out);
	past_cursor_put(buf_reserve(&s->out, PAST_CURSOR_BYTES), &next);
	s->out.len = PAST_CURSOR_BYTES;
	return return_progress(s, rc, res);
}
