/* Decides which modes and owners the files of a version get on this host. */
#ifndef RFS_RAFTCTL_SYNC_ATTRIBUTES_H
#define RFS_RAFTCTL_SYNC_ATTRIBUTES_H

#include "copies.h"
#include "state.h"

#define COPY_SAME_ID UINT32_MAX

/* The option --owner. COPY_SAME_ID: as in the cluster. */
struct copy_owner {
	uint32_t uid, gid;
};

/* The group may then do no more than others. */
uint32_t attributes_limit_group(uint32_t mode);
/* Turn the attributes that `files` have in the cluster into local ones. Errors: -errno. */
int attributes_localize(struct manifest *files, const struct state_dir *s, const struct copies *c,
                        struct copy_owner owner);
/* Let the directory `dir` of `files` stand for one of the user, which has the attributes `local`. If that is more open,
 * its files become as hard to reach as they would be in `dir`. */
void attributes_borrow_dir(struct manifest *files, struct entry *dir, struct disk_attr local);

#endif
