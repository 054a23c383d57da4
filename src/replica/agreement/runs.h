/* Keeps a clone from acting as the node that it was copied from.
 *
 * A clone has the id, the incarnation and the key of the original. So each process of a node chooses
 * a random number, its *run*, and names it in its hellos. A clone that was made with the memory even has
 * the same run. But a process keeps only one connection to each other node. So this node accepts
 * messages of another node from one connection only, and refuses a second one while the first one
 * answers. A node that restarts closes its connections, so it is not delayed.
 *
 * If two processes claim to be the same node, this node accepts the one that its own outgoing connection reaches.
 * That is the original, because this node first tries the address in the log.
 *
 * A node knows that it is a clone if the others keep refusing it, or if it finds another process with
 * its id at its address in the log. It then serves no data, and stays away from the other nodes, so
 * that it does not take over while the original restarts. A restart of the clone ends that. */
#ifndef RFS_REPLICA_RUNS_H
#define RFS_REPLICA_RUNS_H

#include "../core/core.h"

struct runs;

struct runs *runs_new(struct core *core);
void runs_free(struct runs *rs);

/* ---- other nodes; replica.h describes these ---- */

int runs_check(struct runs *rs, const struct replica_run *run, const char *from,
               struct rfs_err *err);
bool runs_accept(struct runs *rs, const struct replica_run *run);
bool runs_hear(struct runs *rs, const struct replica_run *run);
/* Returns whether this node had accepted that connection. */
bool runs_close(struct runs *rs, const struct replica_run *run);
/* This node has connected to the process `run`. Returns true if it had accepted a different process of that node
 * before. The address that the other process has announced must then be forgotten. */
bool runs_reach(struct runs *rs, const struct replica_run *run);
void runs_lose(struct runs *rs, raft_id id); /* the connection that this node has opened */

/* ---- this node ---- */

void runs_note_refusal(struct runs *rs);
void runs_set_original_found(struct runs *rs, bool is_found);
void runs_note_own_clone(struct runs *rs, const char *from);
bool runs_is_clone(const struct runs *rs);

/* Set m->run and m->clone_at. */
void runs_get_status(const struct runs *rs, struct wire_member *m);

#endif
