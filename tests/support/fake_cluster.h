/* A cluster without Raft, for tests of the client library (src/client/). Its nodes run in the
 * test's event loop, each on its own port, and share one state. Tests can make each node misbehave
 * in many ways. */
#ifndef RFS_TESTS_FAKE_CLUSTER_H
#define RFS_TESTS_FAKE_CLUSTER_H

#include "../../src/config/config.h"
#include "../../src/net/net.h"
#include "../../src/wire/codec.h"

#define FAKE_NODES_MAX 5
#define FAKE_SEEN_MAX  65536

struct fake_cluster;
struct fake_conn;
struct fake_frame;

/* A request that a node has received. */
struct fake_seen {
	uint64_t id, session, seq, lowest;
	enum fs_op_kind kind;
	uint32_t data_len;
	bool forwarded; /* through another node */
};

struct fake_node {
	struct fake_cluster *cluster;
	struct net_identity identity;
	struct net_listener *listener; /* NULL: down */
	uint64_t id;
	uint16_t port;
	struct fake_conn *conns;

	/* How the node behaves. */
	bool frozen; /* queues all frames until fake_thaw() */
	/* connections from clients stay open, but the node ignores their data and sends no
	 * answers */
	bool out_of_reach;
	bool answers_twice; /* sends every reply twice */
	bool hides_leader;  /* the node refuses requests without naming the leader */
	bool serves_reads;  /* the node also answers reads when it is not the leader */
	/* the node never answers file operations, but still status requests and keep-alives */
	bool swallows_requests;
	bool deaf_to_locks; /* ignores LOCK requests */
	/* the node closes the connection instead of executing the next request */
	bool drops_unapplied;
	/* the node executes the next request, and closes the connection without an answer */
	bool drops_applied;
	int refuse_with; /* the node refuses the next `refusals` requests with this error */
	unsigned refusals;
	uint64_t slow_sync_us; /* not 0: its status says that its disk is this slow */
	/* id of the node that this node names as the leader; 0: it names the real leader */
	uint64_t believes;
	bool is_cut_off; /* its status names no leader */

	/* index of the oldest change that the node can report to watches; 0: it can report all */
	uint64_t events_from;
	/* the node reports to clients with a watch that the cluster has no leader */
	bool leaderless;
	struct wire_status_request question; /* the latest one */
	struct wire_seen_answer answer;      /* to it; WIRE_SEEN_LOST is sent once */
	struct wire_fingerprint state;       /* in each reply */

	struct fake_frame *waiting; /* frames that arrived while the node was frozen */
	struct fake_seen *seen;     /* all requests that it has handled */
	size_t n_seen, n_waiting, n_statuses, n_keep_alives, n_accepted, n_watches;
	/* number of connections whose client wants this node to forward its requests to the
	 * leader */
	size_t n_forwards;
};

struct fake_effect {
	uint64_t session, seq, value;
};

/* A request for a lock. There is only one lock, and another client has it. So every request waits
 * until the test calls fake_grant(), or the client cancels the request. */
#define FAKE_LOCKS_MAX 16
enum fake_lock_state { FAKE_LOCK_WAITS, FAKE_LOCK_GRANTED, FAKE_LOCK_CANCELLED };
struct fake_lock {
	uint64_t session, seq;
	enum fake_lock_state state;
	/* the connection that gets the answer when the lock is granted; NULL: none */
	struct fake_conn *conn;
	uint64_t req_id;
};

struct fake_cluster {
	uv_loop_t *loop;
	struct net_limits limits;
	struct fake_node nodes[FAKE_NODES_MAX]; /* node id - 1 */
	/* the answer to a status request lists the first `n_members` nodes */
	size_t n_nodes, n_members;
	uint64_t leader, term; /* leader 0: there is none */
	uint32_t old_version;  /* not 0: the replies show this protocol version */
	uint64_t sessions[64]; /* the open sessions */
	size_t n_sessions, n_opened, n_closed;
	uint64_t next_session, lowest;
	struct fake_effect *effects; /* the applied changes */
	size_t n_effects, n_duplicates, n_below_lowest;
	struct fake_lock locks[FAKE_LOCKS_MAX]; /* locks[i] is request number i + 1 */
	size_t n_locks;
	/* number of calls of fake_change(); watches report these changes with the indexes 1, 2, 3,
	 * … */
	uint64_t n_changes;
	unsigned stopping;
};

/* Start a fake cluster of `n` nodes. Node 1 is the leader. */
struct fake_cluster *fake_cluster_new(uv_loop_t *loop, const char *name, size_t n);
/* free the cluster; this runs the event loop until all connections are closed */
void fake_cluster_free(struct fake_cluster *f);

struct fake_node *fake_node(struct fake_cluster *f, uint64_t id);
struct config_node fake_address(struct fake_cluster *f, uint64_t id);
/* Begin a new term in which node `id` is the leader. With id 0, there is no leader. */
void fake_elect(struct fake_cluster *f, uint64_t id);
/* stop the node as with kill -9; runs the event loop until it is down */
void fake_stop(struct fake_node *n);
void fake_start(struct fake_node *n); /* start it again, on the same port */
void fake_thaw(struct fake_node *n);  /* let a frozen node continue; it handles the queued frames */
void fake_announce(struct fake_node *n); /* send all clients a status that they have not asked for */
void fake_drop_conns(struct fake_node *n);
/* Make one more change. All nodes that are not frozen report it to the clients that watch. */
void fake_change(struct fake_cluster *f);
void fake_expire_sessions(struct fake_cluster *f);
/* Grant the lock to request number `asked`, with the token 1000 + asked. Without `notify`, the
 * client gets no message about this, and must ask again. */
void fake_grant(struct fake_cluster *f, uint64_t asked, bool notify);
/* Forget which client waits for lock request number `asked`, so that this client gets no answer. */
void fake_forget(struct fake_cluster *f, uint64_t asked);

#endif
