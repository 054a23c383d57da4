/* Opens a backup as a temporary store, for a command that needs more than its files. */
#ifndef RFS_RAFTCTL_DELEGATED_BACKUP_STORE_H
#define RFS_RAFTCTL_DELEGATED_BACKUP_STORE_H

#include "../../datadir/scratch.h"
#include "../../store/store.h"
#include "../core/ctl.h"

struct backup_store {
	struct scratch dir;
	struct store *store;
};

/* Open and verify the backup that the command's first operand names. `b` is all zero at first, and must also be closed
 * after an error. Errors: those of backup_input_open() and backup_import(). */
int backup_store_open(struct backup_store *b, struct ctl *ctl, struct rfs_err *err);
void backup_store_close(struct backup_store *b);

#endif
