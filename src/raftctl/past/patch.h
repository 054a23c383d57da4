/* Compares two versions of one file, and writes the difference in git's format, which patch(1) can apply. Differences
 * that this format cannot express go into lines that begin with '#'. */
#ifndef RFS_RAFTCTL_PAST_PATCH_H
#define RFS_RAFTCTL_PAST_PATCH_H

#include "../core/output.h"
#include "groups.h"

struct past_patch {
	struct buf text; /* the patch; empty if nothing differs */
	bool has_other_contents;
	bool is_incomplete; /* the history lacks the contents of a version; `text` says so */
	/* The part of this difference that patch(1) cannot apply, such as "change the owner"; NULL: none.
	 * Creating or removing a directory does not count, because patch(1) does that along with the files
	 * in it. */
	const char *obstacle;
	uint64_t added, removed; /* lines */
};

/* Make the patch from line->before at the history point line->from to line->after at line->to. For PAST_RENAMED,
 * `before` is the file under its old name. If `after` is not NULL, it has the new contents, which are then not read
 * from the cluster. The caller frees p->text in any case.
 *
 * Without `with_contents`, the caller only learns whether the versions differ: p->text is empty if they do not. The
 * contents are then read only if the attributes cannot decide that.
 *
 * Errors: those of ctl_wait(). `err` is set only for local errors. */
int past_patch_make(struct ctl *ctl, const struct past_line *line, bool with_contents,
                    const struct buf *after, struct past_patch *p, struct rfs_err *err);

#endif
