/* The first members of a cluster: the nodes that cluster.toml names when a node is started for the
 * first time.
 *
 * The file `founders` in the data directory stores their ids. If each start read them from
 * cluster.toml instead, a change of that file could make nodes count different majorities, and a
 * term could have two leaders. The addresses are still read from cluster.toml, so that all nodes
 * can be moved to other ports. After the first membership change, the log contains the
 * configuration, and this file is not used any more. */
#ifndef RFS_DATADIR_FOUNDER_IDS_H
#define RFS_DATADIR_FOUNDER_IDS_H

#include "../config/config.h"

struct raft_conf;

struct founder_ids {
	raft_id ids[CONFIG_NODES_MAX];
	size_t n;
};

/* Read the ids of the first members from the data directory `dir`. After an error, `out` has the ids that were read
 * before it. Errors: -ENOENT: the directory has no such file; RFS_ECORRUPT; -errno. */
[[nodiscard]] int founder_ids_read(const char *dir, struct founder_ids *out, struct rfs_err *err);
/* Store the ids of all nodes of `cfg`, atomically. Error: -errno. */
[[nodiscard]] int founder_ids_write(const char *dir, const struct config *cfg, struct rfs_err *err);
/* For `raftd --bootstrap`: create `dir`, and store the ids there. If root runs this, the owner of the nearest existing
 * directory gets the new files. Errors: RFS_EIDENTITY: a node has run in `dir`; -errno. */
[[nodiscard]] int founder_ids_prepare(const char *dir, const struct config *cfg,
                                      struct rfs_err *err);

/* Make the founders the voters of the empty `conf`. If `cfg` does not name a founder, its address
 * stays empty. Returns 0, or the id of a founder whose address is too long. */
raft_id founder_ids_to_conf(const struct founder_ids *founders, const struct config *cfg,
                            struct raft_conf *conf);

/* Whether node `id` was added to the cluster file after the cluster's first start, and has never run on this machine.
 * This is assumed if the node has no directory in cfg->data_directory, and another node's directory there has a file
 * `founders` that does not list `id`. */
bool founder_ids_is_stranger(const struct config *cfg, raft_id id);

#endif
