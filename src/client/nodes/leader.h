/* Finds the leader.
 *
 * The `target` is the node that the client regards as the leader. A node
 * becomes the target only when its own status says that it leads, with its term. What other nodes
 * say about the leader only decides which node is asked first. While there is no target, or the
 * target does not answer, the client repeatedly asks all nodes for their status, which is a small
 * message. Requests can be large, so each one is sent only once to each target. */
#ifndef RFS_CLIENT_LEADER_H
#define RFS_CLIENT_LEADER_H

#include "../links/request.h"

struct leader {
	struct client_core *core;
	struct links *links;
	struct requests *requests;
	struct link *target; /* the node that says that it leads; NULL: no node says so */
	/* A new leader that cannot be the target yet, because it has not applied all that this client has seen; or NULL.
	 * It gets only the renewals of locks, which read no data. */
	struct link *lagging;
	raft_index lagging_applied; /* from its last status */
	uint64_t term;
	uint64_t targets;  /* incremented each time a node becomes the target */
	uint64_t heard_ms; /* when the leader's last message arrived */
	uint64_t no_target_since_ms;
	/* When the leader last reported that it is busy (wire_status.is_busy), or was catching up; 0: never. */
	uint64_t busy_ms;
	uint64_t ask_at_ms; /* time when the client will ask all nodes who leads */
	/* How long to wait before asking a lagging leader for its status again. The leader lags if it has not yet
	 * applied a change that this client has already seen (seen.h). */
	uint64_t check_again_ms;
	/* Answers to status requests with ids up to this one are outdated, so the client does not choose its leader
	 * from them. */
	uint64_t outdated_id;
};

/* Whether keep-alives or administrative requests are waiting for the leader. They are not in `requests`, which has only
 * file operations. */
struct leader_need {
	bool is_waiting; /* a keep-alive or an administrative request has no answer yet */
	bool in_doubt;   /* the leader is late to answer a keep-alive */
};

void leader_take_status(struct leader *ld, struct link *l, const struct wire_status *st);
/* Look for the leader after node `l` has refused a request because it does not lead. `leader`: the
 * leader that this node names; 0: none. */
void leader_refused(struct leader *ld, struct link *l, raft_id leader, const char *leader_address);
/* Forget the leader, and ask all nodes again. Call this after replacing the cluster states in links.question (seen.h),
 * because the leader must confirm the new ones. */
void leader_choose_again(struct leader *ld);
void leader_link_lost(struct leader *ld, const struct link *l);
/* Returns when the cluster last showed progress that restarts the timeouts of requests (client_opts.timeouts); 0:
 * never. */
uint64_t leader_restart_ms(const struct leader *ld);
void leader_work(struct leader *ld, struct leader_need need);
uint64_t leader_due(const struct leader *ld, struct leader_need need);

#endif
