/* Run the nodes of a cluster file on this machine, for `raftctl cluster` and scripts/up.sh.
 *
 * The cluster's data directory contains raftd-N.pid and raftd-N.log for node N. It contains
 * supervisor.pid and supervisor.log for the supervisor, a raftctl that restarts crashed nodes. A
 * pid file may be out of date. So a process only counts if it is the right program, and a node only
 * if it was started for this cluster file, too. */
#ifndef RFS_RAFTCTL_LOCAL_CLUSTER_H
#define RFS_RAFTCTL_LOCAL_CLUSTER_H

#include <signal.h>
#include <sys/types.h>
#include "../core/ctl.h"

#define CLUSTER_PATH_MAX (CONFIG_PATH_MAX + 64)

struct cluster {
	struct ctl *ctl; /* used to print messages */
	struct config cfg;
	char file[CONFIG_PATH_MAX]; /* absolute path of the cluster file */
};

/* Load the cluster file `given`; NULL: search for it. Errors: RFS_ECONFIG, -errno. */
int cluster_load(struct cluster *c, const char *given, struct rfs_err *err);
/* Make the path NAME-ID.END of a file in the data directory, or NAME.END if id is 0. */
void cluster_path(const struct cluster *c, const char *name, raft_id id, const char *end,
                  char out[CLUSTER_PATH_MAX]);
/* Read the beginning of a file as a string. Returns its length, or 0 if it cannot be read. */
size_t cluster_read_file(const char *path, char *text, size_t size);

/* The nodes of the cluster file that --nodes names. */
struct cluster_choice {
	const struct config_node *nodes[CONFIG_NODES_MAX];
	size_t n;
};
/* Parse the value of --nodes: "all", or ids such as "1,2,3". Error: RFS_ECONFIG. */
int cluster_choose(const struct cluster *c, const char *text, struct cluster_choice *choice,
                   struct rfs_err *err);

/* Create a client for the cluster; free it with ctl_free_second(). NULL: an error was printed. */
struct ctl *cluster_client_open(const struct cluster *c);

/* ---- processes.c ---- */

/* Find the process id of a node in its pid file. Returns 0 if the node does not run. */
pid_t cluster_node_pid(const struct cluster *c, raft_id id);
/* Find the process id of a node without its pid file, by the command lines of all processes. Sets
 * *elsewhere if the node uses another data directory than the one in the cluster file. */
pid_t cluster_find_node(const struct cluster *c, raft_id id, bool *elsewhere);
pid_t cluster_supervisor_pid(const struct cluster *c);
/* Take the lock of `raftctl cluster start` and `stop`; may block. Close *lock to release it. */
int cluster_take_turn(const struct cluster *c, int *lock, struct rfs_err *err);
int cluster_write_pid(const char *path, pid_t pid, struct rfs_err *err);

/* Start a node, and write its pid file. Its messages go to `output`, or if -1, to its log file. */
int cluster_spawn_node(const struct cluster *c, raft_id id, int output, pid_t *pid,
                       struct rfs_err *err);
/* Open the file NAME-ID.log in the data directory, to append messages. Error: -errno. */
int cluster_open_log(const struct cluster *c, const char *name, raft_id id, struct rfs_err *err);

/* Send SIGTERM to a process. If that fails, print an error about `what`; returns CTL_REFUSED. */
int cluster_terminate(const struct cluster *c, pid_t pid, const char *what);
/* Stop the supervisor and nodes of this machine. *n: how many nodes ran. Returns an exit code. */
int cluster_stop_all(const struct cluster *c, size_t *n);
/* Start a node, after stopping it if it runs. Sets *pid. Prints errors; returns an exit code. */
int cluster_restart_node(const struct cluster *c, const struct config_node *node, pid_t *pid);

/* ---- cluster_start.c ---- */

int cluster_start(const struct cluster *c);

/* ---- local_host.c ---- */

#define CLUSTER_WHY_BYTES 512

/* Returns whether the host of a node is this machine. If not, `why` is the reason. */
bool cluster_is_here(const struct config_node *node, char why[CLUSTER_WHY_BYTES]);

/* ---- node_settings.c ---- */

/* Write the settings with which a node is started to a file. */
void settings_record(const struct cluster *c, raft_id id);
/* List the settings of the cluster file that have changed since the node was started: "a = 1". */
void settings_changed(const struct cluster *c, raft_id id, struct buf *changed);

/* ---- supervise.c ---- */

/* This signal asks the supervisor to start a node. Its value (sigqueue(3)) is the node's id. */
#define SUPERVISE_START SIGRTMIN

/* Start nodes, and restart them after a crash, until SIGINT, SIGTERM or SIGHUP. Returns an exit
 * code. Closes the file descriptor `lock` (-1: none) as soon as supervisor.pid is written. */
int supervise(const struct cluster *c, const struct cluster_choice *choice, int lock);

#endif
