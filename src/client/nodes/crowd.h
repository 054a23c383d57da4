/* Spares a leader that has many clients.
 *
 * In such a *crowd*, the client chooses one follower for its background work: the watches and reads that no program waits
 * for. The reads are still linearizable, because the follower asks the leader for the commit index, once for all its
 * clients. If no follower is fit for that, the leader does the work. */
#ifndef RFS_CLIENT_CROWD_H
#define RFS_CLIENT_CROWD_H

#include "leader.h"

struct crowd {
	struct client_core *core;
	struct requests *requests;
	const struct leader *leader;
	struct link *follower; /* NULL: none */
	uint64_t targets;      /* leader.targets in the last turn */
	uint64_t choose_at_ms; /* the earliest time to choose another one */
	/* The follower must report by `due_ms` that it has applied the entry `due_index`. */
	uint64_t due_index, due_ms;
};

/* Whether a node, or the leader, has at least client_opts.crowd_min clients. */
bool crowd_is_at(const struct link *l);
bool crowd_surrounds(const struct leader *ld);
/* The follower that shall answer `r`, or NULL. */
struct link *crowd_follower_for(const struct crowd *cr, const struct client_req *r);
/* If `l` is the follower, stop using it, and send its requests to the leader. */
void crowd_leave(struct crowd *cr, const struct link *l);
/* The node `l` has sent events, and has applied the log up to `applied`. */
void crowd_note_applied(struct crowd *cr, const struct link *l, uint64_t applied);
/* This part needs no turns of its own: a client with background work has one at least each second. */
void crowd_work(struct crowd *cr, bool has_background_work);

#endif
