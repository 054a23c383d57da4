/* Decides what the current caller may do with an old inode in the history. The current access rules apply, not the
 * rules that were in force at that time. */
#ifndef RFS_STORE_PAST_PAST_RIGHTS_H
#define RFS_STORE_PAST_PAST_RIGHTS_H

#include "past_tree.h"

/* Convert an old inode to the argument of the access checks in model/access.h. Access rules that were added after the
 * time of the tree `t` may or may not cover the inode. The result is marked as unlinked, so the checks assume that
 * these rules do. The checks may therefore grant less than store_past_level(). */
struct access_inode store_past_access(const struct past_tree *t, const struct past_inode *file);
/* The access level of the current caller for an inode of the old tree `t`. */
enum access_level store_past_level(const struct past_tree *t, const struct past_inode *file);
/* Whether the caller may read its contents. A grant opens no version that was gone by then. */
bool store_past_may_read(const struct past_tree *t, const struct past_inode *file);

#endif
