/* Limits the mount's local copy of the files to what the host's certificate may read. Two kinds of directories are
 * restricted. In a *closed* directory (ACCESS_STAT), the host sees no names at all. In a directory with ACCESS_PASS, it
 * sees only the names that lead to readable directories. Write access makes no difference here. */
#ifndef RFS_FUSE_AVAILABLE_COPY_RIGHTS_H
#define RFS_FUSE_AVAILABLE_COPY_RIGHTS_H

#include "../../src/model/access_view.h"
#include "copy.h"

/* If this struct is all zeros, the host may read everything. */
struct copy_rights {
	/* The directories in which the host may see no names, or only some. The array also has the readable directories
	 * whose parent shows only some names, so that their names stay visible. It is sorted by inode number. */
	struct copy_right *dirs;
	size_t n;
};

/* Replace `r` by the access that the rules in `t` give to the certificate of `view`. Returns whether `r` has
 * changed. */
bool copy_rights_set(struct copy_rights *r, const struct access_table *t,
                     const struct access_view *view);
void copy_rights_clear(struct copy_rights *r);

/* Returns COPY_CLOSED if the host may see no names in the directory `ino`, COPY_ONLY_WAY if it may see only those that
 * lead to readable directories, and otherwise 0. `ino` must be a directory that the host can reach. */
uint32_t copy_rights_flags(const struct copy_rights *r, uint64_t ino);
/* Remove from `c` all names that the host may not see, and what is below them. Returns whether `c`
 * has changed. */
bool copy_rights_restrict(const struct copy_rights *r, struct copy *c);

#endif
