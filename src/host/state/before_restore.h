/* What remains of a host's former cluster after the host has rejoined a cluster that `init --restore` made from a backup
 * of it. The restored cluster has no record of the former one, so all facts come from the directories that `raftctl
 * rejoin` has moved aside on this host. `old_nodes` is such a directory, nodes.left-TIME. */
#ifndef RFS_HOST_STATE_BEFORE_RESTORE_H
#define RFS_HOST_STATE_BEFORE_RESTORE_H

#include "../../datadir/paths.h"
#include "../../roster/roster.h"
#include "host_machine.h"

/* ---- data that is newer than the restored backup ---- */

struct unmerged_backup {
	char path[DATADIR_PATH_MAX]; /* "": there is none */
	uint64_t common;             /* the last log entry that the cluster has too */
};

/* Returns the log index of the restored backup, or 0 if `old_nodes` was moved aside for another reason. */
uint64_t before_restore_read_index(const char *old_nodes);
bool before_restore_is_merged(const char *old_nodes);
/* Whether `old_nodes` contains a backup of newer data that has not been merged. */
bool before_restore_needs_merge(const char *old_nodes);
/* Find the newest such backup on this host. */
void before_restore_find_backup(const struct host *h, struct unmerged_backup *found);
/* Record that the changes of `backup` after the log entry `after` were merged. Does nothing unless those are all changes
 * of a backup that before_restore_needs_merge() refers to. Returns 0 or -errno. */
[[nodiscard]] int before_restore_mark_merged(const char *backup, uint64_t after);

/* ---- nodes whose hosts have not rejoined ---- */

struct former_nodes {
	struct former_node {
		struct config_node at;
		char name[CERT_WORD_MAX + 1];
		enum split_role role;
		enum { FORMER_UNSEEN, FORMER_STOPPED, FORMER_RUNS } state;
	} at[CONFIG_NODES_MAX];
	size_t n;
};

/* List the nodes of the former cluster at whose addresses this host's cluster has no node. */
void before_restore_list_nodes(const struct host *h, struct former_nodes *list);
/* Connect to these nodes, and set their `state`. Takes up to two seconds. */
void before_restore_probe_nodes(const struct host *h, struct former_nodes *list);

#endif
