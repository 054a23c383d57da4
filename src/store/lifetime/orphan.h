/* Handles files that lose their last name. If the session that removes the name has the file open, the file becomes an
 * *orphan*, and stays until that session closes it. Any other file lingers for a while (linger.h), and is then
 * freed. */
#ifndef RFS_STORE_LIFETIME_ORPHAN_H
#define RFS_STORE_LIFETIME_ORPHAN_H

#include "../records/state.h"

/* Decrement the link count of the file `n`, after one of its names was removed. A file without any name is queued to be
 * freed. The exception is the file `keep_ino`, which stays until the current command's session closes it. Returns the
 * file's inode number if that was its last name, otherwise 0. */
uint64_t store_drop_link(struct store *s, struct store_inode *n, uint64_t keep_ino);

/* Keep the file `n`, which has no name, until the current command's session closes it or ends. */
void store_orphan_add(struct store *s, struct store_inode *n);
/* Returns 1 if `ino` is an unlinked file that the current command's session has open, otherwise 0. */
[[nodiscard]] int store_orphan_is_ours(struct store *s, uint64_t ino);
/* Undo store_orphan_add() for the file `ino`, because the file is being linked into a directory. */
void store_orphan_forget(struct store *s, uint64_t ino);
/* Release one unlinked file (orphan) that a session has kept open, or all of them. The files linger for a while, and
 * are then freed. */
void store_orphan_free(struct store *s, uint64_t session, uint64_t ino);
void store_orphans_free(struct store *s, uint64_t session);
/* Let the session `heir` keep the orphans of `session`. */
void store_orphans_move(struct store *s, uint64_t session, uint64_t heir);
bool store_orphans_exist(struct store *s, uint64_t session);

#endif
