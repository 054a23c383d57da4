/* The roster of a cluster that `raftctl init` has created: its certificate authority, the hosts
 * that may connect, and the tokens with which more hosts may join.
 *
 * The roster is part of the replicated state, and only the leader changes it. It contains no
 * secret. Each host also keeps a copy in a file (src/tls/host_files.h), because a host must decide
 * whom it trusts before it can receive the log.
 *
 * The roster identifies a certificate by its public key, which stays the same when the certificate
 * is renewed. So a host that was switched off during a renewal still recognizes the others.
 *
 * No function here does I/O or reads a clock. Times are seconds since 1970. */
#ifndef RFS_ROSTER_ROSTER_H
#define RFS_ROSTER_ROSTER_H

#include "../base/buf.h"
#include "name.h"
#include "split.h"

/* With these limits, an encoded roster fits into one log entry. */
#define ROSTER_HOSTS_MAX  4096u
#define ROSTER_NODES_MAX  32u /* hosts with a node, including those that are still joining */
#define ROSTER_TOKENS_MAX 256u

#define ROSTER_INTRODUCTIONS_MAX 32u

/* Sizes of texts, with their final NUL. */
#define ROSTER_KEY_BYTES     128u  /* a public key: DER in base64 */
#define ROSTER_HASH_BYTES    65u   /* a SHA-256 in hexadecimal */
#define ROSTER_PEM_BYTES     1536u /* a certificate or a private key */
#define ROSTER_PROOF_BYTES   160u  /* a signature in hexadecimal: see src/tls/voter_proof.h */
#define ROSTER_ADDRESS_BYTES 256u
#define ROSTER_GROUPS_BYTES  256u /* names of groups, with commas between them */
#define ROSTER_CHAIN_MAX     8u   /* certificates in roster.chain */
#define ROSTER_CHAIN_BYTES   (ROSTER_CHAIN_MAX * 1024u)

#define AUTHORITY_CERT_DAYS   90    /* how long the certificate of a host is valid */
#define ROSTER_JOIN_S         86400 /* a new node must become a member within this time */
#define ROSTER_TOKEN_ID_CHARS 8     /* people name a token by the beginning of its hash */

#define ROSTER_USES_MAX 1000000u
#define ROSTER_EPHEMERAL_S_MIN                                                                     \
	10u /* a running host contacts the nodes several times in this time */

struct roster_host {
	char name[CERT_WORD_MAX + 1];
	enum cert_role role;
	char key[ROSTER_KEY_BYTES];
	uint64_t joined_after; /* a log index; 0: not known, as before release 1.2.0 */

	/* Only for the role CERT_NODE: */
	uint64_t node_id;
	char address[ROSTER_ADDRESS_BYTES];
	bool is_witness;
	bool has_voted; /* the node is or was a voter: see roster_may_know_key() */
	bool is_standby; /* the node is a standby, or becomes one when it is added */
	bool has_stood_by; /* the node has had the data as a learner: see roster_may_know_key() */
	/* Not 0: the node is joining or being rebuilt. Until this time it stays in the roster,
	 * although it is no member. */
	int64_t expected_until_s;
	/* Not 0: a rebuild has begun at this log index, and has not removed the node yet. */
	uint64_t expected_after;
	/* The name that the host has asked for, if that was in use. The host gets it if the name becomes
	 * free while the host is joining: it then replaces the host with this name. */
	char wanted_name[CERT_WORD_MAX + 1];

	/* `raftctl cert create` has made this certificate, for a service or a person. Perhaps no
	 * program renews it, so the roster records the newest one that its owner has saved: when it
	 * expires, and the generation of its authority. */
	bool is_service;
	int64_t cert_expires_s;
	uint64_t cert_generation;

	/* Only for a host that has joined with a fleet token: */
	uint64_t token_id;    /* the first 64 bits of the token's hash */
	uint32_t ephemeral_s; /* not 0: the host is removed after this absence (absences.h) */
};

struct roster_token {
	char hash[ROSTER_HASH_BYTES]; /* of the token's secret */
	enum cert_role role;
	bool is_witness, is_standby; /* with the role CERT_NODE */
	int64_t expires_s;
	int64_t created_s; /* 0: not known, as before release 1.2.0 */
	char key[ROSTER_KEY_BYTES]; /* public key of the host that used the token; "": unused */
	char groups[ROSTER_GROUPS_BYTES]; /* the host joins these groups when it uses the token */
	char service[CERT_WORD_MAX + 1];  /* not "": the token is for the service with this name */

	/* If `uses` is not 0, this is a fleet token: it admits so many clients, readers or standbys. `key`
	 * then stays empty, and each host records the token instead. */
	uint32_t uses, used;
	uint32_t ephemeral_s; /* for roster_host.ephemeral_s */
};

/* A leader's signature for a new voter or standby (introductions.h). */
struct roster_introduction {
	char key[ROSTER_KEY_BYTES];
	uint64_t node_id;
	uint64_t epoch, generation, version; /* of the leader's roster */
	char introducer[ROSTER_KEY_BYTES];   /* the leader's key */
	char signature[ROSTER_PROOF_BYTES];
};

extern const struct fields roster_introduction_fields;

/* Identifies a cluster, and a point in its log. */
struct roster_origin {
	char cluster[CERT_WORD_MAX + 1]; /* "": none */
	uint32_t cluster_id;
	uint64_t index;
};

struct roster {
	/* `generation` grows with each new authority, even if a backup was restored. `version`
	 * grows with each change. Version 0: `raftctl init` wrote this roster, and no node has run
	 * yet. */
	uint64_t generation, version;
	/* the authority's certificate; "": the leader must create an authority */
	char authority[ROSTER_PEM_BYTES];
	/* For clients that trust only an earlier authority: certificates in which each authority
	 * signs the key of the next one. The newest is first. Nodes send them in the TLS handshake. */
	char chain[ROSTER_CHAIN_BYTES];
	uint64_t last_node_id;
	/* Random; it tells apart clusters to which `init` was given the same name. 0: the name itself is
	 * random, or a release before 0.4 has created the cluster. */
	uint32_t cluster_id;
	/* A restored cluster has no split record. So `raftctl rejoin` uses `restored` to recognize such a cluster, and
	 * to find the --after of the merge. */
	struct roster_origin restored; /* the backup from which `init --restore` made this cluster */
	struct roster_host *hosts;
	size_t n_hosts;
	struct roster_token tokens[ROSTER_TOKENS_MAX];
	size_t n_tokens;
	uint64_t
	        clients_version; /* the last `version` that has added or revoked a client or service */
	struct roster_introduction introductions[ROSTER_INTRODUCTIONS_MAX]; /* the oldest is first */
	size_t n_introductions;
	struct split_record split;
};

/* ---- encoding ---- */

/* Decode and check a roster. The caller frees it with roster_free(). 0 bytes are an empty roster.
 * Error: RFS_ECORRUPT; then `r` is empty. */
[[nodiscard]] int roster_decode(struct roster *r, const void *p, size_t n, struct rfs_err *err);
void roster_encode(const struct roster *r, struct buf *out);
/* Encode what the host `to` needs. Without data, that is only the authority, the nodes and a split. */
void roster_encode_for(const struct roster *r, const struct roster_host *to, struct buf *out);
void roster_copy(struct roster *to, const struct roster *from);
void roster_free(struct roster *r);

/* ---- questions; returned pointers are valid until the roster changes; NULL: not found ---- */

bool roster_is_newer(const struct roster *r, uint64_t generation, uint64_t version);
bool roster_equal(const struct roster *a, const struct roster *b);
struct roster_host *roster_find_key(const struct roster *r, const char *key);
struct roster_host *roster_find_name(const struct roster *r, const char *name);
struct roster_host *roster_find_node(const struct roster *r, uint64_t node_id);
/* Whether `text`, which a person has typed, names a node: by its id if `text` is a number, or else by the
 * name of its host, by its address, or by its address without the port. */
bool roster_text_names_node(const char *text, uint64_t node_id, const char *name,
                            const char *address);
/* Check that `text` names a node of the roster. Error: -ENOENT; the message lists the nodes. */
[[nodiscard]] int roster_check_node_named(const struct roster *r, const char *text,
                                          struct rfs_err *err);
/* `hash`: the hash of a token's secret, or at least its first ROSTER_TOKEN_ID_CHARS characters. */
struct roster_token *roster_find_token(struct roster *r, const char *hash);
/* Whether the host may have the key of the authority. A standby needs that key, so that after a takeover the old authority
 * can sign the new one. */
bool roster_may_know_key(const struct roster_host *h);
enum split_role roster_role_of_node(const struct roster_host *h);
const char *roster_token_role(const struct roster_token *t); /* such as "client" or "standby" */
uint32_t roster_uses_left(const struct roster_token *t);
/* Whether the host `h`, which may be NULL, has joined with the token `t`. */
bool roster_has_used(const struct roster_host *h, const struct roster_token *t);
/* Whether the roster lists a certificate with this name, role and key. */
bool roster_lists(const struct roster *r, const struct cert_name *name, const char *key);
struct cert_name roster_cert_name(const struct roster_host *h, const char *cluster);
/* Check that the roster lists node `node_id`. Error: -EINVAL. */
[[nodiscard]] int roster_check_node(const struct roster *r, uint64_t node_id, struct rfs_err *err);
/* Check a list of groups, with commas between their names. It may be empty. Error: -EINVAL. */
[[nodiscard]] int roster_check_groups(const char *groups, struct rfs_err *err);
/* Whether `h` is a service whose saved certificate is from an earlier authority. */
bool roster_has_old_cert(const struct roster *r, const struct roster_host *h);
/* Put the names of these services into the empty buffer `names`, as one text with its NUL. Returns
 * whether there are any. */
bool roster_name_old_certs(const struct roster *r, struct buf *names);
/* Call `fn` for each host of `old` that `r` does not list with the same key, role and node id. */
void roster_for_each_revoked(const struct roster *old, const struct roster *r,
                             void (*fn)(void *ctx, const struct roster_host *h), void *ctx);

/* ---- changes; after an error, the roster is as before ---- */

/* Begin a new generation with the authority `cert`. This removes all tokens, because they name the
 * old authority. `now_ns` is the date. */
void roster_set_authority(struct roster *r, const char cert[ROSTER_PEM_BYTES], uint64_t now_ns);

/* Put `cert` in front of r->chain, and drop the oldest certificates if the chain is full. */
void roster_extend_chain(struct roster *r, const char *cert);

/* Errors: -EINVAL, -E2BIG, -EEXIST (the name of the service is in use). */
[[nodiscard]] int roster_add_token(struct roster *r, const struct roster_token *t, int64_t now_s,
                                   struct rfs_err *err);
/* `id`: as in roster_find_token(). Error: -ENOENT. */
[[nodiscard]] int roster_revoke_token(struct roster *r, const char *id, struct rfs_err *err);

/* Add a host that shows the token with this hash. `wish` has its key, and the name, node id and
 * address that it asks for; without an address, the host runs no node. The role comes from the
 * token. A name that is in use gets a number; a service gets exactly the name in its token. If the
 * host repeats its request, nothing changes.
 * Errors: -EACCES (the token is not valid for this), -EEXIST (node id, service), -EINVAL, -E2BIG. */
[[nodiscard]] int roster_join(struct roster *r, const char *hash, const struct roster_host *wish,
                              int64_t now_s, struct rfs_err *err);
/* Undo the join of the host with this key, if it is listed. If the host has used the token with this
 * hash, the token gets this use back. Error: -EBUSY: the host's node has been a voter, or has caught up as a learner. */
[[nodiscard]] int roster_leave(struct roster *r, const char *hash, const char *key,
                               struct rfs_err *err);
/* Keep a node listed for a few minutes, while it is removed from the members and added again.
 * `index` is the last applied log entry. Errors: those of roster_check_node(). */
[[nodiscard]] int roster_expect_node(struct roster *r, uint64_t node_id, uint64_t index,
                                     int64_t now_s, struct rfs_err *err);
/* Record that the service with this key has saved a certificate of the present authority. The date
 * only moves forward, and by an hour at least, so a client cannot keep the roster changing. */
void roster_note_cert(struct roster *r, const char *key, int64_t expires_s, int64_t now_s);
/* Add a host without any check. */
void roster_add_host(struct roster *r, const struct roster_host *h);
/* Remove a host and the token that it has used, unless that is a fleet token. If the host may know
 * the authority's key, also remove the authority. */
void roster_remove_host(struct roster *r, struct roster_host *h);

#endif
