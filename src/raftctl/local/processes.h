/* Finds, starts and stops the processes of a cluster on this machine. */
#ifndef RFS_RAFTCTL_LOCAL_PROCESSES_H
#define RFS_RAFTCTL_LOCAL_PROCESSES_H

#include <signal.h>
#include <sys/types.h>
#include "cluster.h"

/* This signal asks the supervisor, a running `raftctl cluster start`, to start a node. The signal's value (sigqueue(3))
 * is the node's id. */
#define SUPERVISE_START SIGRTMIN

/* Find the process id of a node in its pid file. Returns 0 if the node is not running. */
pid_t local_node_pid(const struct local_cluster *c, raft_id id);
/* Find a node's process id by searching the command lines in /proc. Unlike local_node_pid(), this needs no pid file.
 * Sets *elsewhere if the node's --data-dir differs from the directory in the cluster file. */
pid_t local_find_node(const struct local_cluster *c, raft_id id, bool *elsewhere);
pid_t local_supervisor_pid(const struct local_cluster *c);
/* Wait for the lock that keeps two `raftctl cluster start` or `stop` commands from running concurrently. Close the
 * descriptor *lock to release it. */
[[nodiscard]] int local_take_turn(const struct local_cluster *c, int *lock, struct rfs_err *err);
[[nodiscard]] int local_write_pid(const char *path, pid_t pid, struct rfs_err *err);

/* Start a node, and write its pid file. Its messages go to the descriptor `output`, or to its log file if `output` is
 * -1. */
[[nodiscard]] int local_spawn_node(const struct local_cluster *c, raft_id id, int output,
                                   pid_t *pid, struct rfs_err *err);
/* Open the file NAME-ID.log in the data directory, to append messages. Error: -errno. */
[[nodiscard]] int local_open_log(const struct local_cluster *c, const char *name, raft_id id,
                                 struct rfs_err *err);

/* Stop the cluster's nodes on this machine, and the process that supervises them. Sets *n to the number of nodes that
 * were running. Returns an exit code. */
[[nodiscard]] int local_stop_all(const struct local_cluster *c, size_t *n);
/* Start a node, after stopping it if it is running. Sets *pid. Prints errors; returns an exit code. */
[[nodiscard]] int local_restart_node(const struct local_cluster *c, const struct config_node *node,
                                     pid_t *pid);

#endif
