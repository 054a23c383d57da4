/* The state that the layers of the API share. */
#ifndef RFS_API_API_PRIV_H
#define RFS_API_API_PRIV_H

#include <uv.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../store/access.h"
#include "budget.h"
#include "opts.h"
#include "../codec/emit.h"

/* How long each part of api_work() may continue with further connections, calls or watches. */
#define API_SLICE_NS 2000000u
#define API_REFUSALS "messages about refused clients of the API"

/* What the certificate of a client allows. Without TLS, the client may do everything. */
struct api_rights {
	struct fs_caller caller;
	bool is_reader; /* its role allows no changes */
	/* Its name in the history. Without TLS: its IP address; "" on the Unix socket, so that the leader
	 * uses the name of this host. */
	char author[WIRE_AUTHOR_BYTES];
	uint64_t job; /* each connection is a job (model/source.h) */
};

/* What the layers above the transport know of a connection. */
struct api_client {
	struct api_rights rights;
	char name[CERT_URI_MAX]; /* of its certificate; "" without TLS */
	struct budget_account buffers, answers, medium_reads, large_reads,
	        changes; /* see struct api */
};

/* After this time without applying an entry, a node stops waiting for api.acknowledged. It is longer than an ordinary
 * election, and shorter than etcdctl's timeout. */
#define API_CATCH_UP_MS 3000u

struct exchange;

struct api {
	struct api_shell shell;
	uv_loop_t *loop;
	struct api_opts opts;
	uv_timer_t wake;
	unsigned refs; /* the API is freed when all these handles and clients are closed */
	/* docs/internals/api-design.md explains these. */
	struct budget requests; /* large requests */
	struct budget buffers;  /* small requests and answers */
	struct budget answers;  /* large messages of streams, and the send queues of connections */
	struct budget medium_reads, large_reads, changes; /* their results */
	void (*begin_method)(struct exchange *x);         /* method_begin(), except in tests */
	/* The highest log index in the leader's answers to this node's calls. A request that this node answers
	 * from its own state first waits until it has applied what was acknowledged before the request. */
	raft_index acknowledged;
	/* The next entry that this node must apply while such a request waits, and since when one has waited for it. */
	raft_index missing;
	uint64_t missing_since_ms;
	struct log_limit refusals;

	struct api_listener *tcp, *local; /* NULL: none */
	uint64_t local_retry_ms; /* when to try again to create `local`; 0: never */
	struct api_conns *conns;
	struct MHD_Daemon *http; /* NULL until the first connection of HTTP/1 */
	bool http_has_work; /* see api_conns_wake_http() */
	unsigned n_http2_streams;
	struct calls *calls;
	struct streams *streams;
	struct waiters *waiters;
	struct api_backup *backups; /* a list */
};

/* Set a->shell for a real machine. The caller must later close a->wake. */
void api_use_loop(struct api *a, uv_loop_t *loop);
void api_init_budgets(struct api *a);
void api_client_init(struct api_client *c, struct api *a); /* except for its rights */
void api_client_note_progress(struct api_client *c);       /* it has accepted bytes of an answer */
/* Log why a request was refused, unless that happens too often. */
void api_log_refusal(struct api *a, const struct api_client *c, const char *why);

uint64_t api_now_ns(const struct api *a); /* monotonic */
uint64_t api_now_ms(const struct api *a);
uint64_t api_random(const struct api *a);
void api_set_replica_time(const struct api *a); /* call this before passing it a request */
/* Let api_work() run again after `ms` at the latest. */
void api_wake(struct api *a, uint64_t ms);
void api_unref(void *api);

/* Borrowed until api_work() returns. Not for the renewal of a lease, or for callbacks of connections: these
 * also run in the middle of an entry, and use api_outline(). */
struct store *api_store(const struct api *a);
const struct outline *api_outline(const struct api *a);
raft_index api_applied(const struct api *a);
/* Whether a request that this node answers from its own state must still wait for the entry `acknowledged`. It waits
 * only while the node makes progress, because a node without a majority or without disk space may never get the
 * entry. */
bool api_must_catch_up(struct api *a, raft_index acknowledged);
bool api_knows_leader(const struct api *a);
/* Complete `request` as an FS_OP_ETCD_READ, and pass it to this node's replica. A read without steps
 * only waits until the node has applied all acknowledged changes. */
void api_send_read(struct api *a, struct replica_client *from, struct wire_request *request);
/* Write the field "header", with which each answer begins. */
void api_emit_header(const struct api *a, struct emitter *e, raft_index revision);

#endif
