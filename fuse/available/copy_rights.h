/* What the rights of a host mean for its saved copy: the directories where its view of the tree
 * ends, and the ways through them. Other rules, and the right to write, make no difference. */
#ifndef RFS_FUSE_AVAILABLE_COPY_RIGHTS_H
#define RFS_FUSE_AVAILABLE_COPY_RIGHTS_H

#include "../../src/model/access_view.h"
#include "copy.h"

/* All zeros: the host may read everything. */
struct copy_rights {
	/* The directories that the host sees but may not read, and the names in those that are a way.
	 * Sorted by inode. */
	struct copy_right *dirs;
	size_t n;
};

/* Replace `r` by the levels that `view` has in the table `t`; `view` NULL: the host may read
 * everything. Returns whether `r` has changed. */
bool copy_rights_set(struct copy_rights *r, const struct access_table *t,
                     const struct access_view *view);
void copy_rights_clear(struct copy_rights *r);

/* COPY_ONLY_WAY, COPY_CLOSED or 0, for an inode that the host can reach. */
uint32_t copy_rights_flags(const struct copy_rights *r, uint64_t ino);
/* Remove from `c` all names that the host may not see, and what is below them. Returns whether `c`
 * has changed. */
bool copy_rights_restrict(const struct copy_rights *r, struct copy *c);

#endif
