/* Lets code that normally reads from a cluster read from a backup instead. */
#ifndef RFS_RAFTCTL_DELEGATED_BACKUP_READER_H
#define RFS_RAFTCTL_DELEGATED_BACKUP_READER_H

#include "../core/ctl.h"

/* Open the backup named by the command's first operand. Returns a second `struct ctl` whose reads are served from the
 * backup. On failure, returns NULL and sets `err` as backup_input_open() or backup_view_open() do. */
struct ctl *backup_reader_open(struct ctl *ctl, struct rfs_err *err);
struct store *backup_reader_store(const struct ctl *reader);
void backup_reader_close(struct ctl *ctl, struct ctl *reader);

#endif
