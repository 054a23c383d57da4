/* Decides which names are worth a timeout in the kernel (kernel_cache.h). A change of such a name must wait until the
 * timeout has passed, so a name gets one only while programs use it all the time. This affects only speed. */
#ifndef RFS_FUSE_BUSY_NAMES_H
#define RFS_FUSE_BUSY_NAMES_H

#include "../state/mount_state.h"

#define BUSY_NAMES_REST_MS 500u /* see busy_names_rest() */

/* Count a lookup of the object `name`, which has found `attr`, or nothing if that is NULL. Returns whether the name is
 * busy. */
bool busy_names_note_lookup(struct mount *m, uint64_t name, const struct fs_attr *attr);
/* Count a listing. Returns whether a program examines each file of a tree and changes no name, as du(1) does. */
bool busy_names_note_listing(struct mount *m);

/* A name is about to change. */
void busy_names_note_change(struct mount *m);
/* Give `name` no timeout for a while, because it may soon change again. */
void busy_names_rest(struct mount *m, uint64_t name);
bool busy_names_is_resting(const struct mount *m, uint64_t name);

#endif
