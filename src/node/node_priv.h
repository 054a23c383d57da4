/* Runs a replica (src/replica/replica.h) on libuv, with connections, files and time. All decisions
 * of a node are in src/replica/. Each file uses only those below it:
 *
 *   node.c       start, and the turns of the event loop
 *   host.c       the functions in struct replica_shell
 *   keyring.c    the functions in struct replica_keyring: keys and certificates
 *   founders.c   the first configuration of a cluster
 *   event_log.c  log messages about elections, the membership and so on
 *   stop.c       transfers the leadership, and closes everything
 *   web.h        metrics and the web page
 *   conn.c       accepted connections, from clients and other nodes
 *   forward.c    forwards the messages of clients that cannot reach the leader
 *   dial_back.c  tests a new connection to another member, for a client
 *   etcd_api.c   starts etcd's API (src/api/)
 *   peer.c       connections to other nodes
 *   enrollment.c  requests of hosts that join or leave
 *   clone.c      whether this node is a clone
 *   splits.c     carries the reports about a split, and saves changes
 *   own_address.c  the address on which this node listens
 *   files.c      limits for file descriptors
 *   state.c      the time, the disk's room, and freeing the node */
#ifndef RFS_NODE_NODE_PRIV_H
#define RFS_NODE_NODE_PRIV_H

#include <utlist.h>
#include "../datadir/datadir.h"
#include "../config/config.h"
#include "../api/api.h"
#include "../base/log.h"
#include "../metrics/histogram.h"
#include "../net/carrier.h"
#include "../replica/replica.h"

#define NODE_MAGIC      0x6e6f6465u
#define NODE_CONN_MAGIC 0x6e636f6eu

/* How long the event loop applies log entries before it reads input again. */
#define NODE_TURN_APPLY_MS 20u
/* Above these limits, stop reading from a client: unanswered requests, and unsent answers. */
#define NODE_CLIENT_REQUESTS_MAX 1024u
#define NODE_CLIENT_QUEUE_BYTES  (8u << 20)
/* Limits for forwarded clients: their number, and the unsent bytes in each direction. */
#define NODE_FORWARDS_MAX        256u
#define NODE_FORWARD_QUEUE_BYTES (1u << 20)

struct node_dial_back; /* dial_back.c */
struct node_forward; /* forward.c */
struct node_opts;    /* node.h */

/* An accepted connection, from a client or another node. */
struct node_conn {
	uint32_t magic;
	struct node *node;
	struct net_conn *net;
	uint64_t peer_id; /* 0: a client */
	struct replica_run run; /* of another node */
	struct replica_client *client; /* the client; NULL: another node, or a forwarded client */
	struct node_forward *forward;  /* not NULL: a forwarded client */
	struct node_dial_back *dial_back; /* the one for which the client waits, or NULL */
	bool paused;                   /* not reading from this client, which is over a limit */
	bool dirty;                    /* the connection has bytes to send when the turn ends */
	struct node_conn *prev, *next; /* node->conns */
	struct node_conn *dirty_prev, *dirty_next;   /* node->dirty */
	struct node_conn *paused_prev, *paused_next; /* node->paused */
};

/* Another node, and the connection over which this node sends to it. */
struct node_peer {
	uint32_t magic;
	struct node *node;
	raft_id id;
	/* These three: the address of the connection, or of the last attempt. */
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;
	char address[WIRE_TEXT_MAX];
	char recorded[WIRE_TEXT_MAX];    /* in the configuration in force */
	char api_address[WIRE_TEXT_MAX]; /* from its last hello; "": unknown */
	struct net_conn *net;            /* NULL while waiting to connect again */
	bool up;
	int end_code;    /* of the last connection */
	bool is_refused; /* the last connection has ended with a refusal */
	int logged_error; /* last logged error of connecting; 0: connected since then */
	uint64_t down_ms; /* since when there is no connection */
	bool member;      /* a cluster member; others are removed from n->peers at leave_ms */
	bool dropped;     /* removed from n->peers; freed when its libuv handles are closed */
	uint64_t leave_ms;
	uint32_t retry_span_ms; /* see retry_ms() */
	struct log_limit changes;
	uv_timer_t retry;
	struct node_peer *prev, *next;
};

/* The search for the original of this node: see clone.c. */
struct node_probe {
	struct net_identity identity;
	struct net_conn *conn; /* NULL: no attempt is in progress */
	char address[WIRE_TEXT_MAX], host[CONFIG_HOST_MAX + 1];
	bool has_reached_self, has_found;
	uint64_t due_ms;
	char logged_clone[NET_NAME_BYTES]; /* the last host that has found this node as its original */
};

/* Counters since the start of the process, besides those in struct replica_counts. */
struct node_counts {
	uint64_t elections, terms_led, accepted, snapshots_needed, snapshots_installed;
	struct histogram apply; /* µs for applying log entries in one turn of the event loop */
};

struct node {
	uint32_t magic;
	bool are_rules_evadable; /* the cluster is restricted, and this node does not require TLS */
	uv_loop_t *loop;
	struct config config;
	raft_id id;
	struct datadir dir;
	void (*on_fatal)(void *ctx, const struct rfs_err *err);
	void (*on_leader)(void *ctx, raft_id leader);
	void *ctx;
	void (*on_takeover)(void *ctx, const char *dir, const struct raft_conf *conf, raft_term term_step);
	uint64_t saved_date_ms, save_date_at_ms; /* see save_current_date() */

	struct replica *replica;
	uv_async_t log_news; /* the log has written something */
	uv_timer_t wake;     /* starts the next turn at replica_wake_ms() */
	uv_prepare_t end_of_turn;

	struct tls_context *tls;
	bool has_roster; /* the cluster manages its certificates */
	struct net_identity identity;
	struct net_limits limits;
	struct net_listener *listener; /* NULL: is_isolated */
	struct net_listener *spare;    /* at config_spare_host(); NULL: it was never needed */
	bool is_isolated;              /* see node_opts.missing_host */
	struct net_traffic traffic;
	struct config_node self; /* this node's addresses */
	char address[WIRE_TEXT_MAX]; /* the announced one */
	bool has_listen_option, is_address_configured; /* see replica_set_address() */
	bool is_address_gone;                          /* at the last check */
	uint64_t address_check_ms;                     /* when the next check is due */
	int unlogged_missing; /* why the address is missing; 0: it is not, or that was logged */
	struct node_probe probe;
	struct carrier carrier;
	bool was_clone; /* in the last turn */
	struct node_peer *peers;
	struct node_conn *conns, *dirty, *paused;
	struct node_forward *forwards;
	unsigned n_forwards, forwards_max;
	unsigned n_dial_backs;
	struct log_limit bad_frames;

	struct node_counts counts;
	struct node_web *web; /* NULL: no metrics */
	struct api *api;
	unsigned api_files_max;

	/* stopping */
	bool failed, stopping;
	bool leaving;        /* the node transfers the leadership before it stops */
	uv_timer_t handover; /* limits the time of this transfer */
	/* Number of handles, jobs and connections that must end before the node can be freed. */
	unsigned closing;
	void (*stopped)(void *ctx);
	void *stopped_ctx;
};

/* state.c */
/* Call this when something that n->closing counts has ended. The last call frees the node. */
void node_closed_one(void *node);
/* Pass the current time to the replica. Call this before each event for the replica. */
void node_set_time(struct node *n);
/* The size and the free space of the disk. Returns false, and sets nothing, on an error. */
uint64_t node_disk_id(const struct node *n); /* for replica_opts.disk_id */
bool node_disk_room(void *node, uint64_t *total_bytes, uint64_t *free_bytes);
void node_commit_btrfs(void *node);
bool node_is_ready(const struct node *n);       /* whether the node knows a leader */
void node_mark_conn_dirty(struct node_conn *c); /* it has bytes to send */

/* stop.c */
void node_stop_now(struct node *n); /* also after a failed start; frees `n` later */
void node_leader_changed(struct node *n, raft_id leader); /* 0: unknown */

/* host.c */
struct replica_shell node_shell(struct node *n);

/* founders.c */
/* Get the members that the cluster was founded with; none if this node was or must be added later.
 * Errors: RFS_ECONFIG, RFS_ECORRUPT, -errno. */
[[nodiscard]] int founders_conf(void *node, struct raft_conf *conf, struct rfs_err *err);
/* Refuse to found a cluster on a network without `raftd --bootstrap`. Call this before the log is opened. Error:
 * RFS_EIDENTITY. */
[[nodiscard]] int founders_check_start(const struct node *n, struct rfs_err *err);
/* Warn about nodes in cluster.toml that are not members. Call this after the log was read, as it
 * has the latest configuration. Error: RFS_ECONFIG: a member has no address. */
[[nodiscard]] int founders_check(const struct node *n, struct rfs_err *err);

/* own_address.c */
/* config_tls_check_node() for the addresses that are known before the data directory is touched. */
[[nodiscard]] int own_address_check_given(const struct node *n, const struct node_opts *opts,
                                          struct rfs_err *err);
/* Set n->self: see `listen`, `advertise`, `metrics` and `api` in struct node_opts. Errors: RFS_ECONFIG, and those
 * of listen_probe(). */
[[nodiscard]] int own_address_find(struct node *n, const struct node_opts *opts,
                                   struct rfs_err *err);
void own_address_log(const struct node *n); /* where the node listens */
/* No original has answered. If the address is missing, log that once, with the advice to move. */
void own_address_log_missing(struct node *n);

/* clone.c */
struct replica_run clone_run_of(const struct net_conn *c);
/* See net_identity.judge_hello. */
[[nodiscard]] int clone_check_hello(void *node, const struct wire_hello *h, const char *name,
                                    struct rfs_err *err);
void clone_take_client(struct node *n, const struct net_peer *peer); /* it may be a clone */
void clone_look_for_original(struct node *n);                        /* if there is a reason */
void clone_work(struct node *n);                                     /* in each turn */

/* splits.c */
void node_splits_start(struct node *n); /* sets its fields of n->identity */
void node_carry_split(void *node, const char *address, const struct wire_split *m);
[[nodiscard]] int node_save_changes(void *node, const char *name, raft_index newest,
                                    struct rfs_err *err);

/* keyring.c */
extern const struct replica_keyring node_keyring;

/* enrollment.c */
/* See net_identity.answer_enrollment. */
void node_answer_enrollment(void *node, const struct net_peer *peer,
                            const struct wire_enrollment *ask, struct buf *out);
/* If a host asks to add its own node, but its release is too old to talk to the other nodes, answer with
 * the reason and return true. */
bool node_refuse_old_joiner(const struct node_conn *c, const struct wire_admin *ask);

/* files.c */
/* Raise the process's limit of open files, and set n->limits. Errors: -EMFILE: it is too low. */
[[nodiscard]] int node_share_files(struct node *n, struct rfs_err *err);

/* peer.c */
void peers_update(void *node, const struct raft_conf *conf); /* connect to its members */
void peer_send(void *node, raft_id to, const struct wire_message *m);
struct node_peer *peer_by_id(const struct node *n, raft_id id);
void peers_add_listed(struct node *n); /* pass the addresses of the cluster file to the replica */
void peer_retry_now(struct node_peer *p);
/* Check that a member is a witness exactly if the configuration says so. Error: RFS_EIDENTITY. */
[[nodiscard]] int peer_check_kind(const struct node *n, const struct net_peer *peer,
                                  struct rfs_err *err);
/* The process `run` of another node has connected to this node. */
void peer_take_hello(struct node *n, const struct net_peer *from, const struct replica_run *run);
void peers_flush(struct node *n);
void peers_stop(struct node *n);

/* links.c */
extern const struct replica_links node_links;

/* conn.c */
extern const struct net_handler node_accept_handler;
void conns_flush(struct node *n);
void conns_resume(struct node *n); /* read again from paused clients, if there is room now */

/* forward.c */
/* Forward the messages of a client that cannot reach the leader, unless this node leads. */
void forward_begin(struct node *n, struct node_conn *c);
void forward_frame(struct node_conn *c, const struct frame *fr);
void forward_client_closed(struct node_conn *c);
/* End the forwarding to all nodes except the new leader, `except`. 0: to all nodes. */
void forwards_close(struct node *n, raft_id except);
void forwards_flush(struct node *n); /* in each turn */

/* dial_back.c */
void dial_back_begin(struct node_conn *c, const struct wire_admin *ask); /* also sends the reply */
void dial_back_client_closed(struct node_conn *c);

/* event_log.c */
void event_log_notice(struct node *n, const struct raft_notice *note);

/* etcd_api.c */
[[nodiscard]] int node_api_start(struct node *n, struct rfs_err *err);
void node_api_stop(struct node *n); /* asynchronous: see n->closing */
/* If `c` comes from another node, save that node's API address for use after `c` has closed. */
void node_api_remember_address(const struct node_conn *c);

/* web.c If n->self.metrics_port is not 0. */
[[nodiscard]] int web_start(struct node *n, struct rfs_err *err);
void web_stop(struct node *n);                      /* a later turn of the loop frees it */

#endif
