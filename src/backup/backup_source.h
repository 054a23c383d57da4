/* Gets the chunks of a backup from the cluster, from one node, or from a stopped node's data. */
#ifndef RFS_BACKUP_BACKUP_SOURCE_H
#define RFS_BACKUP_BACKUP_SOURCE_H

#include "../base/dialog.h"
#include "../cluster/cluster.h"
#include "backup_output.h"

struct backup_source {
	const struct dialog *dialog; /* gets the warnings */
	/* The data directory of a stopped node to read from. If this is NULL, a running node sends the backup. */
	const char *stopped_dir;
	raft_index min_index; /* the backup must include the log entries up to this index */
	bool with_history;
	/* Only this node may send the backup. 0: any node, but a standby on this host is tried first. */
	raft_id only_from;
	bool without_majority;
	/* Only for a backup that no majority has confirmed: the node that supplies the data, and the last index in its
	 * log. */
	raft_id node_id;
	raft_index log_last;
};

/* Do a linearizable read, and set from->min_index so that the backup will have every change that was acknowledged
 * before this call. Returns the errors of cluster_wait(). */
[[nodiscard]] int backup_source_ask_majority(struct backup_source *from, struct cluster *c);
/* For a backup without a majority: choose the running node that has applied the most entries. Errors: RFS_ENOQUORUM if
 * no node with data responds, and those of survey_refused(). */
[[nodiscard]] int backup_source_ask_nodes(struct backup_source *from, struct cluster *c,
                                          struct rfs_err *err);

/* Write the whole backup to `to`, and finish it with backup_output_end(). If from->stopped_dir is set, `c` need not
 * be connected. */
[[nodiscard]] int backup_source_copy(struct backup_source *from, struct cluster *c,
                                     struct backup_output *to, struct rfs_err *err);
/* Warn about a backup that backup_source_copy() created. There are two reasons: the backup could not be fully
 * verified, or it may be missing changes because no majority confirmed it. */
void backup_source_warn(const struct backup_source *from, const struct backup_output *made);

#endif
