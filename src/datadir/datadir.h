/* The data directory of a node. Only the code in src/datadir/ knows which files it contains.
 *
 *   paths.h          the names of the files; renames a directory to set it aside
 *   placement.h      finds the same directory for a setting such as "~/data", whoever starts the node
 *   lock.h           keeps a second process out
 *   founder_ids.h    the first members of the cluster
 *   left_out.h       the voters that a recovery removed
 *   split_files.h    the files that describe a split after a recovery
 *   migration.h      replaces the files of the first release; src/legacy/ converts them
 *   backup_report.h  the results of the host's daily backups
 *   datadir.h        opens the directory for a node
 *
 * For tools, while the node is stopped:
 *
 *   check.h           looks for damage
 *   recover.h         continues with fewer voters, after a majority was lost
 *   survivor.h        the decisions of recover.h, which the simulator runs too
 *   restore.h         creates the directory from a backup (backup_file.h)
 *   new_epoch.h       the last step of recover.h and restore.h; private
 *   stopped_backup.h  makes a backup from the directory
 *   replay.h          applies the log, for stopped_backup.h and recover.h; private
 *   backup_view.h     reads the files of a backup, from a temporary directory (scratch.h)
 *
 * The headers do not depend on src/raft/, src/wal/ or src/store/, so that tools need not depend on them either. All
 * functions block. */
#ifndef RFS_DATADIR_DATADIR_H
#define RFS_DATADIR_DATADIR_H

#include "../base/err.h"
#include "paths.h"

/* The directory of a running node. */
struct datadir {
	char path[PATH_MAX];
	char store[DATADIR_PATH_MAX];
	int lock_fd;
	/* The node is not one of the cluster's first members: it was added later, or must still be added. */
	bool joins;
	/* Whether the node is a witness. The caller sets this before datadir_open(). A directory that a witness has
	 * used remains a witness's directory permanently. */
	bool is_witness;
	/* Whether this node turns the file history on, provided that its cluster has never contained a file. True if a
	 * release that supports the history created this directory, and the node was not started to join a cluster. */
	bool starts_history;
};

/* Fill in `d` without accessing the disk. `given` is the path of the data directory; if it is NULL, use the default
 * directory of node `id` in `parent`. `join` says that the node is started to join a cluster. */
void datadir_init(struct datadir *d, const char *given, const char *parent, raft_id id, bool join);
/* Create the directory if it is missing, and lock it. Migrate it if the first release wrote it. Errors: -EBUSY: another
 * process uses the directory; those of migration_run(). */
[[nodiscard]] int datadir_open(struct datadir *d, struct rfs_err *err);
/* Release the lock. Call this after datadir_init(), whether or not datadir_open() succeeded. */
[[nodiscard]] int datadir_close(struct datadir *d);

#endif
