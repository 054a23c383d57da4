/* Uploads data that is too large for one operation. The data goes in pieces into a file without a name, a *staged*
 * file. A later operation then refers to that file. */
#ifndef RFS_RAFTCTL_KEYS_STAGING_H
#define RFS_RAFTCTL_KEYS_STAGING_H

#include "../../model/file_step.h"
#include "../core/ctl.h"

/* The size of one uploaded piece. It is a multiple of the 16 KiB chunks in which the store keeps files, so that no
 * chunk is written twice. */
#define STAGING_PIECE_BYTES (FS_WRITE_BYTES_MAX - (16u << 10))

/* Upload put.data, which may have any length, into a new file without a name. The caller needs the right to write the
 * key in `put`. *ino is set as soon as the file exists. Errors: those of ctl_wait(). */
int ctl_stage(struct ctl *ctl, struct file_step put, uint64_t *ino);
/* Free the uploaded file `ino`, unless `ino` is 0. The nodes also free it when the session ends, so this only matters
 * in `raftctl shell`, which keeps its session. */
void ctl_unstage(struct ctl *ctl, uint64_t ino);

#endif
