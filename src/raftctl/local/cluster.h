/* Run the nodes of a cluster file on this machine, for `raftctl cluster` and scripts/up.sh.
 *
 * The cluster's data directory contains raftd-N.pid and raftd-N.log for node N. It contains
 * supervisor.pid and supervisor.log for the supervisor, a raftctl that restarts crashed nodes. A
 * pid file may be out of date. So a process only counts if it is the right program, and a node only
 * if it was started for this cluster file, too. */
#ifndef RFS_RAFTCTL_LOCAL_CLUSTER_H
#define RFS_RAFTCTL_LOCAL_CLUSTER_H

#include "../core/ctl.h"

#define CLUSTER_PATH_MAX (CONFIG_PATH_MAX + 64)

struct local_cluster {
	struct ctl *ctl; /* used to print messages */
	struct config cfg;
	char file[CONFIG_PATH_MAX]; /* absolute path of the cluster file */
};

/* Load the cluster file `given`; NULL: search for it. Errors: RFS_ECONFIG, -errno. */
[[nodiscard]] int local_load(struct local_cluster *c, const char *given, struct rfs_err *err);
/* Make the path NAME-ID.END of a file in the data directory, or NAME.END if id is 0. */
void local_path(const struct local_cluster *c, const char *name, raft_id id, const char *end,
                  char out[CLUSTER_PATH_MAX]);

/* The nodes of the cluster file that --nodes names. */
struct local_choice {
	const struct config_node *nodes[CONFIG_NODES_MAX];
	size_t n;
};
/* Parse the value of --nodes: "all", or ids such as "1,2,3". Error: RFS_ECONFIG. */
[[nodiscard]] int local_choose(const struct local_cluster *c, const char *text,
                               struct local_choice *choice, struct rfs_err *err);

/* Create a client for the cluster; free it with ctl_free_second(). NULL: an error was printed. */
struct ctl *local_client_open(const struct local_cluster *c);

#define CLUSTER_WHY_BYTES 512

/* Returns whether the host of a node is this machine. If not, `why` is the reason. */
bool local_is_here(const struct config_node *node, char why[CLUSTER_WHY_BYTES]);

/* cluster_start.c: the command 'raftctl cluster start'. */
[[nodiscard]] int local_start(const struct local_cluster *c);

/* supervise.c: start nodes, and restart them after a crash, until SIGINT, SIGTERM or SIGHUP.
 * Returns an exit code. Closes `lock` (-1: none) as soon as supervisor.pid is written. */
[[nodiscard]] int supervise(const struct local_cluster *c, const struct local_choice *choice,
                            int lock);

/* ---- node_settings.c ---- */

/* Write the settings with which a node is started to a file. */
void settings_record(const struct local_cluster *c, raft_id id);
/* List the settings of the cluster file that have changed since the node was started: "a = 1". Returns whether one of them must be
 * the same on all nodes. */
bool settings_changed(const struct local_cluster *c, raft_id id, struct buf *changed);

#endif
