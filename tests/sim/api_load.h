/* What the files of api_clients.h share. */
#ifndef RFS_SIM_API_LOAD_H
#define RFS_SIM_API_LOAD_H

#include "../../src/api/codec/error.h"
#include "api_clients.h"

/* Keys have numbers. Those below API_PLAIN_KEYS are for puts. Each higher number is a lease, and also the key with
 * which that lease waits in API_QUEUE. Lock and Campaign share this queue. */
#define API_PLAIN_KEYS 3u
#define API_KEYS_MAX   4096u
#define API_DIR        "+api"
#define API_QUEUE      API_DIR "/q"
#define API_NAME_BYTES 24
#define API_LEASE_BASE 0x1000u /* plus the number of a lease gives its id */
#define API_TTL_S      2u

enum rpc_kind {
	RPC_PUT,
	RPC_SWAP, /* a transaction that puts the key if its mod_revision is `revision` */
	RPC_DELETE,
	RPC_RANGE,
	RPC_WATCH,
	RPC_GRANT,
	RPC_KEEP_ALIVE,
	RPC_REVOKE,
	RPC_LOCK,
	RPC_UNLOCK,
	RPC_CAMPAIGN,
	RPC_PROCLAIM,
	RPC_RESIGN,
	RPC_LEADER,
	RPC_KINDS,
};

/* One version of a key. A deletion has only `key` and `mod`. */
struct api_kv {
	uint64_t key, create, mod, version, lease;
	uint64_t writer, bytes; /* a value is empty, or the number of a call followed by spaces */
};

/* One call. It stays in memory until the end of the run. */
struct rpc {
	struct sim *sim;
	struct sim_host *host;
	uint64_t number;

	/* the request */
	enum rpc_kind kind;
	uint64_t key, lease, value_bytes;
	raft_index revision; /* to read, to watch from, or to compare with */
	bool is_prefix;      /* for all keys instead of `key` */
	bool is_serializable, needs_leader;

	/* the connection */
	struct sim_node *node;
	struct buf received;
	struct api_error error;
	bool has_ended; /* the node sends nothing more */
	bool is_closed; /* by the client */

	/* the model */
	uint64_t sent_us;
	raft_index floor; /* the answer must not be older */
	raft_index made_at;
	raft_index next;        /* of a watch: it has had all earlier events; 0: not known yet */
	bool is_settled;        /* its answer says that it has no further effect */
	bool has_lacked_leader; /* its node was down, refused clients, or knew no leader */
	bool is_too_new;        /* for the protocol version that the cluster had when it was sent */
};

/* One message of an answer. */
struct rpc_answer {
	raft_index revision;
	uint64_t
	        number; /* a count of keys, a TTL, or the create_revision of an election's leader */
	bool has_succeeded, is_created, is_compacted;
	struct api_kv *kvs; /* owned; keys, previous keys, or events */
	size_t n_kvs, cap_kvs;
};

struct api_version {
	struct api_kv kv;
	struct api_version *older;
	/* The key of a waiter was then deleted, although no client had asked for that. */
	bool is_withdrawn;
};

struct api_key {
	struct api_version *newest;
	/* only for a lease; the times are those of sim_true_us() */
	bool is_alive;
	uint64_t renewed_us; /* when the last request was sent that has started its time again */
	uint64_t expired_us;
	raft_index ended_at;
	raft_index won_with; /* the create_revision with which it has last got the lock */
};

struct sim_api {
	struct api_server *servers;
	struct api_caller *callers;
	struct rpc **calls; /* by number - 1 */
	size_t n_calls, cap_calls;
	struct api_key keys[API_KEYS_MAX];
	uint64_t n_keys;
	raft_index seen;                        /* the highest revision in any answer */
	raft_index acknowledged[SIM_NODES_MAX]; /* the last put that each process has answered */
	raft_index scrubbed;   /* the last entry that has erased the stored replies */
	unsigned fastest_rate; /* of the clock of any leader so far */
};

/* api_clients.c */
void api_client_receive(void *rpc); /* `received` or `has_ended` may have changed */

/* api_messages.c */
const char *rpc_path(const struct rpc *c);
struct fs_str api_key_name(uint64_t key, char name[API_NAME_BYTES]);
uint64_t api_parse_writer(struct fs_str value);
void rpc_encode(const struct rpc *c, struct buf *out);
/* Decode the first message in c->received, and return its size. Returns 0 if it is incomplete. */
size_t rpc_decode(const struct rpc *c, struct rpc_answer *a);

/* api_nodes.c */
void api_nodes_start(struct sim_load *load);
void api_nodes_stop(struct sim *s);
void api_nodes_lose_replies(struct sim *s); /* of the leader, so that they repeat their requests */
void rpc_send(struct rpc *c);
void rpc_close(struct rpc *c);

/* api_model.c */
load_check_fn api_model_follow;
/* NULL: the key does not exist at that revision. */
const struct api_version *api_model_find(const struct sim_api *all, uint64_t key, raft_index at);
const struct api_version *api_model_find_holder(const struct sim_api *all, raft_index at);
bool api_model_may_end(const struct sim *s, uint64_t lease); /* now */
void api_model_check_ttl(struct sim *s, uint64_t lease);
void api_model_free(struct sim_api *all);

/* api_answers.c */
/* The reference store must have reached a->revision. */
void rpc_check_answer(struct rpc *c, const struct rpc_answer *a);
void rpc_check_error(struct rpc *c);

#endif
