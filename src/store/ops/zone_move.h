/* Lets the rules follow a directory of the table of rights that an admin renames or removes. */
#ifndef RFS_STORE_OPS_ZONE_MOVE_H
#define RFS_STORE_OPS_ZONE_MOVE_H

#include "../names/names.h"

/* A directory and its new name; `to` NULL: it is removed. */
struct store_zone_move {
	const struct store_inode *n;
	const struct store_name *to;
};

/* Whether `n` is in the table of rights, and the present caller may move or remove such directories. */
bool store_zone_may_move(const struct store *s, const struct store_inode *n);
/* Check the moves (one, or the two of an exchange), and encode the table after them into `table`. Moves
 * of other inodes than those of store_zone_may_move() are ignored. Changes nothing. After an error,
 * `table` is empty. Errors: -EBUSY (a move would open or misplace files), -ENAMETOOLONG, -EUSERS. */
int store_zone_plan_moves(struct store *s, const struct store_zone_move *moves, size_t n,
                          struct buf *table);
/* Call this after the names have changed. Frees `table`, and does nothing if it is empty. */
void store_zone_finish_moves(struct store *s, struct buf *table);

/* Whether a copy of an old inode, in a directory of the zone `to`, would lack the protection that the
 * original has, or had when its zone was removed. */
bool store_zone_copy_opens(const struct store *s, uint64_t ino, uint64_t zone, uint64_t to);

#endif
