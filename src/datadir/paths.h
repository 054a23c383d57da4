/* The names of the files in a node's data directory. All other modules get these names from here. */
#ifndef RFS_DATADIR_PATHS_H
#define RFS_DATADIR_PATHS_H

#include <limits.h>
#include <stddef.h>
#include "../base/err.h"
#include "../entry/entry.h"

#define DATADIR_LOCK  "LOCK"  /* keeps a second process out (lock.h) */
#define DATADIR_LOG   "wal"   /* the log, the term and the vote (src/wal/) */
#define DATADIR_STORE "store" /* the state machine; src/store/ also creates store.* */
/* The random id of each member's data directory (src/replica/members/incarnations.h). */
#define DATADIR_INCARNATIONS "peers"
/* The node's recent digests, and whether it has diverged (src/replica/agreement/lineage_file.h). */
#define DATADIR_LINEAGE    "lineage"
#define DATADIR_FOUNDERS   "founders"  /* the cluster's first members (founder_ids.h) */
#define DATADIR_LEFT_OUT   "left-out"  /* the voters that a recovery removed (left_out.h) */
#define DATADIR_RECOVERED  "recovered" /* where the log ended before a recovery (split_files.h) */
#define DATADIR_YIELD_TO   "yield-to"  /* the side of a split that is to continue (split_files.h) */
#define DATADIR_CURRENT_AT "current-at" /* when a standby last had all changes (current_date.h) */
/* An empty file that says that the node was started to join a cluster. */
#define DATADIR_JOINS "joins"
/* An empty file that says that the node is a witness. */
#define DATADIR_WITNESS "witness"
/* An empty file that lets the node turn the file history on in a new cluster (datadir.starts_history). */
#define DATADIR_STARTS_HISTORY "starts-history"
#define DATADIR_CLUSTER_FILE   "cluster.toml" /* written by `raftd --join` */
/* The socket of etcd's API, if the cluster has no TLS. */
#define DATADIR_API_SOCKET "api.sock"
/* An empty file that says that the directory was migrated from the first release. */
#define DATADIR_MIGRATED       "migrated"
#define DATADIR_MIGRATION_TMP  "migration.tmp"  /* migration.c */
#define DATADIR_MIGRATION_DONE "migration.done" /* migration.c */

/* The report of the daily backups (backup_report.h) is the file DIR.backups, next to the data directory DIR. */
#define DATADIR_BACKUPS_SUFFIX ".backups"

/* Enough for a directory of PATH_MAX bytes and a name in it, so a path is never truncated. */
#define DATADIR_PATH_MAX (PATH_MAX + 64)

struct file_ops;

/* Write "DIR/NAME" to `path`, and return `path`. */
char *datadir_path(char path[DATADIR_PATH_MAX], const char *dir, const char *name);
bool datadir_has(const char *dir, const char *name);

/* Write the default directory of node `id` to the `size` bytes of `dir`. `parent` is the setting
 * data_directory. Returns false if the path does not fit. */
bool datadir_of_node(char *dir, size_t size, const char *parent, raft_id id);

/* Rename the directory of a stopped node to DIR.damaged-TIME, and write that path to `kept`. The node then starts
 * without data. Errors: -ENOENT: there is no directory; -errno. */
[[nodiscard]] int datadir_set_aside(const char *dir, char kept[PATH_MAX], struct rfs_err *err);

/* Check that `dir` is not the directory of a witness. Error: RFS_ECONFIG. */
[[nodiscard]] int datadir_check_has_data(const char *dir, struct rfs_err *err);
/* Whether the node of `dir` has recorded that its data conflicts with that of the other nodes
 * (replica/agreement/comparison.h). The node may be running. */
bool datadir_is_diverged(const char *dir);
bool datadir_is_diverged_on(const struct file_ops *files, const char *dir);
/* Whether the node has set aside an old copy of its data that still exists. The node keeps such a copy when its data
 * conflicts with the cluster's, or is replaced. These paths count: DIR.sides-…, DIR/store.replaced-…, a
 * DIR.damaged-… for which datadir_is_diverged() is true, and the backups of a split. */
bool datadir_has_other_side(const char *dir);

#endif
