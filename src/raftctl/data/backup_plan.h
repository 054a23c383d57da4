/* The settings of a host's daily backups: a JSON file beside the host's cluster file. */
#ifndef RFS_RAFTCTL_DATA_BACKUP_PLAN_H
#define RFS_RAFTCTL_DATA_BACKUP_PLAN_H

#include <stdbool.h>
#include <stdint.h>
#include "../../base/buf.h"
#include "../../base/err.h"

#define BACKUP_PLAN_FILE      "backups.json"
#define BACKUP_DEFAULT_DIR    "/var/backups/raftfs"
#define BACKUP_FOREGROUND_DIR "backups" /* the default with --foreground, in the data directory */
#define BACKUP_DEFAULT_KEEP   7u
#define BACKUP_DIR_BYTES      512

struct backup_plan {
	uint64_t enabled_s; /* when the backups were turned on, since 1970; 0: they are off */
	char dir[BACKUP_DIR_BYTES];
	uint64_t keep;
	struct buf recipients; /* see age.h; empty: no encryption */
};

/* `plan` has no recipients at first; the caller frees them, also after an error.
 * Errors: -ENOENT, and `plan` is unchanged; RFS_ECONFIG; -errno. */
int backup_plan_load(struct backup_plan *plan, const char *path, struct rfs_err *err);
/* Returns the contents of the file, which the caller frees. NULL: a recipient is not UTF-8. */
char *backup_plan_format(const struct backup_plan *plan);

#endif
