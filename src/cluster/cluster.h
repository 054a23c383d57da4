/* The blocking interface to a cluster. Every procedure of raftctl, such as an undo or a join, sends its operations
 * through a struct cluster, and waits for the replies. So the same procedure runs on three implementations:
 *
 *   local/connection.h    the real client, on an event loop of its own
 *   a backup file         cluster.answer reads it, and there is no client
 *   tests/sim/blocking.h  the simulator's client, in virtual time
 *
 * The other headers build on this one:
 *
 *   pipeline.h      many operations at once; batch.h sends a few in one round trip
 *   dirs.h          paths and listings; tree_walk.h visits whole trees
 *   xattrs.h        extended attributes
 *   staging.h       data that is too large for one operation
 *   points.h        the point in the history that a time or a snapshot names
 *   conflicts.h     what a merge has left to the user
 *   moment.h        many files as they were at one moment
 *   lock_list.h     the locks
 *   own_rights.h    the access rules
 *   nodes.h         the status of all nodes; mount_list.h has their mounts, and old_hosts.h their releases
 *   admin.h         administrative requests
 *   explain.h       the messages for failed operations
 *   local/          what also needs this machine: the connection, values in local files, and paths in mounts
 *
 * Nothing here prints. Only local/ has clocks, sockets and files. Thread: one for each struct cluster. */
#ifndef RFS_CLUSTER_CLUSTER_H
#define RFS_CLUSTER_CLUSTER_H

#include "../client/client.h"
#include "../model/access.h"
#include "../roster/name.h"
#include "call.h"

#define CLUSTER_TIMEOUT_MS_DEFAULT 10000u
#define CLUSTER_NO_DEADLINE        UINT64_MAX

/* What a blocking caller needs from the machine on which it runs. */
struct cluster_shell {
	/* Read a monotonic clock. The timeout of the client's next request counts from this moment. */
	uint64_t (*now_ms)(void *ctx);
	/* Let the client work until it has handled an event, at most for `ms`. May return earlier. */
	void (*wait)(void *ctx, uint64_t ms);
	bool (*is_interrupted)(void *ctx);
	/* Called for each change that was just submitted, to name its user and program. May be NULL. */
	void (*on_change)(void *ctx, struct client_req *request);
	/* Returns the name in the caller's certificate, or NULL without TLS. May be NULL. */
	const struct cert_name *(*certificate)(void *ctx);
	/* Returns this host's copy of the roster, or NULL if it has none. May be NULL. */
	const struct roster *(*roster)(void *ctx);
	/* Called before each cluster_send(), and after each cluster_wait(). Both may be NULL. */
	void (*on_send)(void *ctx, const struct fs_op *op);
	void (*on_reply)(void *ctx, const struct fs_result *result);
};

/* Why the nodes have answered an operation with -EACCES. */
struct cluster_refusal {
	enum access_level needed;        /* ACCESS_NONE: the role is too low */
	uint64_t step;                   /* of a transaction, from 1; 0: none */
	char key[FS_PATH_BYTES_MAX + 1]; /* "": the operation has named an inode */
};

/* A time limit for a whole series of reads, which must end soon in any state of the cluster. It expires `idle_ms` after
 * the latest reply, at `end_ms`, or with an interruption. Reads then fail with RFS_ENOQUORUM, and are not sent. */
struct cluster_limit {
	uint64_t idle_ms, answered_ms, end_ms;
	bool ignores_interruption;
};

/* Answers an operation at once. res->data must stay valid until the next call. */
typedef void cluster_answer_fn(void *ctx, const struct fs_op *op, struct fs_result *res);

struct cluster {
	/* ---- set by the implementation ---- */
	const struct cluster_shell *shell;
	void *shell_ctx;
	struct client *client;     /* NULL while there is no connection; waiting still works */
	cluster_answer_fn *answer; /* if set, it answers all operations instead of a client */
	void *answer_ctx;
	struct config_node nodes[CONFIG_NODES_MAX]; /* the nodes to ask first; id 0: unknown */
	size_t n_nodes;
	raft_id own_id;                 /* of this host's node; 0: none, or not known */
	char name[CONFIG_NAME_MAX + 1]; /* "" if unknown */

	/* ---- set by the caller ---- */
	uint64_t timeout_ms; /* of one operation */
	uint64_t at;         /* the point that reads of files use (fs_op.at); 0: the present */
	bool keeps_session; /* further commands follow in the same session, as in `raftctl shell` */
	struct cluster_limit *limit; /* NULL: none */

	/* ---- set by this folder ---- */
	struct cluster_refusal refusal; /* the latest one */
	uint64_t
	        newest_version; /* the highest version of a file in any reply; the caller may reset it */
	bool keeps_large;       /* from the latest cluster_need_history() */
	struct early_read *ahead;
	struct cluster_call latest; /* of cluster_ask() */
};

/* Returns a cluster whose operations `answer` answers. A wait only advances its clock, and nothing interrupts it. */
struct cluster cluster_of_answers(cluster_answer_fn *answer, void *ctx);
/* Cancel the prefetched reads, and free the latest reply. Call this before the client is closed. */
void cluster_drop_replies(struct cluster *c);

/* ---- operations ---- */

/* Send an operation. Several can be in progress. End each with cluster_call_end(). */
void cluster_send(struct cluster *c, struct cluster_call *call, const struct fs_op *op);
/* Wait for the reply, and return its result.err: a code of client_cb, or -EINTR after an interruption. If all nodes
 * refuse the connection, this returns RFS_EIDENTITY or RFS_EVERSION without waiting for the timeout. */
[[nodiscard]] int cluster_wait(struct cluster *c, struct cluster_call *call);
/* If `r` is the error -EACCES, save the reason in c->refusal. cluster_wait() calls this. */
void cluster_note_refusal(struct cluster *c, const struct fs_result *r);

/* cluster_send() and cluster_wait(). */
[[nodiscard]] int cluster_do(struct cluster *c, struct cluster_call *call, const struct fs_op *op);
/* Like cluster_do(), but the caller frees nothing. result->data is valid until the next cluster_ask(), which most
 * functions with a cluster call. `result` may be NULL. */
[[nodiscard]] int cluster_ask(struct cluster *c, const struct fs_op *op, struct fs_result *result);
/* Call cluster_ask(), and point the reader `data` at the reply's data. After an error, the reader is empty. */
[[nodiscard]] int cluster_ask_data(struct cluster *c, const struct fs_op *op, struct reader *data);

/* The condition that a key has a certain version. Version 0 means that the key must not exist. */
struct cluster_condition {
	bool is_set;
	uint64_t version;
};

/* Like cluster_ask() for a change, which fails with RFS_EPRECONDITION unless `only_if` holds or is NULL. */
[[nodiscard]] int cluster_change(struct cluster *c, struct fs_op op,
                                 const struct cluster_condition *only_if, struct fs_result *result);

/* Whether the error `code` means that no majority has answered in time. */
bool cluster_is_unanswered(int code);
/* Whether it means that the nodes refuse this caller, or this caller refuses them. */
bool cluster_is_refused(int code);

/* ---- reading ahead ---- */

/* Send a read early, so that several independent reads are in flight although the code waits for them one by one. The
 * next cluster_send() of an identical operation takes over that request, so each reply is used at most once. If read B
 * must see a later state than read A, do not send B ahead before the reply to A has arrived. */
void cluster_send_ahead(struct cluster *c, const struct fs_op *op);
/* If the read `op` was sent ahead, returns its call without consuming it. Otherwise returns NULL. */
const struct cluster_call *cluster_peek_ahead(const struct cluster *c, const struct fs_op *op);
/* Discard the reads that were sent ahead and not used. Sending a change also does that. */
void cluster_drop_ahead(struct cluster *c);

/* ---- pages ---- */

/* Reads the result of a history query (FS_OP_PAST_*) page by page. Set `op`, and leave the rest zero. */
struct cluster_pages {
	struct fs_op op;
	struct reader page; /* the items of the current page; empty after an error */
	/* An error of cluster_wait(). The caller may also set it, to stop before the last page. */
	int rc;
	struct cluster_call call;
};

/* Get the next page. Call this until it returns false. Other operations may run in between. */
bool cluster_next_page(struct cluster *c, struct cluster_pages *p);

/* ---- time ----
 *
 * A polling loop reads:  while (!is_ready() && cluster_pause(c, POLL_MS, deadline_ms)) continue;
 *
 * cluster_await_event() and cluster_pause() return false, without waiting, after the deadline or an interruption. After
 * a wait they always return true, so the caller checks its condition once more. */

uint64_t cluster_now_ms(const struct cluster *c); /* the clock of all deadlines */
bool cluster_is_interrupted(const struct cluster *c);
/* Wait for the next event, such as a reply, at most for `ms`. */
void cluster_turn(struct cluster *c, uint64_t ms);
bool cluster_await_event(struct cluster *c, uint64_t poll_ms, uint64_t deadline_ms);
/* Wait for the full `pause_ms`, even if events arrive. Use this between retries that send requests. */
bool cluster_pause(struct cluster *c, uint64_t pause_ms, uint64_t deadline_ms);

/* ---- the caller's certificate ---- */

const struct cert_name *cluster_certificate(const struct cluster *c); /* NULL: no TLS */
const struct roster *cluster_own_roster(const struct cluster *c);     /* NULL: this host has none */
/* Whether the access rules apply to the certificate. Admins and nodes are exempt from them. */
bool cluster_is_limited(const struct cluster *c);
bool cluster_is_witness(const struct cluster *c); /* whether it is a witness's certificate */
/* Returns the name of the certificate, which stays valid until the next wait. Needs TLS. */
const char *cluster_cert_name(const struct cluster *c);

#endif
