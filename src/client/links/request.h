/* Requests: their lists, their deadlines, and how they end.
 *
 * A public function only puts its request into a list, and schedules client_turn(). That call then sends all new
 * requests in one write. A request that cannot be sent yet waits in one of the lists of `enum req_where`. */
#ifndef RFS_CLIENT_REQUEST_H
#define RFS_CLIENT_REQUEST_H

#include <utlist.h>
#include "../../base/hash.h"
#include "link.h"
#include "silence.h"

#define CLIENT_REQ_MAGIC 0x72657175u

enum req_where {
	/* The request has been sent, and is in none of the lists. The client resends it after a change of leader. */
	REQ_NOWHERE,
	REQ_OUTBOX, /* the request waits to be sent */
	REQ_PARKED, /* a change that waits for a session */
	/* A node was too busy for the request. It is sent again at route.busy_at_ms. */
	REQ_BUSY,
	REQ_DONE, /* the request has ended; the next client_turn() calls its callback */
	REQ_LISTS
};

/* The purpose of a request. REQ_OF_CALLER comes from the public API (client.h). The others are the client's internal
 * requests. */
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
	struct requests *requests;
	struct client *client; /* NULL for the client's internal requests */
	uint64_t id;
	struct fs_op *op; /* a copy that belongs to the request */
	/* On whose behalf the request is made: the user, program and certificate. */
	struct store_origin origin;
	client_cb cb;
	void *ctx;

	uint64_t deadline_ms, timeout_ms; /* deadline_ms is 0 if the request has no deadline */

	/* Session and sequence number of a change. Both stay the same when it is sent again. */
	uint64_t session, seq;
	bool is_outstanding;   /* a change without a reply; listed in requests.by_seq */
	bool has_result;       /* a node has applied the change, and has replied */
	uint64_t first_lowest; /* req_lowest() when the change was first sent */
	bool sent;             /* the request has been sent at least once */
	/* When the request was first sent. Set only with read=local, whose cache must recognize a slow reply
	 * (LOCAL_CACHE_REPLY_US_MAX). */
	uint64_t first_sent_us;
	/* The nodes that have this request and have not answered it, as bits (1 << link.slot). */
	uint32_t open_mask;
	/* Page hashes for a read that may return a delta (client_allow_delta()), or NULL. */
	const struct buf *summary;
	bool may_cache;    /* the reply may be cached: client_allow_caching() */
	bool has_no_locks; /* client_set_has_no_locks() */
	bool is_bound;     /* client_bind_to_session() */
	bool is_bulk;      /* later messages may overtake this request: client_allow_passing() */
	bool needs_leader; /* only the leader may answer: client_ask_leader() */
	bool is_in_batch; /* replies to other requests of the batch restart the timeout (batch.h) */
	bool is_background; /* no program is waiting for this read: client_set_background() */
	/* The request goes to the leader, because the node from client_choose() has refused it or does not answer. */
	bool passed_on;
	/* The change may have taken effect: it was sent to a node, and no result came back. */
	bool maybe;
	/* If `maybe` is set: the node to which the change was sent; 0: it was sent to several nodes. */
	raft_id maybe_at;
	bool is_withdrawn; /* the nodes get a stand-in instead of the change; see take_refusal() */

	/* If this is a lock request that waits in the lock's queue: the index of its log entry. Otherwise 0. */
	uint64_t waits_for;
	/* The lock's token, if a node has granted the lock while the request was being cancelled. */
	uint64_t granted;
	/* For a waiting lock request: the node that will notify the client when the lock is granted. NULL: no node
	 * will, so the client must send LOCK_AWAIT. */
	struct link *waits_at;
	bool interrupted; /* client_interrupt_lock() was called */
	/* A lock request and the LOCK_CANCEL that cancels it point to each other. */
	struct client_req *cancel, *cancels;

	int err;                        /* the result, once the request is in the list REQ_DONE */
	UT_hash_handle hh;              /* in requests.by_id, in the order of ids */
	struct client_req *prev, *next; /* in requests.lists[where] */
	struct client_req *seq_prev, *seq_next; /* in requests.by_seq */
	struct client_req *due_prev, *due_next; /* in requests.deadlines */
};

struct requests {
	struct client_core *core;
	struct links *links;
	struct client_req *by_id;
	struct client_req *lists[REQ_LISTS];
	/* all requests with a deadline, the earliest deadline first */
	struct client_req *deadlines;
	struct client_req *by_seq; /* changes without a reply, sorted by sequence number */
	uint64_t last_seq;         /* the last sequence number in the current session */
	/* The sequence number of the latest LOCK or bound change in this session that has ended without an answer; 0:
	 * none. */
	uint64_t abandoned_lock_seq;
	uint64_t abandoned_change_seq; /* the same for any change of files */
	uint64_t n_abandoned;          /* counts the bound changes that have ended in this way */
	/* the nodes certainly reject a late change with a lower number */
	uint64_t rejected_below_seq;
	size_t n_changes;    /* the number of unfinished changes, for client_info.inflight */
	bool awaits_replies; /* the client needs a turn when `by_seq` shrinks */
	struct silence silence;
};

struct client_req *req_new(struct requests *rs, const struct fs_op *op, enum req_owner owner);
/* Whether `r` changes the file system, and so needs a session. */
bool req_is_change(const struct client_req *r);
void req_set_deadline(struct client_req *r, uint64_t timeout_ms);
void req_restart_timeout(struct client_req *r, uint64_t from_ms);
void req_move(struct client_req *r, enum req_where where);
/* Allow the nodes to delete the reply that they store in case this change is retried. Call this when a reply has
 * arrived, or when the session has ended. Set `patient` if the request now waits in a lock's queue; that removes the
 * request's deadline. */
void req_acknowledge(struct client_req *r, bool patient);
/* Give a change the next sequence number of `session`, unless it has a number. */
void req_number(struct client_req *r, uint64_t session);
/* The lowest sequence number whose reply the client still needs. The nodes may delete their stored replies below
 * it. */
uint64_t req_lowest(const struct requests *rs);
/* Whether `r` takes or releases a lock, and must not be sent yet. A LOCK that was abandoned without a reply may still
 * be in transit. If it arrived after the request that releases its lock, that lock would never be released. The nodes
 * reject a late change once they have applied a request whose req_lowest() is above the change's sequence number. So
 * lock requests wait, in order, until all changes before that LOCK have ended. */
bool req_waits_for_abandoned_lock(const struct client_req *r);
/* Call this with a node's result of `r`, before `r` ends. */
void req_note_result(struct client_req *r, const struct fs_result *res);
/* Whether the nodes might still apply a change of files that has ended without an answer. */
bool req_may_apply_late(const struct requests *rs);
/* Mark a change as never sent, and clear its session and sequence number, so that it can be sent in a new session. */
void req_renew(struct client_req *r);
void req_set_open(struct client_req *r, struct link *l); /* record that `r` was sent to node `l` */
/* Record that node `l` has answered the request, or will not answer it any more. Returns false if
 * this node did not have the request. */
bool req_clear_open(struct client_req *r, struct link *l);
/* Record that the outcome of the change `r` is unknown: `r` was sent to node `l`, and no result will come from
 * there. */
void req_set_maybe(struct client_req *r, const struct link *l);
bool req_is_open(const struct client_req *r, const struct link *l);

/* ---- ending a request. Only requests from the public API (client.h) have a callback. ---- */

/* End `r` with the result `err`. The next client_turn() calls its callback. */
void req_end(struct client_req *r, int err);
/* Call the callback of `r` with `res` immediately, and then free `r`. */
void req_answer(struct client_req *r, const struct fs_result *res);
/* Free `r` without calling its callback. */
void req_drop(struct client_req *r);
void req_call_done(struct requests *rs); /* call the callbacks of ended requests */
/* End all requests with `err`. Changes that may have taken effect end with RFS_EUNKNOWN instead. */
void req_end_all(struct requests *rs, int err);
void req_drop_all(struct requests *rs);
uint64_t req_due(const struct requests *rs);

#endif
