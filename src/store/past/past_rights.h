/* Decides what the current caller may do with an old inode in the history. Today's access rules apply, and not those of
 * that time. */
#ifndef RFS_STORE_PAST_PAST_RIGHTS_H
#define RFS_STORE_PAST_PAST_RIGHTS_H

#include "past_tree.h"

/* Describe an old inode for the checks of model/access.h. The inode is described as unlinked since the time of the tree
 * `t`, so the checks cautiously assume that access rules which were added later may apply to it. They may therefore
 * grant less than store_past_level(). */
struct access_inode store_past_access(const struct past_tree *t, const struct past_inode *file);
/* The access level of the current caller for an inode of the old tree `t`. */
enum access_level store_past_level(const struct past_tree *t, const struct past_inode *file);

#endif
