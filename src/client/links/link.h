/* The nodes that the client knows, and the connection to each of them. */
#ifndef RFS_CLIENT_LINK_H
#define RFS_CLIENT_LINK_H

#include "../../wire/link/quality.h"
#include "core.h"

#define CLIENT_NAME_BYTES 300u

/* A node, and the connection to it. */
struct link {
	struct links *links;
	unsigned slot; /* index in links.nodes */
	raft_id id;    /* the node's id; 0: not known yet */
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;
	/* A second address of this node, or "". The client alternates between the two addresses. */
	char other_host[CONFIG_HOST_MAX + 1];
	uint16_t other_port;
	char address[CLIENT_NAME_BYTES]; /* host:port */
	/* The address was passed to the client's API, and not learned from another node. When links.nodes is full, the
	 * client never evicts such a link. */
	bool given;

	struct client_conn *conn; /* NULL: not connected; the client connects at dial_at_ms */
	bool up;                  /* the connection is ready: both sides have sent their hello */
	uint32_t cluster_version; /* the protocol version in the node's last status */
	uint64_t cluster_id;      /* likewise; see FS_CLUSTER_EMPTY */
	bool usable;              /* the node is connected and belongs to the client's cluster */
	bool refuses_reads;       /* the node serves no data, according to its last status */
	bool lists_mounts; /* the node's status has shown that it may get the reports of mounts (presence.h) */
	bool was_up; /* the connection has been ready at least once */
	/* The client has already logged that this node refuses it, and does not log that again. */
	bool complained;
	/* The client's hello on this connection included the cluster's name. So a node that accepts the connection
	 * belongs to that cluster. */
	bool named_cluster;
	/* The status request that was sent with the hello has no reply yet. */
	bool asked_with_hello;
	uint64_t setup_ms; /* how long this connection took to become ready */
	bool tried;        /* the last connection has ended or failed, and no new one is ready */
	int refused;       /* RFS_EIDENTITY or RFS_EVERSION: the node refuses this client */
	/* The refusing peer is not the expected node, or is not trusted (rfs_err.is_stranger). */
	bool is_stranger;
	uint64_t dial_at_ms, dialed_ms; /* time of the next and of the last attempt to connect */
	uint64_t down_ms;               /* time when the connection was lost */
	/* Do not reconnect before this time, because the node seems overloaded. */
	uint64_t spared_until_ms;
	/* The pause before reconnecting to an overloaded node is random, and at most this long multiplied by
	 * links.most_clients. */
	uint32_t busy_span_ms;
	/* The upper limit of the pause before the next attempt to connect. retry_ms() doubles it after each failure. */
	uint32_t retry_span_ms;
	raft_id leader_id;  /* the leader, according to this node's last status; 0: none */
	uint64_t n_clients; /* the node's number of clients, according to its last status */
	/* When the client last chose this node to forward its messages to the leader. */
	uint64_t forward_ms;
	/* Used only for the forwarding connection (links.forward): the node that relays messages to the leader. */
	raft_id through;

	size_t n_open; /* number of requests that this node has not answered */
	/* When the client began to wait for this node's next reply. That is the time of the last reply, or of the next
	 * request if none was outstanding then. */
	uint64_t progress_ms;
	uint64_t heard_ms; /* time of the node's last message */
	uint64_t asked_ms; /* time of the unanswered status request; CLIENT_NEVER: there is none */
	uint64_t last_asked_ms; /* time of the last status request, answered or not */
	uint64_t asked_us;      /* time of the last status request, in microseconds */
	uint64_t round_trip_us; /* time from a status request to its answer; 0: unknown */
	/* If the node reports a slow disk: how much longer its syncs take than those of the other nodes. Otherwise
	 * 0. */
	uint64_t disk_lag_us;
	uint64_t avoided_until_ms; /* until then, local reads prefer other nodes */

	struct quality quality;
	int end_code; /* the error with which the previous connection ended, or 0 */
};

struct links {
	struct client_core *core;
	uint64_t most_clients; /* the highest number of clients that any node has reported */
	struct link *nodes[CONFIG_NODES_MAX];
	size_t n;
	struct link forward; /* the connection to the leader through another node; not in `nodes` */
	/* The node that other nodes name as the leader. Used only until a node confirms that it leads. */
	struct link *hinted;
	/* Until this time the client connects only to client_opts.likely_leader. */
	uint64_t others_at_ms;
	char cluster[CONFIG_NAME_MAX + 1]; /* the cluster's name; "": not known yet */
	uint64_t cluster_id; /* of the cluster whose data the client has seen; 0: not known yet */
	/* The body of each status request. It names the client's session and the newest cluster states that the client
	 * has seen (seen.h), so that the node can check that the cluster still has them. */
	struct wire_status_request question;
	uint64_t reconnects;
	uint64_t sampled_ms;  /* when links_sample() last measured the links */
	char conn_error[256]; /* why the last connection failed; "" after the leader was found */
	char refusal[256];    /* why a node last refused this client */
};

void links_init(struct links *ls, struct client_core *core);
void links_free(struct links *ls);
/* Returns the link to `node`, an address that was passed to the client's API. Adds a link if none matches. Returns NULL
 * if there are too many nodes, or if `node` is a witness that has no link. */
struct link *link_of_node(struct links *ls, const struct config_node *node);
/* Another node has reported that node `id` is at `address`. Returns the link to node `id`, and adds one if there is
 * none. Returns NULL if `id` or the address is invalid, there are too many nodes, or client_opts.only_given_nodes is
 * set. */
struct link *link_learn(struct links *ls, raft_id id, const char *address);
struct link *link_find(const struct links *ls, raft_id id, const char *host, uint16_t port);
/* Returns the link that uses `conn`, or NULL. */
struct link *link_of_conn(struct links *ls, const struct client_conn *conn);
[[nodiscard]] int links_refused(const struct links *ls); /* computes client_info.refused */

static inline bool link_is_forwarded(const struct link *l)
{
	return l == &l->links->forward;
}

/* ---- connecting ---- */

void link_dial(struct link *l);
/* Connect to all nodes now. At first, a client with client_opts.likely_leader connects only to that node. */
void links_dial_others(struct links *ls);
/* Shorten the pause before the next attempt to connect to at most CLIENT_REDIAL_HINT_MS. */
void link_dial_soon(struct link *l);
/* Node `id` was found at `host` and `port`. Unless the client is connected to that node, its next attempt to connect
 * uses this address. */
void link_redirect(struct links *ls, raft_id id, const char *host, uint16_t port);
void link_connected(struct link *l, raft_id node);
/* link_close() closes the connection, and link_disconnected() records that it has ended. The link connects again later.
 * `why` is the error, or has the code 0 if there was none. Both return whether the link was up. If so, the caller must
 * notify each part of the client that may have sent requests on it. */
bool link_close(struct link *l, const struct rfs_err *why);
bool link_disconnected(struct link *l, const struct rfs_err *why);

/* ---- messages ---- */

void link_send(struct link *l, enum frame_type type, const void *message);
/* Like link_send(), but only for use during client_turn(). The message is flushed when that call ends, so this function
 * does not schedule another client_turn(). */
void link_send_in_turn(struct link *l, enum frame_type type, const void *message);
void link_request_status(struct link *l, uint64_t id);
/* Request the node's status, unless an earlier status request is still unanswered. */
void link_ask(struct link *l);
/* The client has got data from this node, so it accepts no other cluster from now on. */
void link_note_data(struct link *l);
/* Update the link from the node's status. Returns RFS_EIDENTITY if the node belongs to another cluster; the caller must
 * then close the link. */
int link_take_status(struct link *l, const struct wire_status *st, struct rfs_err *err);
/* Returns the time at which the node is treated as unresponsive if it has not replied to the last status request.
 * CLIENT_NEVER: it has replied to all status requests. */
uint64_t link_silent_at(const struct link *l);

/* Returns when an idle timeout of `limit_ms` that started at `since_ms` expires. The timeout restarts whenever a
 * transfer on the link makes progress, and is extended on a degraded link. */
uint64_t link_limit_at(const struct link *l, uint64_t since_ms, uint64_t limit_ms);
/* Like link_limit_at(), but allows more time on a degraded link. Use this for timeouts that abort a connection or a
 * transfer, so that data must be sent again. */
uint64_t link_give_up_at(const struct link *l, uint64_t since_ms, uint64_t limit_ms);
/* Whether a transfer on this link has just made progress. */
bool link_is_moving(const struct link *l);
bool link_has_had_fault(const struct link *l);
/* Whether to try to reach the leader through another node, because the direct link `l` is connected but unreliable. */
bool link_needs_detour(const struct link *l);
/* Returns when a transfer on any link last made progress while more data was queued behind it; 0: never. */
uint64_t links_progress_ms(const struct links *ls);
/* Returns the extra time that timeouts must allow for the slowest link (quality_slack_ms()). */
uint32_t links_slack_ms(const struct links *ls);
struct wire_link links_find_worst(const struct links *ls);

/* ---- work in client_turn() ---- */

/* Measure the quality of all links, unless that was just done. Call this before checking timeouts. */
void links_sample(struct links *ls);
/* Reconnect if the next attempt is due. Returns an error if the link must be closed. */
[[nodiscard]] int link_work(struct link *l, struct rfs_err *err);
uint64_t links_due(const struct links *ls);

#endif
