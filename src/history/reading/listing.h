/* Lists the names that differ between two points in the history, including the names inside new and removed
 * directories. */
#ifndef RFS_HISTORY_READING_LISTING_H
#define RFS_HISTORY_READING_LISTING_H

#include "../../raftctl/core/output.h"
#include "groups.h"

/* A list of changed names. Initialize it with zeros. It owns the paths of its lines. */
struct history_listing {
	struct history_line *at;
	size_t n, cap;
	/* How many directories could not be listed, because the history has not kept them. Each was reported on
	 * standard error. */
	uint64_t unkept;
};

/* Append a copy of `line`. The copy's verb is set to created, removed or changed, according to `before` and `after`.
 * Its `other` is NULL. */
void history_listing_add(struct history_listing *l, const struct history_line *line);
/* Add the names inside each listed directory that was created, removed or replaced. Then sort the list, and remove
 * repeated paths. Returns -E2BIG if the list would get more than `most` lines, without reading large directories to
 * their end. Other errors are those of cluster_wait(). */
int history_listing_expand(struct ctl *ctl, struct history_listing *l, size_t most);
void history_listing_free(struct history_listing *l);

/* Returns the attributes of the line's file after the change, or before it if the file was removed. */
const struct fs_attr *history_line_attr(const struct history_line *line);
/* Returns a JSON object with the members "action", "key" and "type", and "old_key" for a rename. */
json_t *history_line_json(const struct history_line *line);
/* Append the escaped path, with a slash after a directory; for a rename "OLD -> NEW". */
void history_line_put_path(struct buf *b, const struct history_line *line);

#endif
