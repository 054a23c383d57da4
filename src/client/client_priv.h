/* Declarations shared by the files of the client.
 *
 *   client.c       create and close a client; the work of each turn of the loop
 *   request.c      requests: their lists, deadlines, and how they end
 *   link.c         the connection to one node
 *   route.c        find the leader, and send requests
 *   forward.c      reach the leader through another node
 *   chosen_node.c  client_choose()
 *   session.c      open the session and keep it alive
 *   lock.c         requests that wait for a lock
 *   caching.c      keep a lease (lease.h), so that the cache (cache.h) can answer reads
 *   renewal.c      renew the certificate of a host without a node
 *   survey.c       ask all nodes for their status
 *   admin.c, watch.c, backup.c  the functions of client.h with these names
 *
 * Sending. Public functions only put their request into a list, and call client_schedule(). This
 * starts an idle handle, whose callback sends once in the next turn of the loop. An active idle
 * handle keeps the loop from blocking, so the work begins at once, and all requests of one turn are
 * sent in one write. A request that cannot be sent yet waits in one of the lists of `enum
 * req_where`.
 *
 * Finding the leader. The `target` is the node that the client regards as the leader. A node
 * becomes the target only when its own status says that it leads, with its term. What other nodes
 * say about the leader only decides which node is asked first. While there is no target, or the
 * target does not answer, the client repeatedly asks all nodes for their status, which is a small
 * message. Requests can be large, so each one is sent only once to each target. */
#ifndef RFS_CLIENT_CLIENT_PRIV_H
#define RFS_CLIENT_CLIENT_PRIV_H

#include <utlist.h>
#include "../base/hash.h"
#include "../net/net.h"
#include "client.h"

#define CLIENT_MAGIC       0x636c6e74u
#define CLIENT_LINK_MAGIC  0x6c696e6bu
#define CLIENT_REQ_MAGIC   0x72657175u
#define CLIENT_ADMIN_MAGIC 0x61646d6eu

/* While a connection has more unsent bytes than this, further requests wait in the client. */
#define CLIENT_QUEUED_BYTES_MAX (32u << 20)
/* Requests are sent at the end of the loop's turn, or as soon as this many bytes are waiting. */
#define CLIENT_FLUSH_BYTES (1u << 20)

#define CLIENT_TIMEOUT_MS_MAX (1ull << 40) /* the longest timeout of a request */

/* The client connects to a node again after a random time from MIN to MAX; after ALIEN if the node
 * refuses this client permanently; after HINT if another node says that this node leads. */
#define CLIENT_REDIAL_MIN_MS   20u
#define CLIENT_REDIAL_MAX_MS   500u
#define CLIENT_REDIAL_ALIEN_MS 2000u
#define CLIENT_REDIAL_HINT_MS  100u

/* If the leader answers no request for this time, the client asks all nodes who leads. */
#define CLIENT_DOUBT_MS 400u
/* If a node sends nothing for this time after a status request, the client connects to it again. */
#define CLIENT_SILENT_MS 3000u
/* If the client cannot reach the leader for this time, it sends requests through another node. */
#define CLIENT_DIRECT_MS 200u
/* If the leader does not answer through a forwarding node in this time, try the next node. */
#define CLIENT_FORWARD_MS 1000u

/* The interval at which the client asks all nodes who leads. While no leader is known, it is
 * CLIENT_ASK_MS for the first CLIENT_ASK_FAST_MS, then CLIENT_ASK_SLOW_MS, and CLIENT_ASK_IDLE_MS
 * if no request is waiting. While the known leader does not answer, it is CLIENT_ASK_DOUBT_MS. */
#define CLIENT_ASK_MS       25u
#define CLIENT_ASK_SLOW_MS  250u
#define CLIENT_ASK_IDLE_MS  1000u
#define CLIENT_ASK_DOUBT_MS 100u
#define CLIENT_ASK_FAST_MS  2000u

/* If no leader is known for this time, the client accepts a leader of an older term, because the
 * cluster may have been created anew. */
#define CLIENT_OLD_CLAIM_MS        500u
#define CLIENT_BUSY_MS             10u   /* time until a request is repeated after RFS_EBUSYLIMIT */
#define CLIENT_STALLED_MS          10u   /* time until the client checks a full send buffer again */
#define CLIENT_KEEP_ALIVE_RETRY_MS 1000u /* time until an unanswered keep-alive is repeated */
#define CLIENT_SESSION_MS_DEFAULT  10000u /* client_opts.session_timeout_ms */
#define CLIENT_BYE_MS              1000u  /* time limit for closing the session in client_close() */
#define CLIENT_ADMIN_AGAIN_MS      40u    /* time until an administrative request is repeated */

#define CLIENT_NEVER      UINT64_MAX
#define CLIENT_NAME_BYTES 300u

/* ---- requests ---- */

enum req_where {
	REQ_NOWHERE, /* the request was sent; it is sent again after a change of leader */
	REQ_OUTBOX,  /* must be sent */
	REQ_PARKED,  /* a change that waits for a session */
	REQ_BUSY,    /* the node was too busy for the request; sent again at c->busy_at_ms */
	REQ_DONE,    /* the request has ended; the loop's next turn calls its callback */
	REQ_LISTS
};

/* The purpose of a request: an operation of the caller, or a task of the client itself. */
enum req_owner {
	REQ_OF_CALLER,
	REQ_OPENS_SESSION,
	REQ_CLOSES_SESSION,
	REQ_CANCELS_LOCK,
	REQ_CLAIMS_LOCK,
	REQ_RENEWS_LEASE,
};

struct client_req {
	uint32_t magic;
	enum req_owner owner;
	enum req_where where;
	struct client *client;
	uint64_t id;
	struct fs_op *op; /* a copy that belongs to the request */
	client_cb cb;
	void *ctx;

	uint64_t deadline_ms, timeout_ms; /* deadline_ms 0: none */

	/* Session and sequence number of a change. Both stay the same when it is sent again. */
	uint64_t session, seq;
	bool is_outstanding; /* a change without a reply; listed in client.by_seq */
	bool sent;           /* at least once */
	/* The nodes that have this request and have not answered it, as bits (1 << link.slot). */
	uint32_t open_mask;
	bool may_cache; /* client_allow_caching() */
	bool passed_on; /* sent to the leader, because the chosen node refused it or is silent */
	bool maybe;     /* the change may have taken effect: a node had it and sent no result */

	/* For a lock request that waits: the index of its log entry; otherwise 0. */
	uint64_t waits_for;
	/* The node that will report when the lock is granted; NULL: ask a node (LOCK_AWAIT). */
	struct link *waits_at;
	bool interrupted; /* client_interrupt_lock() was called */
	/* A lock request and the LOCK_CANCEL that cancels it point to each other. */
	struct client_req *cancel, *cancels;

	int err;                                /* REQ_DONE: the result */
	UT_hash_handle hh;                      /* in c->by_id, in the order of ids */
	struct client_req *prev, *next;         /* in c->lists[where] */
	struct client_req *seq_prev, *seq_next; /* in c->by_seq */
	struct client_req *due_prev, *due_next; /* in c->deadlines */
};

/* ---- links ---- */

/* A node, and the connection to it. */
struct link {
	uint32_t magic;
	struct client *client;
	unsigned slot; /* index in c->links */
	raft_id id;    /* 0: not known yet */
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;
	/* A second address of this node, or "". The client tries both addresses in turn. */
	char other_host[CONFIG_HOST_MAX + 1];
	uint16_t other_port;
	char address[CLIENT_NAME_BYTES]; /* host:port */
	bool given; /* the caller has named this node, so the client never forgets it */

	struct net_conn *conn; /* NULL: not connected; the client connects at dial_at_ms */
	bool up;               /* the connection is ready: both sides have sent their hello */
	bool usable;           /* the node is connected and belongs to the client's cluster */
	bool was_up;           /* at least once */
	bool complained;       /* the log already says that this node refuses the client */
	bool dirty;            /* the connection has data to flush at the end of the loop's turn */
	bool tried;            /* the last connection has ended or failed, and none is ready now */
	int refused;           /* RFS_EIDENTITY or RFS_EVERSION: the node refuses this client */
	uint64_t dial_at_ms, dialed_ms; /* time of the next and of the last attempt to connect */
	uint64_t down_ms;               /* time when the connection was lost */
	uint32_t retry_span_ms;         /* see net_retry_ms() */
	raft_id leader_id;   /* the leader, according to this node's last status; 0: none */
	uint64_t forward_ms; /* time when the client last chose this node to forward messages */
	raft_id through;     /* in c->forward: id of the node that forwards the messages */

	size_t n_open;        /* number of requests that this node has not answered */
	uint64_t progress_ms; /* time of the node's last reply, or of the first request after it */
	uint64_t heard_ms;    /* time of its last message */
	uint64_t asked_ms; /* time of the unanswered status request; CLIENT_NEVER: there is none */
	uint64_t last_asked_ms; /* time of the last status request, answered or not */
	uint64_t asked_us;      /* time of the last status request, in microseconds */
	uint64_t round_trip_us; /* time from a status request to its answer; 0: unknown */
};

/* A call of client_admin(). */
struct admin_wait {
	uint32_t magic;
	struct client *client;
	struct wire_admin what;
	bool of_leader;       /* send the request to the leader, not to `node` */
	bool sent;            /* at least once */
	struct link *node;    /* unless of_leader */
	struct link *sent_to; /* the node that must answer; NULL: send the request at again_ms */
	uint64_t again_ms, deadline_ms;
	char why[WIRE_TEXT_MAX]; /* why the last attempt failed */
	struct buf *roster;      /* gets the roster in the answer; may be NULL */
	client_admin_cb cb;
	void *ctx;
	struct admin_wait *prev, *next;
};

/* ---- the client ---- */

enum session_state { SESSION_NONE, SESSION_OPENING, SESSION_OPEN };
/* CLOSE_ASKED: client_close() was called, and the session is being closed. CLOSE_SHUT: connections
 * and handles are being closed. */
enum close_state { CLOSE_NOT, CLOSE_ASKED, CLOSE_SHUT };

struct client {
	uint32_t magic;
	uv_loop_t *loop;
	struct client_opts opts;
	struct net_identity identity;
	struct net_limits limits;
	uv_idle_t work;
	uv_timer_t timer;
	uint64_t timer_at_ms; /* CLIENT_NEVER: the timer is stopped */
	bool scheduled;       /* the idle handle is active */

	uint64_t last_id; /* the highest request id so far */
	struct client_req *by_id;
	struct client_req *lists[REQ_LISTS];
	/* all requests with a deadline, the earliest deadline first */
	struct client_req *deadlines;
	size_t n_changes; /* client_info.inflight */
	uint64_t busy_at_ms;

	struct link *links[CONFIG_NODES_MAX];
	size_t n_links;
	struct link forward; /* the connection to the leader through another node; not in `links` */
	struct net_identity forward_identity;
	struct link *target; /* the node that says that it leads; NULL: no node says so */
	struct link *hinted; /* the leader according to other nodes, while `target` is NULL */
	/* The node that answers reads if opts.read_local is set; NULL: not chosen yet. */
	struct link *nearest;
	struct link *chosen; /* client_choose() */
	uint64_t passed_on;  /* struct client_info */
	char passed_on_why[80];
	uint32_t protocol_version; /* in the latest reply */
	uint64_t index_seen; /* highest applied index in any reply; local reads must not be older */
	uint64_t leader_term;
	uint64_t targets; /* how often a target was chosen */
	uint64_t leader_heard_ms;
	uint64_t no_target_since_ms;
	uint64_t ask_at_ms; /* time when the client will ask all nodes who leads */
	bool stalled;       /* requests wait, because the send buffer of a connection is full */

	enum session_state session_state;
	/* The cluster has refused to open a session. From then on, the client requests a session
	 * only when a change needs it, and no longer just to get a lease. */
	bool session_refused;
	uint64_t session, last_seq;
	struct client_req *by_seq; /* changes without a reply, sorted by sequence number */
	/* Time of the next keep-alive, and time of the first keep-alive without an answer. */
	uint64_t keep_alive_at_ms, keep_alive_sent_ms;
	bool keep_alive_open; /* a keep-alive has no answer yet */

	struct client_lease *lease; /* NULL: no cache */
	bool renewing;              /* an FS_OP_RENEW has no answer yet */

	struct survey *surveys;
	struct client_backup *backups;
	struct admin_wait *admins;
	struct client_watch *watches;

	uint64_t renewal_at_ms; /* when to ask the nodes for a new roster or certificate */
	uint64_t retries, reconnects;
	char conn_error[256]; /* why the last connection failed; "" after the leader was found */
	char last_error[256]; /* struct client_info */
	char refusal[256];    /* why a node last refused this client */

	enum close_state closing;
	struct client_req *bye;      /* the request that closes the session */
	unsigned n_conns, n_handles; /* open connections and libuv handles */
	void (*closed)(void *ctx);
	void *closed_ctx;
};

static inline uint64_t client_now(const struct client *c)
{
	return uv_now(c->loop);
}

static inline uint64_t client_earlier(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/* Most files below have two functions for the turns of the client: FILE_work() does the work of a
 * turn. FILE_due() returns the time of the next turn that this file needs, or CLIENT_NEVER. */

/* client.c */
void client_schedule(struct client *c);  /* do the work of a turn soon */
void client_conn_gone(struct client *c); /* a connection has been closed */

/* request.c. Of the functions that end a request, only req_answer() calls the callback at once. */
struct client_req *req_new(struct client *c, const struct fs_op *op, enum req_owner owner);
bool req_is_change(const struct client_req *r); /* whether it needs a session */
void req_set_deadline(struct client_req *r, uint64_t timeout_ms);
void req_move(struct client_req *r, enum req_where where);
/* Allow the nodes to delete their stored reply to this change, because the client has received one,
 * or because the session has ended. `patient`: remove the deadline of the request as well. */
void req_acknowledge(struct client_req *r, bool patient);
void req_renew(struct client_req *r);                    /* mark a request as never sent */
void req_set_open(struct client_req *r, struct link *l); /* record that `r` was sent to node `l` */
/* Record that node `l` has answered the request, or will not answer it any more. Returns false if
 * this node did not have the request. */
bool req_clear_open(struct client_req *r, struct link *l);
void req_end(struct client_req *r, int err); /* the next turn of the loop calls the callback */
/* Takes `r`; calls the callback. */
void req_answer(struct client_req *r, const struct fs_result *res);
void req_drop(struct client_req *r);  /* takes `r`; no callback */
void req_call_done(struct client *c); /* call the callbacks of ended requests */
void req_expire(struct client *c);    /* end requests whose deadline has passed */
/* End all requests with `err`. Changes that may have taken effect end with RFS_EUNKNOWN instead. */
void req_end_all(struct client *c, int err);
uint64_t req_due(const struct client *c);

/* link.c */
/* Returns the link to a node that the caller has named; NULL: there are too many nodes. */
struct link *link_of_node(struct client *c, const struct config_node *node);
/* Returns the link to node `id` at `address`. NULL: the address is invalid, or too many nodes. */
struct link *link_learn(struct client *c, raft_id id, const char *address);
struct link *link_find(const struct client *c, raft_id id, const char *host, uint16_t port);
void link_dial_soon(struct link *l); /* connect within CLIENT_REDIAL_HINT_MS of the last attempt */
void link_dial(struct link *l);
/* Close the connection, and connect again. why->code 0: there was no error. */
void link_restart(struct link *l, const struct rfs_err *why);
void link_init(struct link *l, struct client *c, unsigned slot, raft_id id, const char *host,
               uint16_t port);
void links_work(struct client *c);
void links_flush(struct client *c);
uint64_t links_due(const struct client *c);
int links_refused(const struct client *c); /* client_info.refused */
/* Returns the buffer for frames to this node. It is flushed at the end of the loop's turn. */
struct buf *link_out(struct link *l);
/* The same within a turn of the client. That turn sends the frames, so no further one is needed. */
struct buf *link_out_in_turn(struct link *l);

/* route.c */
void route_link_lost(struct link *l);
/* Look for the leader after node `l` has refused a request because it does not lead. `leader`: the
 * leader that this node names; 0: none. */
void route_refused(struct link *l, raft_id leader, const char *leader_address);
void route_take_reply(struct link *l, const struct wire_reply *reply);
void route_take_status(struct link *l, const struct wire_status *st);
void route_work(struct client *c);
uint64_t route_due(const struct client *c);
void route_ask(struct link *l); /* request the node's status, if no such request is unanswered */

/* forward.c */
bool link_is_forwarded(const struct link *l); /* is it c->forward? */
/* Returns the time at which the node counts as silent if it does not answer the last status
 * request. CLIENT_NEVER: it has answered all status requests. */
uint64_t link_silent_at(const struct link *l);
void forward_work(struct client *c);
uint64_t forward_due(struct client *c);

/* chosen_node.c */
/* Returns the chosen node (client_choose()) if this request must be sent to it; otherwise NULL. */
struct link *chosen_for(const struct client *c, const struct client_req *r);
/* The chosen node has refused this request: send it to the leader. `leader`: the id of the leader,
 * according to the chosen node; 0: it knows none. */
void chosen_refused(struct client_req *r, raft_id leader);
void chosen_work(struct client *c);
uint64_t chosen_due(const struct client *c);

/* session.c */
void session_opened(struct client *c, const struct fs_result *res);
bool session_is_over(const struct client_req *r); /* whether the change's session has ended */
/* Handle a change that a node has refused because the change's session has ended. */
void session_refused(struct client_req *r);
void session_take_keep_alive(struct client *c, const struct wire_keep_alive_reply *reply);
void session_new_target(struct client *c);
bool session_in_doubt(const struct client *c); /* the leader is late to answer a keep-alive */
void session_work(struct client *c);
uint64_t session_due(const struct client *c);
void session_close(struct client *c);
void session_forget_bye(struct client *c);

/* lock.c. lock_gone() and lock_cancel_ended() may call the callback of the lock request. */
/* Handle the reply that a lock is not free. `asked`: log index of the lock request. */
void lock_queued(struct client_req *r, struct link *l, uint64_t asked);
/* Handle the reply that a node has neither this lock nor the request for it any more. */
void lock_gone(struct client_req *r);
/* Handle the result `err` of the LOCK_CANCEL that was sent for this lock request. */
void lock_cancel_ended(struct client_req *r, int err);

/* survey.c; see also survey.h */
void survey_take_status(struct link *l, const struct wire_status *st);
void survey_link_lost(struct link *l, const struct rfs_err *why);
void survey_work(struct client *c);
uint64_t survey_due(const struct client *c);

/* admin.c */
void admin_take_reply(struct link *l, const struct wire_admin_reply *reply);
void admin_link_lost(struct link *l);
void admin_work(struct client *c);
void admin_end_all(struct client *c, int code);
uint64_t admin_due(const struct client *c);

/* caching.c */
void caching_prepare(struct client_req *r, const struct link *l, struct wire_request *q);
void caching_take_revoke(struct client *c, const struct wire_revoke *m);
void caching_work(struct client *c);
uint64_t caching_due(const struct client *c);

/* renewal.c */
void renewal_ask(struct link *l);
void renewal_take_roster(struct client *c, const struct wire_roster *m, struct rfs_err *err);
void renewal_work(struct client *c);
uint64_t renewal_due(const struct client *c);

/* watch.c */
void watch_take_events(struct link *l, const struct wire_events *ev);
void watch_link_lost(struct link *l);
void watch_work(struct client *c);
uint64_t watch_due(const struct client *c);
void watch_end_all(struct client *c);

/* backup.c */
void backup_take_part(struct link *l, const struct wire_backup_part *part);
void backup_link_lost(struct link *l, const struct rfs_err *why);
void backup_work(struct client *c);
uint64_t backup_due(const struct client *c);
void backup_end_all(struct client *c);

#endif
