/* Detects nodes that have lost their data.
 *
 * Such a node comes back with an empty log and has forgotten its votes. Under its old id it could
 * vote a second time in a term, and help to elect a leader that lacks committed entries (this
 * happened in RethinkDB, issue 5289). But its new data directory has a new random number, its
 * incarnation. Each node records those of the others, and accepts no votes or acknowledgements from
 * a node with a new one until that node has been removed from the cluster and added again.
 *
 * The records are in a file of the data directory: a line for each node with its id and,
 * in hexadecimal, its incarnation; the last line is a checksum. The configuration in the log
 * contains the incarnations too, for nodes that have not been connected yet.
 *
 * The first configuration of a cluster that was set up by hand has none. So the nodes also pass on the voters'
 * incarnations in their comparisons, which precede the Raft messages on each connection. */
#ifndef RFS_REPLICA_INCARNATIONS_H
#define RFS_REPLICA_INCARNATIONS_H

#include "../core/core.h"

struct incarnations;

struct incarnations *incarnations_new(struct core *core);
void incarnations_free(struct incarnations *in);
/* Read the file if it exists. Errors: RFS_ECORRUPT, -errno. */
[[nodiscard]] int incarnations_load(struct incarnations *in, struct rfs_err *err);

/* Check whether to accept the message `m` from this incarnation of its sender. `is_rolled_back` describes this node.
 * Returns 0 or RFS_EIDENTITY, or an error of the disk. On an error, the caller must close the connection. */
[[nodiscard]] int incarnations_check(struct incarnations *in, uint64_t incarnation,
                                     const struct raft_msg *m, bool is_rolled_back,
                                     struct rfs_err *err);

/* Set m->voters. */
void incarnations_share(const struct incarnations *in, struct wire_comparison *m);
/* Record those of m->voters whose incarnations the configuration lacks. If this node has recorded a different one, the
 * voter has had two disks, and both are refused. Errors: those of the disk; the caller must then drop `m`. */
[[nodiscard]] int incarnations_learn(struct incarnations *in, raft_id from, uint64_t incarnation,
                                     const struct wire_comparison *m, struct rfs_err *err);

/* Update the recorded incarnations from the committed `conf`. Delete those of former members. */
void incarnations_update(struct incarnations *in, const struct raft_conf *conf);
/* Call this at the start. It repeats the last update, which may not have reached the file. */
void incarnations_begin(struct incarnations *in);
/* Add the incarnations that `conf` lacks, as far as they are known, before it is proposed. */
void incarnations_fill(const struct incarnations *in, struct raft_conf *conf);

/* The incarnation of a member, from the configuration or from the records; 0: unknown. */
uint64_t incarnations_find(const struct incarnations *in, raft_id id);
/* The recorded incarnation of node `id`; 0: none. */
uint64_t incarnations_of(const struct incarnations *in, raft_id id);
size_t incarnations_count(const struct incarnations *in); /* of the recorded nodes */
raft_id incarnations_id_at(const struct incarnations *in, size_t i); /* `i` is below that count */

#endif
