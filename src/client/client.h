/* The asynchronous client of a cluster. It finds the leader through any node, and repeats requests
 * after a lost connection or a change of leader, until they are answered or their deadline has
 * passed.
 *
 * A change is sent in a session, with a sequence number that stays the same when it is repeated, so
 * it takes effect only once. A read is simply sent again. If the client cannot reach the leader
 * directly, it sends its requests through another node (forward.h).
 *
 * client_opts names at least one node; the client learns the other members from the nodes. If the
 * leader does not answer for a while, the client asks all nodes who leads, and sends the unanswered
 * requests to a new leader as well; the first reply counts.
 *
 * Any number of requests can be sent without waiting for replies. Requests that do not fit into the
 * send buffer of the connection wait in the client.
 *
 * This folder only decides. Its shell (shell.h) has the connections and clocks; client_priv.h lists
 * the parts.
 *
 * Thread: the loop's thread. A client keeps its loop running until client_close() has finished. A
 * callback is never called by the function that starts the request, nor by client_close().
 * Callbacks may call every function of the client. */
#ifndef RFS_CLIENT_CLIENT_H
#define RFS_CLIENT_CLIENT_H

#include <stddef.h>
#include <stdint.h>
#include "../base/err.h"
#include "../model/op.h"
#include "../config/endpoint.h"
#include "../wire/codec.h"

struct client;
struct client_req;
struct tls_context;

/* When the timeout of a request begins again. */
enum client_timeouts {
	TIMEOUTS_COUNT_SILENCE, /* while bytes cross a slow link, or the leader applies a long entry */
	TIMEOUTS_SKIP_LONG_ENTRIES, /* only in the second case */
	TIMEOUTS_STRICT,            /* never */
};

struct client_opts {
	/* The first nodes to connect to; they name the other members. Node id 0: not known. */
	struct config_node nodes[CONFIG_NODES_MAX];
	size_t n_nodes;
	/* The node that probably leads; 0: unknown. If it does, the client connects to the other nodes
	 * only after 100 ms. So a short program needs only one TLS handshake. */
	raft_id likely_leader;
	/* Save a round trip at the start. The client then does not learn how far away each node is. */
	bool asks_with_hello;
	/* Name of the cluster; "": use the cluster of the first node that answers. */
	char cluster[CONFIG_NAME_MAX + 1];
	/* The nodes end a session if its client is silent for this time; 0: 10 seconds. */
	uint32_t session_timeout_ms;
	/* The next five are for the shell. Certificate and key; NULL: no TLS. Borrowed until the
	 * client is closed. */
	struct tls_context *tls;
	/* The directory with the files of a managed certificate; NULL: do not notice its revocation. */
	const char *tls_dir;
	/* The cluster file, which is read again while connections fail; NULL or "": none. */
	const char *cluster_file;
	/* `tls` belongs to a node, so the client must not update its roster and certificate. */
	bool shares_tls_with_node;
	/* User id. Without TLS, the client accepts a node on a loopback address only if the node
	 * runs as root, as the user of the client's process, or as this user (net/owner.h). */
	uint32_t owner;
	/* Send reads, except those of locks, to the node that answers fastest. It answers from its
	 * own state, even without a quorum. The reply may be old, but it is never older than any
	 * reply that this client has received before. So the client always sees its own changes. */
	bool read_local;
	/* Size of the cache for client_answer_cached(); 0: none. With a cache, the client opens its
	 * session at once, and keeps a lease (docs/internals/leases.md). With `read_local`, it needs
	 * neither (local_cache.h). */
	uint64_t cache_bytes;
	bool keeps_lapsed_cache; /* for client_answer_lapsed() */
	bool prefetches; /* fill the cache ahead of programs that walk a directory (prefetch.h) */
	bool gathers;    /* let the changes of many writers share one message (gathering.h) */
	/* With this many clients, the leader is spared (crowd.h); 0: the default. */
	uint32_t crowd_min;
	bool is_reader;  /* the certificate has the role reader; the shell sets this */
	/* Connect only to `nodes`: not to other members, and not through a node to the leader. */
	bool only_given_nodes;
	/* True: if every node that answers refuses this client for a permanent reason (another
	 * cluster, a certificate that is not accepted, TLS on one side only, no common protocol
	 * version), end all requests at once, with RFS_EIDENTITY or RFS_EVERSION;
	 * client_info.last_error contains the reason. False: requests wait until their deadline,
	 * because an administrator may correct the configuration. */
	bool fails_refused;
	enum client_timeouts timeouts;
	/* Called when the nodes have ended the client's session, for instance after it was silent
	 * for too long. After this call, lock requests and changes that may have taken effect end
	 * with RFS_ESESSION. Other changes are sent again in a new session. May be NULL. */
	void (*on_session_lost)(void *ctx, uint64_t session);
	/* If this is not NULL, the client resumes a session that the nodes have suspended, and calls this function instead
	 * of on_session_lost (docs/internals/mount-design.md). Before that, each change gets its real result, or
	 * RFS_ENOQUORUM if it was not made. Lock requests end with RFS_ESESSION. The session has a new id afterwards.
	 * `locks` lists the locks that it still holds, as struct fs_lock, and is borrowed during the call. */
	void (*on_session_resumed)(void *ctx, struct reader locks);
	/* Called when the cluster has gone back: it has lost a state that this client has seen, and uses
	 * its numbers for other things (seen.h). `index`: the cluster's present log index. The session
	 * and the caches have ended. After this call, requests that name an inode other than the root
	 * end with -ESTALE. May be NULL. */
	void (*on_went_back)(void *ctx, uint64_t index);
	/* Called when client_info.is_revoked has changed (net/revocation.h), and in the first turn if
	 * it is set. While the certificate is revoked, the client has no connection and no cache, and
	 * ends each request at once with -EACCES. It keeps trying to connect. May be NULL. */
	void (*on_revocation)(void *ctx);
	void *ctx;
};

/* client_new() in uv/client_uv.h creates a client. */
const struct client_opts *client_get_opts(const struct client *c);

/* The cluster file now has these nodes, which are copied. While a node is unreachable, the client also
 * looks for it at all these addresses. */
void client_list_nodes(struct client *c, const struct config_node *nodes, size_t n);

/* Close the client. Unanswered requests end with RFS_ESHUTDOWN. The client tries to close its
 * session, for at most one second. Then it calls `closed`, which may be NULL. After client_close(),
 * only callbacks may use `c`, until `closed` is called. */
void client_close(struct client *c, void (*closed)(void *ctx), void *ctx);
/* Call this just before client_close() if the session has no locks and owns no files. The client then does not wait for a
 * distant leader to confirm the session's end. If that request is lost, the session expires. */
void client_declare_session_empty(struct client *c);

/* Called once when a request has ended. r->err is 0, a negative errno from the state machine, or
 *
 *   RFS_ENOQUORUM  deadline passed: a change has certainly not taken effect; a read has no answer
 *   RFS_EUNKNOWN   deadline passed, or the disks are full and a former leader has not answered:
 *                  the change may have taken effect, or may still do so
 *   RFS_ESESSION   the session has ended: the change may have taken effect
 *   RFS_ESHUTDOWN  client_close() was called
 *   RFS_EIDENTITY, RFS_EVERSION  see client_opts.fails_refused
 *   -EACCES        see client_opts.on_revocation
 *   -EFBIG         the operation contains more than FS_WRITE_BYTES_MAX bytes of data
 *
 * `r` and all data in it are borrowed during the call. */
typedef void (*client_cb)(void *ctx, const struct fs_result *r);

/* Send an operation to the cluster. It ends after `timeout_ms` (see client_opts.timeouts), unless it waits for a
 * lock (see client_interrupt_lock()). `op` and everything it points to are copied. Never returns
 * NULL. The returned request is valid until `cb` is called or client_cancel() returns. During `cb`, it may only
 * be passed to client_get_op(). */
struct client_req *client_submit(struct client *c, const struct fs_op *op, uint64_t timeout_ms,
                                 client_cb cb, void *ctx);

const struct fs_op *client_get_op(const struct client_req *r);
/* Whether a change that has no result yet may have taken effect, or may still do so. */
bool client_may_have_effect(const struct client_req *r);

/* Name the local user who has caused a request that was just submitted. The log entry records it. */
void client_set_uid(struct client_req *r, uint32_t uid);
/* The same for the program. */
struct change_source;
void client_set_source(struct client_req *r, const struct change_source *source);
/* Let a request that was just submitted have the rights of `caller`, and the name `author` unless that is
 * "". Only for the client of a node. */
void client_act_for(struct client_req *r, struct fs_caller caller, const char *author);

/* Try to answer a read from the cache, or a flock(2) request with a lock that stays with this
 * client. The answer is as current as the leader's, except with client_opts.read_local.
 * res->data is borrowed until the loop runs again, or this function answers another FS_OP_READ. */
bool client_answer_cached(struct client *c, const struct fs_op *op, struct fs_result *res);
/* Whether the current cache has the name `object` itself, so that the leader will revoke that name. *attr then gets the
 * attributes of its file, or the inode number 0 if the name is absent. This does not count as a read. */
bool client_find_name(struct client *c, uint64_t object, struct fs_attr *attr);
/* Like client_answer_cached() for a LOOKUP that a program will probably make. It counts only for prefetching. */
bool client_look_up_ahead(struct client *c, const struct fs_op *op, struct fs_result *res);
/* Like client_answer_cached(), for a read during an outage. The answer comes from what the cache contained when the
 * leader was lost, so it may be old. Needs client_opts.keeps_lapsed_cache. */
bool client_answer_lapsed(struct client *c, const struct fs_op *op, struct fs_result *res);
/* Whether `op` is a chmod(2) or chown(2) that would succeed now, and alter nothing but the ctime. Then it need not be
 * sent. Returns false if the client does not know. */
bool client_alters_nothing(struct client *c, const struct fs_op *op);
/* If the cache cannot answer the FS_OP_READ `read`, but would probably keep its result: returns to how many bytes the
 * read may be extended. Otherwise 0. Extend a read to at least CLIENT_READ_AHEAD_BYTES_MIN, or not at all. */
uint64_t client_room_to_read_ahead(struct client *c, const struct fs_op *read);
#define CLIENT_READ_AHEAD_BYTES_MIN (256u << 10)
/* Name the user and the program of a lock that client_answer_cached() has just granted. */
void client_set_lock_origin(struct client *c, uint64_t ino, uint32_t uid,
                            const struct change_source *source);

/* Who asks for an fcntl(2) lock. */
struct client_locker {
	bool has_no_locks; /* the nodes have no lock of its owner on the file, and no request for one */
	struct store_origin origin;
};
/* Like client_answer_cached() for a LOCK, UNLOCK or LOCK_TEST of bytes (caches/kept_ranges.h). The client may also answer
 * such a request itself after client_submit(). */
bool client_answer_ranges(struct client *c, const struct fs_op *op, const struct client_locker *who,
                          struct fs_result *res);
void client_set_has_no_locks(struct client_req *r); /* as in struct client_locker */
/* Whether a writer may have got the file, although the client has granted a shared lock of it. Meanwhile, the client
 * answers no READ or SEEK of the file. */
bool client_doubts_ranges(const struct client *c, uint64_t ino);
/* Append the marks of a fence (model/fence.h) for the shared locks that the client has granted. */
void client_put_shared_marks(const struct client *c, struct buf *fence);
/* The change that was just submitted may depend on a lock. If the session ends, it then ends too, with RFS_ENOQUORUM,
 * instead of being sent in the next session. */
void client_bind_to_session(struct client_req *r);
/* Call `cb` when the nodes refuse a lock that the client has granted. Other ranges of its owner may be in the log. */
typedef void (*client_unclaimed_cb)(void *ctx, const struct fs_op *claim);
void client_on_unclaimed(struct client *c, client_unclaimed_cb cb, void *ctx);

/* Whether the leader has just reported that it applies a long entry. */
bool client_leader_is_busy(const struct client *c);
/* How long ago timeouts have last begun again (client_opts.timeouts); UINT64_MAX: never. */
uint64_t client_restart_age_ms(const struct client *c);
/* For how long the leader has answered no request. The time begins again like a timeout, and after this process was frozen.
 * UINT64_MAX: the leader has never answered. */
uint64_t client_outage_ms(const struct client *c);
/* How much longer than usual the leader may be silent, because links are poor or full. */
uint64_t client_slack_ms(const struct client *c);
/* Whether bytes have just crossed a slow link to or from the leader, while more were waiting. */
bool client_is_moving(const struct client *c);
/* Let later messages pass a request that was just submitted, and its reply, if they are large and the link is slow. The
 * reply can then be older than replies, events and revocations that have arrived before it. */
void client_allow_passing(struct client_req *r);
/* Let the node answer an FS_OP_READ that was just submitted with a delta: see wire_request.summary. Borrows `summary` until the
 * request ends. */
void client_allow_delta(struct client_req *r, const struct buf *summary);
/* When the lease ends, on the clock of client_shell.exact_us; 0: there is none. */
uint64_t client_lease_until_ms(const struct client *c);
/* Let a request that was just submitted use the lease and fill the cache. Its reply then does not
 * prove that the cluster still has a quorum. */
void client_allow_caching(struct client_req *r);
/* Let the leader answer a read that was just submitted, even with client_opts.read_local. */
void client_ask_leader(struct client_req *r);
/* No program waits for this read, which was just submitted. So a follower may answer it, if the leader has many
 * clients (crowd.h). The read is still linearizable. */
void client_set_background(struct client_req *r);
bool client_is_in_crowd(const struct client *c); /* whether the leader has many clients */

/* Call `cb` whenever the cache drops an object (model/object.h). `is_revoked`: a change of the object
 * waits until the client has confirmed that. Of the client's functions, `cb` may call only the next. */
typedef void (*client_drop_cb)(void *ctx, uint64_t object, bool is_revoked);
void client_on_drop(struct client *c, client_drop_cb cb, void *ctx);
/* Confirm no revocation for a moment, because copies of the object exist outside the cache. */
void client_hold_confirmations(struct client *c, bool hold);

/* Free a request without calling its callback. A change may still take effect. */
void client_cancel(struct client_req *r);
/* Cancel *r unless it is NULL, and set it to NULL. */
static inline void client_cancel_and_clear(struct client_req **r)
{
	if (*r != NULL)
		client_cancel(*r);
	*r = NULL;
}
/* Give a request whose callback was not called yet another context, and a timeout that begins now. */
void client_take_over(struct client_req *r, uint64_t timeout_ms, void *ctx);
/* End a request as if its deadline had passed. The next turn of the loop calls its callback. */
void client_expire(struct client_req *r);

/* Two functions for requests that wait for a lock (FS_OP_LOCK with FS_F_LOCK_WAIT). Once a node has
 * replied that the lock is not free, the request has no deadline any more: it ends when the lock is
 * granted, or with the session.
 *
 * client_interrupt_lock(): stop waiting. The request ends with -EINTR, or with success if the lock
 * was granted first. Without a quorum this can take as long as the outage.
 *
 * client_abandon_lock(): the same as client_cancel(), but the nodes also remove the request from
 * the queue, or release a whole-file lock that was granted in the meantime. */
void client_interrupt_lock(struct client_req *r);
void client_abandon_lock(struct client_req *r);

/* The cluster's protocol version according to the latest reply; FS_VERSION_MIN before the first
 * one. Submit only operations that it has (fs_op_version()). */
uint32_t client_protocol_version(const struct client *c);

/* The newest state of the cluster that this client has seen; index 0: none. */
struct wire_fingerprint client_seen(const struct client *c);
/* The caller uses data of this state, from another source. If the cluster has lost the state, the
 * client calls client_opts.on_went_back. This replaces the state of the previous call. */
void client_add_seen(struct client *c, const struct wire_fingerprint *state);
/* Another client has found that the cluster has gone back. Do what this client would do then. */
void client_go_back(struct client *c);

/* Returns the id of the client's session, or 0 if no session is open. */
uint64_t client_session(const struct client *c);
/* Whether the nodes have suspended the session, and client_opts.on_session_resumed or on_session_lost will follow. */
bool client_is_resuming(const struct client *c);
/* While the session holds locks, the client renews it so often that an outage may last almost the whole timeout. */
void client_set_holds_locks(struct client *c, bool holds);
/* Begin to open the session now, because a change will follow. Otherwise that change opens it. */
void client_prepare_session(struct client *c);
/* Change client_opts.session_timeout_ms. False: too late, because the client has a session. */
bool client_set_session_timeout(struct client *c, uint32_t timeout_ms);

/* Send an administrative request to `node`, or to the leader if `node` is NULL. The client repeats
 * the request after a lost connection or a change of leader, until the deadline. `cb` is called
 * once, with 0 for success, or
 *
 *   RFS_ENOQUORUM  deadline passed, and the request was never sent
 *   RFS_EUNKNOWN   deadline passed without a final answer
 *   RFS_ESHUTDOWN  client_close() was called
 *   RFS_EIDENTITY, RFS_EVERSION  see client_opts.fails_refused
 *
 * or the code that the node returned. `text` is a message for the user or "", borrowed during the
 * call. */
typedef void (*client_admin_cb)(void *ctx, int code, const char *text);
void client_admin(struct client *c, const struct config_node *node, const struct wire_admin *what,
                  uint64_t timeout_ms, client_admin_cb cb, void *ctx);
/* Like client_admin() to the leader. The roster in a successful answer is appended to `roster`. */
void client_admin_roster(struct client *c, const struct wire_admin *what, uint64_t timeout_ms,
                         struct buf *roster, client_admin_cb cb, void *ctx);
/* Like client_admin() to a node with wire_status.lists_mounts. Its mounts are appended to `list`. */
void client_list_mounts(struct client *c, const struct config_node *node, uint64_t timeout_ms,
                        struct buf *list, client_admin_cb cb, void *ctx);
/* Report this mount to all nodes until client_close(). Call it again when its state has changed. */
void client_set_mount(struct client *c, const struct wire_mount *mount);
/* Like client_list_mounts(), to a node with wire_status.answers_top. Its struct activity_report is appended to `report`. */
void client_ask_top(struct client *c, const struct config_node *node, uint64_t timeout_ms,
                    struct buf *report, client_admin_cb cb, void *ctx);
/* Call `cb` when a node asks this mount for a sample (struct wire_top). It must append the sample to `out`. */
typedef void (*client_top_cb)(void *ctx, uint32_t rows_max, struct buf *out);
void client_on_top(struct client *c, client_top_cb cb, void *ctx);
/* Add `locks` to the reports of client_set_mount(). */
void client_set_lost_locks(struct client *c, const struct wire_lost_locks *locks);
/* Call `cb` before each periodic report of client_set_mount(). It must return the number of calls that wait for the
 * end of an outage, and append the names of their programs to `programs` (struct wire_waiting_calls). */
typedef unsigned (*client_waiting_calls_cb)(void *ctx, struct buf *programs);
void client_on_waiting_calls(struct client *c, client_waiting_calls_cb cb, void *ctx);

/* Report each change of the cluster's files once and in order. One node sends the changes. If it
 * fails, is silent, or has no leader, another node continues at the same place.
 *
 * `cb` is called with one or more events, or with none, which only shows that the connection works.
 * A later watch can continue from ev->next_index and ev->next_sub. ev->lost_to != 0: the nodes have
 * already deleted the changes from lost_from to lost_to, and the watch continues after them. With
 * ev->went_back, the cluster has instead lost changes that the watch may have reported, so any file
 * may differ. `ev` is borrowed during the call. The callback may call client_watch_end(). */
struct client_watch;
typedef void (*client_watch_cb)(void *ctx, const struct wire_events *ev);

struct client_watch_opts {
	struct fs_str prefix;          /* report only changes of paths that begin with this */
	uint64_t from_index, from_sub; /* first change to report; 0: report only future changes */
	/* If this is not 0, report only past changes: the latest ones that a node still has, at
	 * most this many. If no node answers within `timeout_ms`, the callback gets `ev` NULL. In
	 * both cases the callback must end the watch. */
	uint32_t recent;
	uint64_t timeout_ms;
	bool with_silent; /* see struct wire_watch */
	bool is_background; /* a follower may send the events, if the leader has many clients */
};
struct client_watch *client_watch(struct client *c, const struct client_watch_opts *opts,
                                  client_watch_cb cb, void *ctx);
/* Stop reporting changes, and free the watch. client_close() also ends all watches. */
void client_watch_end(struct client_watch *w);

/* The kind of a change, such as "create". */
const char *client_event_kind(const struct wire_event *e);
/* Append a line that describes the change: "1234 rename old -> new v1234". */
void client_put_event(struct buf *b, const struct wire_event *e);

/* Receive a backup: the complete state of one node, as snapshot chunks in order
 * (docs/internals/snapshot-format.md). It contains at least all entries up to `min_index`. The node of
 * client_choose() sends it, or else the leader, or any node if there is no leader.
 *
 * `cb` is called with each chunk: `n` bytes at `p`. A call with `p` NULL reports, in err->code:
 *
 *   0        the backup is complete; this is the last call
 *   -EAGAIN  the node failed in the middle: discard all chunks so far. The backup begins again from
 *            the first chunk, with this or another node. After several failures it ends with
 *            -ETIMEDOUT.
 *   other    the backup has failed; this is the last call. -ETIMEDOUT: no node could begin within
 *            `timeout_ms`.
 *
 * Then the caller must call client_backup_end(), which frees the backup. It may do so at any time,
 * also in the callback. client_close() also ends all backups. */
struct client_backup;
typedef void (*client_backup_cb)(void *ctx, const void *p, size_t n, const struct rfs_err *err);
struct client_backup *client_backup(struct client *c, uint64_t min_index, uint64_t timeout_ms,
                                    client_backup_cb cb, void *ctx);
/* Let a backup that was just begun include the history. */
void client_backup_with_history(struct client_backup *b);
/* Let only node `id` send a backup that was just begun. 0: any node. */
void client_backup_only_from(struct client_backup *b, raft_id id);
void client_backup_end(struct client_backup *b);

/* Choose a node that receives every request except FS_OP_LOCK first, until its connection is lost
 * or another node is chosen; `node` NULL: choose none. The chosen node answers reads itself, and
 * its answers are as current as those of the leader. A request that this node refuses or does not
 * answer is sent to the leader, with the same sequence number. The choice has no effect before
 * client_info.chosen_ready is set. */
void client_choose(struct client *c, const struct config_node *node);

void client_set_fails_refused(struct client *c, bool on);

struct lease_counts {
	uint64_t left_ms;                   /* of the lease; 0: there is none */
	uint64_t paused_ms;                 /* the leader refuses this reader a lease for so long */
	uint64_t objects, bytes;            /* in the cache now */
	uint64_t hits, misses, revocations; /* since the client began */
	uint64_t prefetched;                /* names, since the client began */
};

/* What the client already knows about the cluster. client_get_info() sends no request. */
struct client_info {
	const char *cluster;      /* its name; "" until a node has answered; borrowed */
	uint64_t session;         /* 0: none is open */
	raft_id leader;           /* 0: unknown */
	char leader_address[300]; /* "": unknown */
	uint64_t leader_seen_ms;  /* time since the leader's last message; UINT64_MAX: none */
	bool connected;           /* to the leader */
	uint32_t leader_version;  /* with `connected`: the cluster's protocol version; 0: unknown */
	raft_id leader_through;   /* node that forwards messages to the leader; 0: none */
	size_t inflight;          /* changes that have not ended yet */
	uint64_t retries, reconnects;
	struct wire_link worst_link;
	bool caches; /* with a lease */
	struct lease_counts cache;
	struct config_node nodes[CONFIG_NODES_MAX]; /* all known nodes */
	bool node_up[CONFIG_NODES_MAX];             /* the client is connected to it */
	size_t n_nodes;
	raft_id chosen;    /* see client_choose(); 0: none */
	bool chosen_ready; /* the client is connected to it */
	/* How many requests the leader got because the chosen node refused or ignored them. */
	uint64_t passed_on;
	/* Why the chosen node last did not answer a request, such as "node 2 is not the leader". */
	char passed_on_why[80];
	bool is_revoked;      /* the certificate is revoked; `last_error` says so */
	int refused;          /* error code if every node that answers refuses this client, or 0 */
	/* With `refused`: only other or untrusted nodes answer at the addresses, as after a move or a restore. */
	bool finds_only_strangers;
	char last_error[256]; /* the last error of a connection, request or session; "": none */
};
void client_get_info(const struct client *c, struct client_info *info);

#endif
