/* The types and functions that the simulated clients of etcd's API share. api_clients.h lists their files. */
#ifndef RFS_SIM_API_LOAD_H
#define RFS_SIM_API_LOAD_H

#include "../../src/api/codec/error.h"
#include "api_clients.h"

/* The simulator identifies keys by number. Numbers below API_PLAIN_KEYS are ordinary keys, which the writers put. Each
 * higher number identifies a lease, and also the key below API_QUEUE with which the lease's owner waits for the lock.
 * Lock and Campaign share this queue. */
#define API_PLAIN_KEYS 3u
#define API_KEYS_MAX   4096u
#define API_DIR        "+api"
#define API_QUEUE      API_DIR "/q"
#define API_NAME_BYTES 24
#define API_LEASE_BASE 0x1000u /* a lease's id is this base plus the lease's number */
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

/* One version of a key. For a deletion, only `key` and `mod` are set. */
struct api_kv {
	uint64_t key, create, mod, version, lease;
	/* A value is either empty, or the number of the call that wrote it (`writer`), padded with spaces to
	 * `bytes`. */
	uint64_t writer, bytes;
};

/* One gRPC call of a simulated client. It stays in memory until the end of the run. */
struct rpc {
	struct sim *sim;
	struct sim_host *host;
	uint64_t number;

	/* the request */
	enum rpc_kind kind;
	uint64_t key, lease, value_bytes;
	raft_index revision; /* the revision to read at, to watch from, or to compare with */
	bool is_prefix;      /* the call covers all keys instead of only `key` */
	bool is_serializable, needs_leader;

	/* the connection */
	struct sim_node *node;
	struct buf received;
	struct api_error error;
	bool has_ended; /* the node will send nothing more */
	bool is_closed; /* the client has closed the call */

	/* the data for checking the call against the model */
	uint64_t sent_us;
	raft_index floor; /* the lowest revision that the answer may have */
	raft_index made_at;
	/* Only for a watch: the client has received all events before this revision. 0 if that is not known yet. */
	raft_index next;
	bool is_settled; /* The call has a definite result, so it must not take effect later. */
};

/* One message of an answer. */
struct rpc_answer {
	raft_index revision;
	/* Depending on the method: a count of keys, a TTL, or the create_revision of an election's leader. */
	uint64_t number;
	bool has_succeeded, is_created, is_compacted;
	/* Owned by this struct; the keys, previous keys, or events in the message. */
	struct api_kv *kvs;
	size_t n_kvs, cap_kvs;
};

struct api_version {
	struct api_kv kv;
	struct api_version *older;
	/* This is a version of a lock waiter's key that the node later deleted because the Lock or Campaign call was
	 * canceled or failed. */
	bool is_withdrawn;
};

struct api_key {
	struct api_version *newest;
	/* The remaining members are only for a lease. The times are from sim_true_us(). */
	bool is_alive;
	/* When the client sent the last request that restarted the lease's TTL. */
	uint64_t renewed_us;
	uint64_t expired_us;
	raft_index ended_at;
	/* The create_revision of the key with which the lease last won the lock. */
	raft_index won_with;
};

struct sim_api {
	struct api_server *servers;
	struct api_caller *callers;
	struct rpc **calls; /* indexed by rpc.number - 1 */
	size_t n_calls, cap_calls;
	struct api_key keys[API_KEYS_MAX];
	uint64_t n_keys;
	raft_index seen; /* the highest revision in any answer */
	/* For each node, the revision of the last put that its current process has acknowledged. */
	raft_index acknowledged[SIM_NODES_MAX];
	raft_index scrubbed;   /* the last log entry that erased the stored replies (FS_OP_SCRUB) */
	unsigned fastest_rate; /* the highest clock rate of any leader so far, in permille */
};

/* api_clients.c */
/* Process what has arrived for a call. Call this when rpc.received or rpc.has_ended may have changed. */
void api_client_receive(void *rpc);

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
/* Drop the leader's replies to each node's API for a while, so that the APIs retry their requests. */
void api_nodes_lose_replies(struct sim *s);
bool rpc_has_met_outage(const struct rpc *c); /* whether it may fail; see availability.h */
void rpc_send(struct rpc *c);
void rpc_close(struct rpc *c);

/* api_model.c */
load_check_fn api_model_follow;
/* Returns the version of `key` at the revision `at`, or NULL if the key does not exist at that revision. */
const struct api_version *api_model_find(const struct sim_api *all, uint64_t key, raft_index at);
const struct api_version *api_model_find_holder(const struct sim_api *all, raft_index at);
/* Whether the lease may end now, because its TTL has passed or a client is revoking it. */
bool api_model_may_end(const struct sim *s, uint64_t lease);
void api_model_check_ttl(struct sim *s, uint64_t lease);
void api_model_free(struct sim_api *all);

/* api_answers.c */
/* Check one message of an answer against the model. The reference store (sim.newest) must have reached a->revision. */
void rpc_check_answer(struct rpc *c, const struct rpc_answer *a);
void rpc_check_error(struct rpc *c);

#endif
