/* Keeps the saved copy of the mounted directory current, on a host without a node.
 *
 * A watch reports which inodes have changed. Shortly afterwards an *update* fetches them, together
 * with the new inodes in changed directories. When all fetches have ended, the update becomes part
 * of the copy in one step, and a thread stores it on disk. So a directory does not name a new file
 * before that file is saved. Of a large directory, an update fetches only the changed names, and of a
 * file only the changed pages.
 *
 * A *full* update lists all directories, and fetches the files whose attributes differ from the
 * copy. It is needed at the start, and whenever the watch may have missed changes.
 *
 * When the host's rights change, the saver first removes what the host may not read any more, and
 * replaces the file on disk. That needs no fetch. A full update follows, which replaces it again.
 *
 * The copy is not a snapshot: an update reads its inodes at slightly different times. */
#ifndef RFS_FUSE_AVAILABLE_SAVER_H
#define RFS_FUSE_AVAILABLE_SAVER_H

#include "copy_file.h"
#include "shell.h"

struct saver;

/* Load the copy in `dir`. If it cannot be loaded, log why, and begin with an empty one. Borrows `c`
 * until saver_close(). `is_inherited` and the errors: see copy_file_open(). */
[[nodiscard]] int saver_open(struct saver **out, const struct available_shell *shell,
                             struct client *c, const char *dir, const struct copy_origin *origin,
                             uint64_t bytes_max, bool is_inherited, struct rfs_err *err);
/* Takes `s`. The loop keeps running until a write to the disk that has begun is complete. */
void saver_close(struct saver *s);

/* Make a full update of the directory with inode `root`, and keep it current from then on. */
void saver_follow(struct saver *s, uint64_t root);
/* Delete the copy in memory and on disk, and save nothing until the next saver_follow(). If a write
 * to the disk is running, the deletion follows it, even after saver_close(). */
void saver_delete(struct saver *s);

struct copy *saver_copy(struct saver *s); /* only for reading */
/* Append the lines of .raft/status that describe the copy. */
void saver_put_status(const struct saver *s, struct buf *b);

#endif
