/* Builds a sorted index (a trie) of the names in a large directory, and keeps it consistent with the directory entries
 * (D records).
 *
 * Each sorted directory has a record with its *progress*, a position (cookie) in the directory: the trie contains
 * exactly the names at lower positions. So a change of a name can tell whether it must update the trie, and any node
 * can continue the sorting. s->sorted only saves reads of these records. So it may differ between nodes, and need not
 * be restored when a trial run is undone. */
#include "sorted.h"

#include <sys/stat.h>

/* The progress of a directory is normally the position at which sorting continues. This special value means that all
 * names of the directory are sorted. */
#define ALL_SORTED UINT64_MAX
/* Long names take longer to index. So toward the limit for one step, a name counts as 1, plus 1 for every
 * BYTES_PER_STEP bytes of its length. */
#define BYTES_PER_STEP 256u

/* ---- how far each directory is sorted ---- */

static uint64_t filter_bit(uint64_t dir)
{
	return 1ull << dir % 64;
}

/* Returns the position (cookie) in `dir` up to which its names are in the sorted index, or 0 if sorting has not
 * begun. */
static uint64_t load_progress(struct store *s, uint64_t dir)
{
	uint64_t progress = 0;

	if ((s->sorted.filter & filter_bit(dir)) != 0) {
		const struct record_key k = record_key(RECORD_SORTED, 0, dir);

		(void)store_state_get_numbers(s, &k, &progress, sizeof(progress));
	}
	return progress;
}

static void note_progress(struct store *s, uint64_t dir, uint64_t progress)
{
	s->sorted.filter |= filter_bit(dir);
	s->sorted.has_work |= progress != ALL_SORTED;
}

static const char *read_progress(struct store *s, const struct store_walk *w, void *unfinished_dir)
{
	uint64_t progress = 0;
	const char *bad = record_get_numbers(w->value, &progress, sizeof(progress));

	note_progress(s, w->key.second, progress);
	if (progress != ALL_SORTED)
		*(uint64_t *)unfinished_dir = w->key.second;
	return bad;
}

/* Rebuild the summary in s->sorted from the stored progress of all sorted directories. Returns a directory that is only
 * partly sorted, or 0 if there is none. */
static uint64_t find_unfinished(struct store *s)
{
	const struct record_key prefix = record_prefix_of(RECORD_SORTED, 0);
	uint64_t dir = 0;

	s->sorted.has_work = false;
	(void)store_each_record(s, &prefix, read_progress, &dir);
	return dir;
}

int store_sorted_load(struct store *s)
{
	(void)find_unfinished(s);
	return store_status(s);
}

bool store_sorted_has_begun(struct store *s, uint64_t dir)
{
	return load_progress(s, dir) != 0;
}

bool store_sorted_is_ready(struct store *s, uint64_t dir)
{
	return load_progress(s, dir) == ALL_SORTED;
}

void store_sorted_forget(struct store *s, uint64_t dir)
{
	const struct record_key k = record_key(RECORD_SORTED, 0, dir);

	if (load_progress(s, dir) != 0)
		store_state_del(s, &k);
}

/* ---- adding names to the index, and removing them ---- */

/* Convert a stored directory entry to an entry of the sorted index (the trie). e->name points into `text`. Returns
 * false if the record is only the placeholder of a removed name. */
static bool make_entry(struct store *s, struct engine_bytes value, struct buf *text,
                       struct record_dentry *e)
{
	const char *bad = record_get_dentry(value, e);

	if (bad != NULL)
		store_fail(s, RFS_ECORRUPT, "an entry of a sorted directory is damaged: %s", bad);
	if (bad != NULL || e->ino == 0)
		return false;
	buf_clear(text);
	if (e->in_table)
		record_put_table_key(text, e);
	else
		buf_put(text, e->name.p, e->name.len);
	if (S_ISDIR((uint32_t)e->type << 12))
		buf_put_u8(text, '/');
	e->name = fs_str_of_buf(text);
	return true;
}

void store_sorted_update(struct store *s, uint64_t dir, uint64_t cookie, struct engine_bytes value)
{
	struct engine_bytes old;
	SCOPED(buf_free) struct buf text = {0};
	struct record_dentry e;
	struct record_key k;

	if (cookie >= load_progress(s, dir))
		return;
	k = record_key(RECORD_DENTRY, dir, cookie);
	if (store_state_get(s, &k, &old) == 1 && make_entry(s, old, &text, &e))
		store_trie_remove(s, dir, e.name);
	if (value.len > 0 && make_entry(s, value, &text, &e))
		store_trie_add(s, dir, &e);
}

/* Do one step of sorting: add a limited number of names to the directory's trie, beginning at the position `progress`.
 * Returns the position at which to continue, or ALL_SORTED. */
static uint64_t sort_names(struct store *s, uint64_t dir, uint64_t progress)
{
	SCOPED(buf_free) struct buf text = {0};
	struct record_dentry e;
	struct store_walk w;
	int rc;

	store_walk_range(s, &w, RECORD_DENTRY, dir, progress);
	for (size_t done = 0; (rc = store_walk_next(s, &w)) > 0 && done < s->limits.sort_steps;
	     done += 1 + text.len / BYTES_PER_STEP)
		if (make_entry(s, w.value, &text, &e))
			store_trie_add(s, dir, &e);
	store_walk_close(&w);
	return rc > 0 ? w.key.second : ALL_SORTED;
}

void store_sorted_request(struct store *s, uint64_t dir)
{
	const struct record_key k = record_key(RECORD_SORTED, 0, dir);
	uint64_t progress = load_progress(s, dir);

	if (!store_has(s, FEATURE_SORTED) || progress == ALL_SORTED)
		return;
	progress = sort_names(s, dir, progress);
	store_state_put_numbers(s, &k, &progress, sizeof(progress));
	note_progress(s, dir, progress);
}

void store_sorted_continue(struct store *s)
{
	const uint64_t dir = s->sorted.has_work ? find_unfinished(s) : 0;

	if (dir != 0)
		store_sorted_request(s, dir);
}

bool store_has_to_sort(const struct store *s)
{
	return s->sorted.has_work;
}

/* ---- checks ---- */

const char *store_sorted_check_name(struct store *s, const struct store_walk *w, uint64_t *balance)
{
	SCOPED(buf_free) struct buf text = {0};
	struct record_dentry e;
	bool is_missing = false;

	if (w->key.second < load_progress(s, w->key.first) && make_entry(s, w->value, &text, &e)) {
		is_missing = !store_trie_has(s, w->key.first, &e);
		++*balance;
	}
	return is_missing ? "this name is missing from the directory's sorted index" : NULL;
}

const char *store_sorted_check_record(struct store *s, const struct store_walk *w,
                                      uint64_t *balance)
{
	bool is_entry = false;
	const char *bad = w->key.first != 0 ? store_trie_check_record(s, w, &is_entry) : NULL;

	*balance -= is_entry;
	return bad;
}
