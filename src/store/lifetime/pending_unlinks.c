/* Pending unlinks: files that have lost their only name, but whose inode records are not changed yet.
 *
 * A log entry that removes thousands of keys must remove all their names, so that nobody sees only some of the keys.
 * Each inode must also be updated, and queued to be freed (linger.h). But doing that in the same entry would double the
 * time for which the other clients wait. So the entry only lists the inode numbers in P records, and later TRIM entries
 * do the rest.
 *
 * No operation has to know about pending unlinks. A read gets a corrected copy of the inode, which has no name. If a
 * change loads the inode, the unlink is finished first. Until the unlink is finished, the file counts for quotas, like
 * the files in a large removed tree (tree.c). */
#include "pending_unlinks.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <utlist.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../inodes/inode.h"
#include "../inodes/zones.h"
#include "../records/notes.h"
#include "linger.h"

/* A batch of removed files whose inodes must still be updated, sorted by inode number. It is a copy of one P record. */
struct store_unlink_part {
	/* The log entry that removed the files, and the number of the batch within that entry. */
	uint64_t index, part;
	struct store_unlink_part *prev, *next;
	size_t n;
	uint64_t inos[];
};

static struct store_unlink_part *add_part(struct store *s, uint64_t index, uint64_t part, size_t n)
{
	struct store_unlink_part *d = mem_zalloc(sizeof(*d) + n * sizeof(d->inos[0]));

	d->index = index;
	d->part = part;
	d->n = n;
	DL_APPEND(s->pending_unlinks->parts, d);
	return d;
}

static void remove_first_part(struct store *s)
{
	struct store_unlink_part *first = s->pending_unlinks->parts;

	DL_DELETE(s->pending_unlinks->parts, first);
	free(first);
}

void store_pending_unlinks_free_all(struct store *s)
{
	while (s->pending_unlinks->parts != NULL)
		remove_first_part(s);
}

/* ---- recording pending unlinks ---- */

void store_pending_unlinks_add(struct store *s, uint64_t *inos, size_t n)
{
	/* The trial run of a transaction finds files only by their names, and is undone afterwards. So it need not
	 * record the removed files. */
	if (n == 0 || s->trial)
		return;
	qsort(inos, n, sizeof(*inos), compare_u64_items);
	for (size_t at = 0; at < n; at += RECORD_PENDING_UNLINKS_MAX) {
		const struct store_unlink_part *last =
		        s->pending_unlinks->parts != NULL ? s->pending_unlinks->parts->prev : NULL;
		const uint64_t part =
		        last != NULL && last->index == s->pos.index ? last->part + 1 : 0;
		const struct record_key k = record_key(RECORD_PENDING_UNLINKS, s->pos.index, part);
		const size_t count =
		        n - at < RECORD_PENDING_UNLINKS_MAX ? n - at : RECORD_PENDING_UNLINKS_MAX;

		memcpy(add_part(s, s->pos.index, part, count)->inos, inos + at,
		       count * sizeof(*inos));
		store_state_add_numbers(s, &k, inos + at, count * sizeof(*inos));
	}
}

/* ---- reading a file whose unlink is pending ---- */

bool store_pending_unlinks_correct(const struct store *s, struct store_inode *n)
{
	const uint64_t ino = n->attr.ino;
	const struct store_unlink_part *d;

	if (n->attr.nlink != 1 || !S_ISREG(n->attr.mode))
		return false;
	DL_FOREACH (s->pending_unlinks->parts, d) {
		if (ino < d->inos[0] || ino > d->inos[d->n - 1] ||
		    bsearch(&ino, d->inos, d->n, sizeof(ino), compare_u64_items) == NULL)
			continue;
		n->parent = n->cookie = n->attr.nlink = 0;
		return true;
	}
	return false;
}

void store_pending_unlinks_settle(struct store *s, struct store_inode *n)
{
	if (store_pending_unlinks_correct(s, n) && s->pos.index > s->m.applied.index) {
		store_inode_touch(s, n, false);
		store_zone_note_nameless(s, n);
		store_linger(s, n);
	}
}

uint64_t store_pending_unlinks_oldest(const struct store *s)
{
	return s->pending_unlinks->parts != NULL ? s->pending_unlinks->parts->index : 0;
}

void store_pending_unlinks_finish_some(struct store *s)
{
	const struct store_unlink_part *d = s->pending_unlinks->parts;
	struct store_inode n;
	struct record_key k;

	if (d == NULL)
		return;
	s->notes->unlinked_at = d->index;
	/* Skip inodes that no longer exist. An earlier change may have finished the unlink of a file, and the file may
	 * have been freed since. */
	for (size_t i = 0; i < d->n; i++)
		if (store_inode_read(s, d->inos[i], -1, &n) == 0)
			store_pending_unlinks_settle(s, &n);
	k = record_key(RECORD_PENDING_UNLINKS, d->index, d->part);
	store_state_del(s, &k);
	remove_first_part(s);
}

/* ---- loading the records when the store opens ---- */

const char *store_pending_unlinks_load(struct store *s, const struct store_walk *w, void *)
{
	const size_t n = w->value.len / sizeof(uint64_t);
	struct store_unlink_part *d;
	const char *bad;

	if (n == 0 || n > RECORD_PENDING_UNLINKS_MAX)
		return "wrong length";
	d = add_part(s, w->key.first, w->key.second, n);
	bad = record_get_numbers(w->value, d->inos, n * sizeof(d->inos[0]));
	for (size_t i = 1; bad == NULL && i < n; i++)
		if (d->inos[i - 1] >= d->inos[i])
			bad = "the removed files are not sorted";
	return bad;
}
