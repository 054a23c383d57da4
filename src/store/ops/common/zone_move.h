/* Updates the table of access rules when an admin renames or removes one of its directories, so that the rules follow
 * the directory. */
#ifndef RFS_STORE_OPS_ZONE_MOVE_H
#define RFS_STORE_OPS_ZONE_MOVE_H

#include "../../names/names.h"

/* A directory `n` and its new name `to`. If `to` is NULL, the directory is removed. */
struct store_zone_move {
	const struct store_inode *n;
	const struct store_name *to;
};

/* Whether the directory `n` has access rules or is an ancestor of a directory with rules, and the current caller is
 * allowed to rename or remove such directories. */
bool store_zone_may_move(const struct store *s, const struct store_inode *n);
/* Check the renames or removals of directories with access rules (one, or the two of an exchange), and encode the
 * resulting table of rules into `table`. Moves for which store_zone_may_move() is false are ignored. Changes nothing in
 * the store.
 *
 * Returns -EBUSY if a move would widen the access to files, or leave files under the wrong rules. The other errors are
 * -ENAMETOOLONG and -EUSERS. After an error, `table` is empty. */
[[nodiscard]] int store_zone_plan_moves(struct store *s, const struct store_zone_move *moves,
                                        size_t n, struct buf *table);
/* Install the table of access rules that store_zone_plan_moves() has made. Call this after the directories were renamed
 * or removed. Frees `table`, and does nothing if it is empty. */
void store_zone_finish_moves(struct store *s, struct buf *table);

/* Whether a restored copy of the old inode `ino` would grant access that the original denies. The original is under the
 * access rules of `zone`, and the copy would be under those of the zone `to`. If the directory of `zone` was removed,
 * the last rules that it had are used. */
bool store_zone_copy_opens(const struct store *s, uint64_t ino, uint64_t zone, uint64_t to);

#endif
