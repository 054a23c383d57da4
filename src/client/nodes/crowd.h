/* Reduces the load on a leader that has a *crowd*: a large number of clients.
 *
 * Each client in a crowd chooses one follower for its background work: the watches and reads that no program is waiting
 * for. The reads are still linearizable, because the follower asks the leader for the commit index, with one request
 * for all its clients. If no follower is suitable, the leader does the work. */
#ifndef RFS_CLIENT_CROWD_H
#define RFS_CLIENT_CROWD_H

#include "leader.h"

struct crowd {
	struct client_core *core;
	struct requests *requests;
	const struct leader *leader;
	/* The follower that serves this client's background reads and watches; NULL: none. */
	struct link *follower;
	/* A copy of leader->targets, a counter that grows each time the client finds a leader. crowd_work() compares
	 * the two to detect a change of leader. */
	uint64_t targets;
	uint64_t choose_at_ms; /* the earliest time at which to choose another follower */
	/* The follower must report by `due_ms` that it has applied the log entry `due_index`. Otherwise it lags too
	 * much, and the client stops using it. */
	uint64_t due_index, due_ms;
};

/* Whether a node has so many clients (client_opts.crowd_min or more) that each client should try to reduce the node's
 * load. crowd_is_at() checks the node `l`, and crowd_surrounds() checks the leader.
 *
 * In a crowd, an idle mount renews its cache lease every 0.75 s instead of every 0.33 s. It sends its keep-alives and
 * its reports for `raftctl status` in the packet of a renewal. It reports every 3 s instead of every second that it
 * uses no removed file. With or without a crowd, the renewals that arrive within 20 ms share one read round. The
 * simulator's setting `crowd` lowers crowd_min to a few clients. */
bool crowd_is_at(const struct link *l);
bool crowd_surrounds(const struct leader *ld);
/* If `r` is a background request (no program waits for it), returns the follower to send it to. Returns NULL for other
 * requests, or if no follower is chosen. */
struct link *crowd_follower_for(const struct crowd *cr, const struct client_req *r);
/* If `l` is the follower that serves the background requests, stop using it, and resend those requests to the
 * leader. */
void crowd_leave(struct crowd *cr, const struct link *l);
/* Call this when the node `l` sends watch events and reports that it has applied the log up to `applied`. If `l` is
 * cr->follower and lags too much, the client stops using it. */
void crowd_note_applied(struct crowd *cr, const struct link *l, uint64_t applied);
/* Choose a follower to serve background reads and watches, or stop using one that has become unsuitable. client_turn()
 * calls this. No timer is needed, because client_turn() runs at least once a second while there is background work. */
void crowd_work(struct crowd *cr, bool has_background_work);

#endif
