/* A client reports the states of the data that it has seen (src/client/seen.h). This checks whether this node has had
 * these states too. If not, the cluster may have been rolled back. */
#ifndef RFS_REPLICA_SEEN_CHECK_H
#define RFS_REPLICA_SEEN_CHECK_H

#include "lineage.h"

/* The states that one connected client has seen. All zeros means that it has reported none. */
struct seen_check {
	/* `core` and `lineage` are NULL until the client's first status request. */
	struct core *core;
	const struct lineage *lineage;
	struct wire_fingerprint seen[WIRE_SEEN_KINDS]; /* from the client's latest status request */
	bool is_open; /* not all states in `seen` have been confirmed yet */
	/* After the client's request, the leader asks a quorum to confirm its leadership. This is the number of that
	 * read round, or 0 if none was needed. */
	uint64_t round;
	raft_index sent; /* index of the latest fingerprint sent to the client */
};

/* Check the states that a client reports in its status request. `passed_round` is the last completed read round, in
 * which a quorum has confirmed the leader.
 *
 * If a leader lacks one of the states, the caller must start a new read round, and store its number in s->round if that
 * is 0. A later request then gets the final verdict. */
struct wire_seen_answer seen_check_answer(struct seen_check *s, struct core *core,
                                          const struct lineage *lineage,
                                          const struct wire_status_request *q,
                                          uint64_t passed_round);
/* Whether the client has seen a state that this node has certainly never had. The node must then send it no data. */
bool seen_check_differs(struct seen_check *s);
/* Get the fingerprint of this node's state, to send with a reply or an event. `out` stays empty if the client has it
 * already. It also stays empty until this node has verified that it once had the state that the client saw last. The
 * client would replace its old fingerprint by the new one, and so lose the evidence of a rollback. */
void seen_check_get_news(struct seen_check *s, struct wire_fingerprint *out);

#endif
