/* Lists the names that differ between two points in the history, including the names inside new and removed
 * directories. */
#ifndef RFS_HISTORY_READING_LISTING_H
#define RFS_HISTORY_READING_LISTING_H

#include "../../cluster/points.h"
#include "groups.h"

/* A list of changed names. Initialize it with zeros. It owns the paths of its lines. */
struct history_listing {
	struct history_line *at;
	size_t n, cap;
	/* How many directories could not be listed, because the history has not kept them. */
	uint64_t unkept;
};

/* Append a copy of `line`. The copy's verb is set to created, removed or changed, according to `before` and `after`.
 * Its `other` is NULL. */
void history_listing_add(struct history_listing *l, const struct history_line *line);
/* Add the names inside each listed directory that was created, removed or replaced. Then sort the list, and remove
 * repeated paths. Returns -E2BIG if the list would get more than `most` lines, without reading large directories to
 * their end. Other errors are those of cluster_wait(). `dialog` gets a warning for each directory that was not kept. */
[[nodiscard]] int history_listing_expand(struct cluster *cluster, struct history_listing *l,
                                         size_t most, const struct dialog *dialog);
void history_listing_free(struct history_listing *l);

/* Returns the attributes of the line's file after the change, or before it if the file was removed. */
const struct fs_attr *history_line_attr(const struct history_line *line);
/* Append the escaped path, with a slash after a directory; for a rename "OLD -> NEW". */
void history_line_put_path(struct buf *b, const struct history_line *line);

/* A comparison of the files at and below `key`. Set the members up to `to`, and leave the rest zero. */
struct history_diff {
	struct cluster *cluster;
	const struct dialog *dialog;
	const char *key;
	uint64_t from, to; /* the compared points; `from` may be later than `to` */
	struct history_listing listing;
	uint64_t incomplete; /* directories that the history cannot compare; each gets a warning */
};

/* Set d->from and d->to to the points before and after the key's last change up to d->to. Returns 1 if there is such a
 * change, 0, or an error of cluster_wait(). */
[[nodiscard]] int history_diff_last_change(struct history_diff *d);
/* Fill d->listing, which the caller frees in any case. Errors: -ENOENT if the key exists at neither point, and those of
 * cluster_wait(). */
[[nodiscard]] int history_list_differences(struct history_diff *d);

#endif
