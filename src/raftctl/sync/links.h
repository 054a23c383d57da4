/* Changes DIR *in place*, for a DIR that cannot be replaced, such as a mount point:
 *
 *   app.conf -> .raftctl-sync-now/app.conf      one link for each name at the top
 *   .raftctl-sync-now -> .raftctl-sync-a        replacing this link changes all files in one step
 *   .raftctl-sync-a/, or -b/                    the files
 *
 * A file that is in the way of a link moves to .raftctl-sync-before-XXXXXX/.
 * Each function can be repeated after a crash. Errors: -errno. */
#ifndef RFS_RAFTCTL_SYNC_LINKS_H
#define RFS_RAFTCTL_SYNC_LINKS_H

#include "state.h"

#define LINKS_NOW STATE_NAME "-now"

/* Whether DIR has entries that are no part of this layout. */
bool links_has_strangers(const struct state_dir *s);
/* Whether the user has added `name` to DIR, beside the names of the shown tree. */
bool links_is_taken(const struct state_dir *s, const char *name);
/* Whether each name of the shown tree has its link. */
bool links_are_complete(const struct state_dir *s);
/* Add missing links, and remove outdated ones. A tree that is no longer shown becomes the spare. */
int links_repair(const struct state_dir *s);
/* Show the spare. The first call moves the user's files to STATE_ORIGINAL. */
int links_switch(const struct state_dir *s);
/* Show no tree, and bring the user's files back. */
int links_restore_original(const struct state_dir *s);

#endif
