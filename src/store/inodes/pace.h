/* Tells the changes of people from those of machines, by how often an inode was changed before. Only log
 * entries before FS_VERSION_0_4 use this (past/former/former.h). */
#ifndef RFS_STORE_INODES_PACE_H
#define RFS_STORE_INODES_PACE_H

#include "../records/state.h"

#define STORE_PAUSE_NS 1000000000ull /* changes with less time between them are one series */

/* Count a change of `n`, before it gets its new times, and note its pace for the log entry. Only while
 * the history is on. */
void store_pace_count(struct store *s, struct store_inode *n);
/* The pace of a new inode in `dir`. */
uint64_t store_pace_inherit(const struct store *s, const struct store_inode *dir);

#endif
