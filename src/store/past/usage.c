/* Estimates which directories use the space of the history.
 *
 * The journal records have the size of each before-image (saved old value), and are cheap to walk. Finding the
 * directory of an image is expensive. So the history is divided into SAMPLES parts of equal size. Only one image of
 * each part is looked up, and its directory is charged for the whole part. In a small history, every image is looked
 * up. */
#include "pages.h"

#include <errno.h>
#include <sys/stat.h>
#include "past_rights.h"
#include "past_tree.h"

#define SAMPLES 4096u

struct usage {
	struct store *s;
	uint64_t work_end;
	/* The size of the old values that were passed since the last sample, and are not charged to a directory yet. */
	uint64_t bytes;
	struct past_cursor next;
	struct past_tree tree;
};

/* Set u->tree.dir_path to the directory that contained the inode at the history point `point`, or to the inode itself
 * if it is a directory. Returns false if there is no such path, or the caller may not read it. */
static bool find_dir_at(struct usage *u, uint64_t point, uint64_t ino)
{
	struct past_inode file;

	store_past_close(&u->tree);
	return store_past_open(u->s, point, &u->tree) == 0 &&
	       store_past_inode(&u->tree, ino, &file) == 0 &&
	       store_past_dir_path(&u->tree, S_ISDIR(file.n.attr.mode) ? ino : file.n.parent) ==
	               0 &&
	       store_past_level(&u->tree, &file) >= ACCESS_READ &&
	       access_level_of_path(u->s->view, u->tree.dir_path.text) >= ACCESS_READ;
}

/* Add to the result that the directory of the inode `ino` uses u->bytes of the history. If the inode has no path at the
 * current history point, try the previous point, because a recursive delete frees its files only later, when they no
 * longer have a path. */
static void put_sample(struct usage *u, uint64_t ino)
{
	const struct record_point *before = store_point_at(u->s, u->next.point - 1);

	if (find_dir_at(u, u->next.point, ino) ||
	    (before != NULL && find_dir_at(u, before->stamp.index, ino)))
		fs_quota_put(&u->s->out,
		             &(struct fs_quota){.bytes = u->bytes, .path = u->tree.dir_path.text});
	u->bytes = 0;
}

/* Add up the sizes of the old values at the history point u->next.point, beginning at the cursor u->next. Returns false
 * if it has stopped because the page of results is full. */
static bool sum_point(struct usage *u)
{
	struct store *s = u->s;
	bool is_full = false;
	struct store_walk w;

	store_journal_open(s, &w, u->next);
	while (!is_full && store_walk_next(s, &w) == 1) {
		struct record_journal j;
		struct past_subject of;

		u->next.first = w.key.second;
		u->next.second = w.key.third + 1;
		if (record_get_journal(w.value, &j) != NULL || !store_journal_subject(&w.key, &of))
			continue;
		u->bytes += j.bytes;
		/* Count this step against the page's limit of work, because store_past_work() does not count each step
		 * of a walk. */
		u->work_end--;
		is_full = store_past_work(s) >= u->work_end || s->out.len >= PAST_PAGE_BYTES_MAX;
		if (is_full || u->bytes >= s->past.bytes / SAMPLES)
			put_sample(u, of.first);
	}
	store_walk_close(&w);
	return !is_full;
}

static bool sum_points(struct usage *u)
{
	struct store *s = u->s;

	for (size_t i = u->next.point == 0 ? s->points->n
	                                   : store_points_before(s, u->next.point + 1);
	     i-- > 0;) {
		const struct record_point *p = &s->points->at[i];

		if (p->stamp.index != u->next.point)
			u->next = (struct past_cursor){.point = p->stamp.index};
		if (p->bytes > 0 && !sum_point(u))
			return false;
	}
	return true;
}

int store_past_usage(struct store *s, const struct fs_op *op)
{
	struct usage u = {s, store_past_work(s) + s->limits.read_budget, .next = op->past.cursor};
	bool has_ended;

	if (op->past.cursor.point > PAST_CURSOR_MAX || op->past.cursor.first > PAST_CURSOR_MAX)
		return -EINVAL;
	(void)buf_reserve(&s->out, PAST_CURSOR_BYTES);
	s->out.len = PAST_CURSOR_BYTES;
	has_ended = sum_points(&u);
	past_cursor_put(s->out.data, &u.next);
	store_past_close(&u.tree);
	return s->fail.code != 0 ? STORE_FAILED : has_ended;
}
