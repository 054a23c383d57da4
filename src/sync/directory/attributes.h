/* Decides which modes and owners the files of a version get on this host. */
#ifndef RFS_SYNC_DIRECTORY_ATTRIBUTES_H
#define RFS_SYNC_DIRECTORY_ATTRIBUTES_H

#include "copies.h"
#include "state.h"

#define COPY_SAME_ID UINT32_MAX

/* The value of --owner. If `uid` or `gid` is COPY_SAME_ID, each file keeps the owner or group that it has in the
 * cluster. */
struct copy_owner {
	uint32_t uid, gid;
};

/* Returns `mode` with the group's permissions limited to those of other users. For example, 0664 becomes 0644. */
uint32_t attributes_limit_group(uint32_t mode);
/* Convert the owners and modes of `files` from those in the cluster to those that the files get on this host. Errors:
 * -errno. */
[[nodiscard]] int attributes_localize(struct manifest *files, const struct state_dir *s,
                                      const struct copies *c, struct copy_owner owner);
/* Call this if a version contains the directory `dir`, but the user already has a directory at that path on this host.
 * `local` is the owner and mode of the user's directory. The function sets dir->is_borrowed, so that sync leaves that
 * owner and mode unchanged.
 *
 * If `local` is more permissive than dir->attr (say, 0755 instead of 0700), the files in `dir` would be exposed. To
 * prevent that, the function edits `files`: each entry directly in `dir`, except a symbolic link, gets a stricter mode
 * and the group from dir->attr. In some cases, the entry also gets the owner from dir->attr. */
void attributes_borrow_dir(struct manifest *files, struct entry *dir, struct disk_attr local);

#endif
