/* Converts the cluster file of another Raft system to a cluster.toml. */
#ifndef RFS_RAFTCTL_ADMIN_FOREIGN_CONFIG_H
#define RFS_RAFTCTL_ADMIN_FOREIGN_CONFIG_H

#include <stddef.h>
#include "../../base/buf.h"
#include "../../base/err.h"

/* Read the file `path`, append the text of a cluster.toml to `toml`, and set `n_nodes`. The file
 * has one of two forms:
 *
 *   lines  ID HOST PORT, or ID HOST:PORT. Blank lines and comments after # are ignored.
 *   JSON   an object with "nodes", an array of objects with id, host and port, or with id and
 *          address ("host:port"). Optional: election_timeout_ms (a number, [min, max] or
 *          {min, max}), heartbeat_interval_ms, data_directory, name.
 *
 * The ids of raftfs begin with 1. If a node has the id 0, all ids are raised by one.
 *
 * Error: RFS_ECONFIG; the message names the file, and the line or the key. */
[[nodiscard]] int foreign_config_convert(const char *path, struct buf *toml, size_t *n_nodes,
                                         struct rfs_err *err);

#endif
