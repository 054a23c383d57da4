/* Lets the functions that read a cluster read a backup instead. */
#ifndef RFS_RAFTCTL_DELEGATED_BACKUP_READER_H
#define RFS_RAFTCTL_DELEGATED_BACKUP_READER_H

#include "../core/ctl.h"

/* Open the backup that the command's first operand names. Returns a second `struct ctl` that answers reads from it,
 * or NULL with an error of backup_input_open() or backup_view_open(). */
struct ctl *backup_reader_open(struct ctl *ctl, struct rfs_err *err);
void backup_reader_close(struct ctl *ctl, struct ctl *reader);

#endif
