/* Estimates which directories use the space of the history.
 *
 * The journal records have the size of each before-image (saved old value), and are cheap to walk. Finding the
 * directory of an image is expensive. So the history is divided into SAMPLES parts of equal size. Only one image of
 * each part is looked up, and its directory is charged for the whole part. In a small history, every image is looked
 * up. */
#include "pages.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "past_rights.h"
#include "past_tree.h"

#define SAMPLES 4096u
/* The maximum number of before-images that are examined to find the directory of one sample. */
#define TRIES_MAX 16u
/* find_common_dir() chooses the root if a history point has more before-images than this. */
#define COMMON_IMAGES_MAX 256u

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

/* Call find_dir_at() for the newest history point at which `ino` still had a path. It had one at `point`. */
static bool find_last_dir(struct usage *u, uint64_t point, uint64_t ino)
{
	const struct store_points *all = u->s->points;
	size_t named = store_points_before(u->s, point),
	       gone = store_points_before(u->s, u->next.point);

	/* A binary search. It tries the next point first, because most files lost their name there. */
	for (size_t i = named + 1; i < gone; i = named + (gone - named + 1) / 2) {
		const uint64_t tried = store_point_at(u->s, all->at[i].stamp.index)->stamp.index;

		if (find_dir_at(u, tried, ino)) {
			named = i;
			point = tried;
		} else {
			gone = i;
		}
	}
	return find_dir_at(u, point, ino);
}

static bool has_path_at(struct usage *u, const struct record_point *p, uint64_t ino)
{
	return p != NULL && find_dir_at(u, p->stamp.index, ino);
}

/* Returns a history point at which the removed file `ino` had a path, or NULL. `first` is the first point after its
 * creation, or NULL. The inodes of a large removed tree change only later, so the point before an image counts too. */
static const struct record_point *find_point_with_path(struct usage *u, uint64_t ino,
                                                       const struct record_point *first)
{
	const struct past_subject of = {RECORD_INODE, ino, 0};
	uint64_t point = 0;

	for (unsigned i = 0;
	     i < TRIES_MAX && store_image_seek(u->s, of, point, NULL, &point, NULL) == 1;
	     i++, point++) {
		if (has_path_at(u, store_point_at(u->s, point), ino))
			return store_point_at(u->s, point);
		if (has_path_at(u, store_point_at(u->s, point - 1), ino))
			return store_point_at(u->s, point - 1);
	}
	return has_path_at(u, first, ino) ? first : NULL;
}

/* Returns the last history point before this inode or content number was allocated, or NULL. */
static const struct record_point *find_point_before_birth(const struct store *s, uint64_t number)
{
	const struct store_points *all = s->points;
	size_t low = 0, high = all->n;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (all->at[middle].next_ino <= number)
			low = middle + 1;
		else
			high = middle;
	}
	return low > 0 ? store_point_at(s, all->at[low - 1].stamp.index) : NULL;
}

static bool is_image_of_dir(struct store *s, struct past_subject of, uint64_t point)
{
	struct record_image image;
	struct store_inode n;

	return store_image_get(s, of, point, &image) == 1 &&
	       record_get_inode_head(image.value, of.first, &n, &(size_t){0}) == NULL &&
	       S_ISDIR(n.attr.mode);
}

static bool is_inode_at(struct usage *u, uint64_t point, uint64_t number)
{
	struct past_inode file;

	store_past_close(&u->tree);
	return store_past_open(u->s, point, &u->tree) == 0 &&
	       store_past_inode(&u->tree, number, &file) == 0;
}

/* Shorten `common` to the deepest directory that also contains `dir`. */
static void widen_to(struct fs_str *common, struct fs_str dir)
{
	while (common->len > 0 && fs_str_cmp(dir, *common) != 0 &&
	       !access_path_is_below(dir, *common))
		while (common->len > 0 && common->p[--common->len] != '/')
			continue;
}

/* No history point shows the file, so only this is known: its inode or content number was allocated by one of the
 * changes after `point`. Set u->tree.dir_path to the deepest directory that contains all these changes. If
 * `is_inode` is set, only changes of directories count, because a new file has changed its directory. */
static void find_common_dir(struct usage *u, uint64_t point, bool is_inode)
{
	char bytes[sizeof(u->tree.dir_path.bytes)];
	struct fs_str common = {0};
	struct past_subject of;
	struct store_walk w;
	unsigned n = 0;

	store_journal_open(u->s, &w, (struct past_cursor){.point = point});
	while (store_walk_next(u->s, &w) == 1 && ++n <= COMMON_IMAGES_MAX) {
		if (!store_journal_subject(&w.key, &of) || of.kind != RECORD_INODE ||
		    (is_inode && !is_image_of_dir(u->s, of, point)) ||
		    !find_dir_at(u, point, of.first))
			continue;
		if (common.p == NULL)
			common = (struct fs_str){
			        memcpy(bytes, u->tree.dir_path.bytes, u->tree.dir_path.text.len),
			        u->tree.dir_path.text.len};
		widen_to(&common, u->tree.dir_path.text);
		if (common.len == 0)
			break;
	}
	store_walk_close(&w);
	common.len = n <= COMMON_IMAGES_MAX ? common.len : 0;
	u->tree.dir_path.text =
	        (struct fs_str){memcpy(u->tree.dir_path.bytes, bytes, common.len), common.len};
}

/* Set u->tree.dir_path to the directory to charge for an old value of `ino`. A removed file is freed with a delay, so
 * it often has no path at the history point that holds its contents. Older points are then tried. If access rules
 * restrict the caller, only the previous point is tried, because the file may have been in a directory that the caller
 * may not read. */
static bool find_dir(struct usage *u, uint64_t ino)
{
	const struct record_point *unborn, *named;

	if (find_dir_at(u, u->next.point, ino) ||
	    has_path_at(u, store_point_at(u->s, u->next.point - 1), ino))
		return true;
	if (u->s->view != NULL)
		return false;
	unborn = find_point_before_birth(u->s, ino);
	named = find_point_with_path(
	        u, ino, store_point_after(u->s, unborn != NULL ? unborn->stamp.index : 0));
	if (named != NULL)
		return find_last_dir(u, named->stamp.index, ino);
	if (unborn == NULL)
		return false;
	find_common_dir(u, unborn->stamp.index, is_inode_at(u, u->next.point, ino));
	return true;
}

/* Add to the result that the directory of the inode `ino` uses u->bytes of the history. */
static void put_sample(struct usage *u, uint64_t ino)
{
	if (find_dir(u, ino))
		fs_quota_put(&u->s->out,
		             &(struct fs_quota){.bytes = u->bytes, .path = u->tree.dir_path.text});
	u->bytes = 0;
}

/* Add up the sizes of the old values at the history point `p`, beginning at the cursor u->next. Returns false if it
 * stopped early because the page of results is full. */
static bool sum_point(struct usage *u, const struct record_point *p)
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
		u->bytes += j.bytes + STORE_POINT_BYTES * j.bytes / p->bytes;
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
		if (p->bytes > 0 && !sum_point(u, p))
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
