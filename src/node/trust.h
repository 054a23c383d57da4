/* What a node does in a cluster that manages its own certificates (src/roster/roster.h).
 *
 *   trust.c      every node: uses the newest roster, passes it on, and renews certificates
 *   registrar.c  the leader: changes the roster when hosts join or leave, and answers requests
 *
 * A node learns a new roster from its state machine, or directly from another node. The second way
 * is needed because a node that was down may not know the leader's key yet. It then rejects the
 * leader, and cannot receive the log. */
#ifndef RFS_NODE_TRUST_H
#define RFS_NODE_TRUST_H

#include "../tls/authority.h"
#include "../tls/managed.h"
#include "node_priv.h"

struct node_trust {
	/* The roster in the state machine, and its hash. tls_managed_roster() may be newer. */
	struct roster applied;
	uint64_t applied_hash;
	struct authority authority; /* the latest authority whose key this node has had */
	uint64_t shared_ms;         /* when this node last sent the roster to the others */

	/* registrar.c */
	struct authority proposed_authority;
	/* The state of this leader when it last proposed a roster (`proposed`), and when it last
	 * found that the roster agrees with the Raft membership (`checked`). */
	struct {
		raft_term term;
		uint64_t hash; /* hash of the leader's roster at time `at_ms` */
		raft_index conf_index;
		uint64_t at_ms;
	} proposed, checked;
	uint64_t no_key_since_ms; /* 0: this node has the authority's key, or does not lead */
	struct log_limit refusals;
};

/* ---- trust.c ---- */

void trust_start(struct node *n); /* sets n->trust if the cluster manages certificates */
void trust_free(struct node *n);

/* The next functions need n->trust. */
void trust_work(struct node *n); /* at the end of each turn */
void trust_send_roster(struct node *n, const struct node_peer *to);
/* Handle the roster that another node has sent. Error: RFS_ECORRUPT. */
int trust_take_roster(struct node *n, const struct wire_roster *m, struct rfs_err *err);
/* Answer a client that asks for a newer roster or a new certificate. */
void trust_answer_renewal(struct node_conn *c, const struct wire_renewal *m);

bool trust_can_sign(const struct node *n); /* whether this node has the authority's key */
/* Append a FRAME_ROSTER for the host `h` to `out`. `with_cert`: include a new certificate. */
void trust_put_roster(struct node *n, const struct roster_host *h, bool with_cert, struct buf *out);

/* ---- registrar.c ---- */

void registrar_work(struct node *n); /* after trust_work() */
/* See net_identity.answer_enrollment. */
void registrar_answer_enrollment(void *node, const struct net_peer *peer,
                                 const struct wire_enrollment *ask, struct buf *out);
/* Answer an administrative request that concerns the roster. Returns false if the replica must
 * handle the request. This function does not need n->trust. */
bool registrar_answer_admin(struct node_conn *c, const struct wire_admin *ask);

#endif
