/* Keeps a *clone*, such as a copied virtual machine, from acting as the node that it was copied from.
 *
 * A clone has the id, the incarnation and the key of the original. So each process of a node chooses a random number,
 * its *run*, and sends it in the first message (the hello) of each connection. A clone that was copied together with
 * its memory even has the same run. But a process keeps only one connection to each other node. So this node accepts
 * messages of another node from one connection only, and refuses a second one while the first one answers. A node that
 * restarts closes its connections, so it is not delayed.
 *
 * If two processes claim to be the same node, this node accepts the one that its own outgoing connection reaches. That
 * is the original, because this node first tries the address in the log.
 *
 * A node knows that it is a clone if the others keep refusing it while they reach another process at its address in the
 * log, or if it finds that process itself.
 * It then serves no data, and stays away from the other nodes, so that it does not take over while
 * the original restarts. That lasts until the clone is restarted. */
#ifndef RFS_REPLICA_RUNS_H
#define RFS_REPLICA_RUNS_H

#include "../core/core.h"

struct runs;

struct runs *runs_new(struct core *core);
void runs_free(struct runs *rs);

/* ---- other nodes (replica.h has the contracts, beginning at replica_check_run()) ---- */

[[nodiscard]] int runs_check(struct runs *rs, const struct replica_run *run, const char *from,
                             struct rfs_err *err);
bool runs_accept(struct runs *rs, const struct replica_run *run);
bool runs_hear(struct runs *rs, const struct replica_run *run);
/* Call this when an incoming connection has closed. Returns whether it was the accepted one of its node. */
bool runs_close(struct runs *rs, const struct replica_run *run);
/* Call this when this node has connected to the process `run` of another node. Returns true if a different process was
 * accepted as that node before. The caller must then forget the address that the earlier process has announced. */
bool runs_reach(struct runs *rs, const struct replica_run *run);
/* Call this when the connection that this node has opened to node `id` is lost. */
void runs_lose(struct runs *rs, raft_id id);

/* ---- this node ---- */

void runs_note_refusal(struct runs *rs);
void runs_set_original_found(struct runs *rs, bool is_found);
void runs_note_own_clone(struct runs *rs, const char *from);
bool runs_is_clone(const struct runs *rs);

/* Fill in the status of member m->id: the random id of its accepted process (m->run), and where a clone of it was seen
 * (m->clone_at). */
void runs_get_status(const struct runs *rs, struct wire_member *m);

#endif
