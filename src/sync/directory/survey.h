/* A *survey* is a scan of the local directory that sync fills. This module takes surveys, and compares their results
 * with a stored version (copies.h). */
#ifndef RFS_SYNC_DIRECTORY_SURVEY_H
#define RFS_SYNC_DIRECTORY_SURVEY_H

#include "copies.h"

/* Scan the directory `top` into `found`. `found` must be zeroed, or hold the result of an earlier scan. In the second
 * case, only the files that have changed since that scan are read.
 *
 * All entries are listed, but the contents of a file or directory are read only if its path is in `copies` (the stored
 * versions) or in `wanted`. `wanted` may be NULL. If `copies` is NULL, everything is read. Errors: -errno. */
[[nodiscard]] int survey_take(struct manifest *found, int top, const struct copies *copies,
                              const struct manifest *wanted);

/* A planned change of the local directory, from the files in `found` to those in `wanted`. */
struct change {
	const struct manifest *found, *wanted;
	struct copies *copies;
	bool keeps_strangers; /* do not remove *strangers*, the files that sync did not create */
	bool keeps_top;       /* do not change the owner and mode of the top directory */
};

bool change_is_stranger(const struct change *c, const struct entry *found);
/* Whether the change `c` removes the local file `found`, and puts nothing in its place. */
bool change_removes(const struct change *c, const struct entry *found);
/* Whether `found` is a file that sync did not create, and that conflicts with a path in c->wanted. */
bool change_collides(const struct change *c, const struct entry *found);
size_t change_count_steps(const struct change *c);

#endif
