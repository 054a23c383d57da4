/* Finds out what DIR really has, and how that differs from a copy. */
#ifndef RFS_RAFTCTL_SYNC_SURVEY_H
#define RFS_RAFTCTL_SYNC_SURVEY_H

#include "copies.h"

/* List the directory `top`. `found` is zero or an earlier result; then only the files that have changed are read. A
 * name that is neither in the `copies` nor in `wanted` is listed, but not read or entered. `wanted` may be NULL. If
 * `copies` is NULL, everything is read. Errors: -errno. */
int survey_take(struct manifest *found, int top, const struct copies *copies,
                const struct manifest *wanted);

/* A change of DIR. */
struct change {
	const struct manifest *found, *wanted;
	struct copies *copies;
	bool keeps_strangers; /* the files that sync has not made */
};

bool change_is_stranger(const struct change *c, const struct entry *found);
/* Whether the change removes this entry without a replacement. */
bool change_removes(const struct change *c, const struct entry *found);
/* Whether this is a stranger that is in the way of a wanted file. */
bool change_collides(const struct change *c, const struct entry *found);
size_t change_count_steps(const struct change *c);

#endif
