/* Compares two versions of one file, and writes the difference in git's format, which patch(1) can apply. Differences
 * that this format cannot express go into lines that begin with '#'. */
#ifndef RFS_HISTORY_READING_PATCH_H
#define RFS_HISTORY_READING_PATCH_H

#include "../../cluster/points.h"
#include "groups.h"

struct history_patch {
	struct buf text; /* the patch; empty if nothing differs */
	bool has_other_contents;
	bool is_incomplete; /* the contents of a version are unavailable; `text` says so */
	/* The part of this difference that patch(1) cannot apply, such as "change the owner"; NULL: none.
	 * Creating or removing a directory does not count, because patch(1) does that along with the files
	 * in it. */
	const char *obstacle;
	uint64_t added, removed; /* lines */
};

/* Write into `p` the patch between two versions of a file. The old version is line->before at the history point
 * line->from, and the new one is line->after at line->to. For HISTORY_RENAMED, line->before is the file under its old
 * name. The caller frees p->text in any case.
 *
 * The parameter `after` may supply the new contents. If it is NULL, they are read from the cluster.
 *
 * If `with_contents` is false, p->text only tells whether the versions differ: it is empty if they are equal. The
 * contents are then read only if the attributes cannot decide that.
 *
 * Errors: those of cluster_wait(). `err` is set only for local errors. */
[[nodiscard]] int history_patch_make(struct cluster *cluster, const struct history_line *line,
                                     bool with_contents, const struct buf *after,
                                     struct history_patch *p, struct rfs_err *err);

#endif
