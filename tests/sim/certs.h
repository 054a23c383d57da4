/* Simulates a cluster that manages its own certificates (docs/guide/security.md), in simulations with the setting
 * `certs`. As after `raftctl init`, the cluster begins with one node, and the other founders join with tokens. A node
 * can only reach nodes that trust it. With the setting `errand_every_us`, hosts keep joining, and are removed and
 * revoked. An *errand* is a short list of requests to the leader, and the *roster* is the cluster's list of
 * accepted certificates.
 *
 *   certs.c          the start, the passing of time, and lost keys
 *   certs_absence.c  a voter that is off for a long time, and is needed for a majority when it returns
 *   certs_errands.c  the errands, which test the leader's rules
 *   certs_links.c    connections, which depend on the rosters at both ends, and their messages
 *   certs_keyring.c  the files of a host, and certificates without cryptography
 *   watch_roster.c   checks the invariants */
#ifndef RFS_SIM_CERTS_H
#define RFS_SIM_CERTS_H

#include "loads.h"
#include "witness.h"

/* The maximum number of simulated hosts. The first sim_plan.nodes hosts run a node, and the others only mount. */
#define CERT_HOSTS_MAX (SIM_NODES_MAX + 3)
#define IDENTITIES_MAX 128
#define TOKENS_MAX     64
#define DAY_S          ((int64_t)86400)

/* A token for joining, and what the cluster has acknowledged about it. */
struct sim_token {
	/* The hash of the token's secret, and in the simulator also the secret itself. */
	char hash[ROSTER_HASH_BYTES];
	enum cert_role role;
	bool is_witness, is_standby;
	/* The token's lifetime, and how far all system clocks have jumped forward since the token was created. */
	int64_t ttl_s, skipped_s;
	bool is_created; /* the cluster has acknowledged the creation of the token */
	bool is_dead; /* the token's revocation was acknowledged, or the token expired long ago */
	const struct sim_identity *holder; /* the last host that joined with this token */
	/* See the fields of the same names in struct roster_token. */
	uint32_t uses, ephemeral_s;
};

/* One attempt of a host to join the cluster. The host creates a new key pair for each attempt. */
struct sim_identity {
	char key[ROSTER_KEY_BYTES]; /* the public key, which also serves as the host's name */
	raft_id node_id;            /* 0: the host has no node */
	struct sim_token *token;
	bool is_token_dead; /* the token was revoked or expired before the host's first request */

	/* What the host has requested, and what the cluster has acknowledged: */
	bool is_welcomed; /* the cluster has acknowledged the join */
	bool undoes;      /* the host has asked to undo its join */
	bool may_go; /* the cluster is allowed to remove the host from the roster of certificates */
	/* The cluster must remove the host from the roster of certificates, because it has acknowledged the removal, or
	 * the host has vanished. */
	bool must_go;
	/* The host was only temporary (ephemeral), and is now permanently switched off. */
	bool has_vanished;
	bool has_met_skip; /* the system clocks jumped during the host's current join or rebuild */
	bool has_met_wrong_date; /* a node used a wrong system time while the host was joining */
	uint64_t heard_us;       /* when the host joined, or last reached a leader */
	/* How much of the clock jumps since heard_us the leader may count as the host's absence. */
	uint64_t paused_us;

	/* Whether a committed log entry has ever put the host on the roster of certificates, or made its node a
	 * voter or a standby. */
	bool was_listed, was_voter, was_standby;
	bool has_log; /* the host's node has acknowledged log entries */
	/* The log entry that removed the host from the roster of certificates; 0: none. */
	raft_index removed_at;

	/* The number of the newest certificate authority whose private key the host has received or created. */
	uint64_t authority;
};

struct sim_cert {
	/* The number of the certificate authority that signed this certificate; 0: there is no certificate. */
	uint64_t authority;
	int64_t expiry_s;
	char key[ROSTER_KEY_BYTES];
	struct cert_name name;
};

enum errand_step {
	STEP_END,
	STEP_CREATE_TOKEN,
	STEP_REVOKE_TOKEN,
	STEP_JOIN,
	STEP_UNDO_JOIN,
	STEP_ADD,
	STEP_PROMOTE,
	STEP_LEAD,
	STEP_EXPECT,
	STEP_REMOVE,
	STEP_WIPE,
	STEP_REVOKE_HOST,
};

struct roster_edition {
	uint64_t generation, version;
};

struct cert_host {
	struct sim *sim;
	unsigned at;
	struct sim_node *node; /* NULL if the host runs no node, and only mounts */
	/* The host's latest attempt to join; NULL if it has made none. */
	struct sim_identity *identity;

	/* The files on the host's disk: */
	struct roster roster;
	struct sim_cert cert;
	char authority_key[ROSTER_PEM_BYTES];
	char kept_name[CERT_WORD_MAX + 1]; /* under which the host rejoins; "": a new one */
	/* The number of the certificate authority that signed the host's voter proof (src/tls/voter_proof.h); 0:
	 * none. */
	uint64_t proof;
	int64_t date_s; /* the wall-clock time that the host's node last used for certificates */
	/* The newest roster versions that this host has seen on other nodes: one that lists this host, and one that
	 * does not. If the latter is newer, the host knows that it is revoked. */
	struct roster_edition listing, lacking;
	uint64_t marked_epoch; /* the epoch of `roster` when `listing` and `lacking` were set */

	/* The last correct wall-clock time that the host's node has seen, and node_now_us() at that moment. */
	int64_t seen_date_s;
	uint64_t seen_date_us;

	struct cert_renewal renewal;
	/* bit i: this host must still send the authority's new key to the connected voter sim.nodes[i]. */
	unsigned owes_key;
	/* For a host without a node: when it next asks the nodes to update its certificate files. */
	uint64_t ask_at_us;

	/* The incarnation that the host's node had when it was last added to the members. */
	uint64_t added_incarnation;
	bool must_vote; /* the simulator runs errands on this host until its node is a voter */
	bool stands_by; /* with must_vote: the node only has to become a standby */

	/* The errand that is running on the host: */
	const enum errand_step *step; /* its current step; NULL if no errand runs */
	uint64_t request;             /* the id of the request that the current step has sent */
	struct wire_nonce nonce;
	uint64_t repeat_at_us;
	unsigned contact; /* the index of the node that gets the request */
};

static inline bool cert_host_is_witness(const struct cert_host *h)
{
	return h->node != NULL && node_is_witness(h->node);
}

/* The connection of a client on a host to a node. */
struct sim_visit {
	struct cert_host *host;
	/* The host's key; NULL if the client uses an administrator's certificate. */
	const struct sim_identity *identity;
	/* The node's state for this client; NULL: the connection is closed. */
	struct replica_client *client;
	uint64_t life; /* the node's restart counter (sim_node.life) when the client connected */
	bool is_cut;   /* the node has closed the connection, but `client` is not freed yet */
};

struct sim_absence {
	/* The host whose node stays switched off; NULL: none was chosen yet. */
	struct cert_host *host;
	const struct sim_identity *identity;
	/* Bit i: sim.nodes[i] was stopped so that the majority needs the returning node. */
	unsigned stopped;
	/* The time by which the cluster must have a leader after the absent node has returned; 0: that node has not
	 * returned yet. */
	uint64_t deadline_us;
	bool is_over;
};

struct sim_certs {
	struct cert_host all[CERT_HOSTS_MAX];
	unsigned n;
	struct cert_host clone; /* see clones.h */
	struct sim_identity identities[IDENTITIES_MAX];
	unsigned n_identities;
	struct sim_token tokens[TOKENS_MAX];
	unsigned n_tokens;
	uint64_t n_authorities, n_requests;
	int64_t skipped_s; /* by how much all dates have jumped forward */
	uint64_t errand_at_us, fault_at_us, skip_at_us;
	struct sim_absence absence;

	struct sim_visit admins[SIM_NODES_MAX][CERT_HOSTS_MAX];
	struct sim_visit mounts[SIM_NODES_MAX][CERT_HOSTS_MAX];

	/* The roster of certificates and the Raft configuration after the newest entry that any node has applied. */
	struct roster roster;
	struct raft_conf conf;
	raft_index applied;
};

static inline struct cert_host *cert_host_of(const struct sim_node *v)
{
	return v->is_clone ? &v->sim->certs->clone : &v->sim->certs->all[v->at];
}

/* A message in transit. It is the payload of a simulator event of kind SIM_CERTS_TO_NODE or SIM_CERTS_TO_HOST. */
struct sim_parcel {
	/* The indexes of the host and the node between which the message travels. */
	unsigned host, node;
	const struct sim_identity *identity; /* the key with which the host has connected */
	/* In a message between nodes, this is the number of the connection (sim_node.dialed). Between a host and a
	 * node, it is the id of the host's request, or 0 if the host renews its certificate. */
	uint64_t number;
	size_t len;
	uint8_t frame[];
};

/* calendar.c: Set the nodes' system clocks to the time at which the run begins. Returns how far they moved, in
 * seconds. */
int64_t calendar_set_first_date(struct sim *s);

/* certs.c */
/* Set s->certs if the cluster of this run manages its certificates. Call this after node_init(), and before
 * node_start(). */
void certs_start(struct sim *s);
void certs_free(struct sim *s);
extern const struct load_kind errands_load;
/* The next five functions also work in a run without managed certificates. */
bool certs_have_founders_joined(const struct sim *s);
/* Whether no raftctl command is running on any node's host, and all members have the newest roster. */
bool certs_are_settled(const struct sim *s);
/* Whether the host of `v` has left the cluster, or has never joined it. */
bool certs_is_outside(const struct sim_node *v);
/* Call this when the system clocks of all nodes jump forward by `seconds`. */
void certs_note_skipped(struct sim *s, int64_t seconds);
/* Give the host of `v` the certificate files that it had in `past`, a replay of this run up to an earlier moment. A
 * clone gets the files of its original. */
void certs_restore_files(const struct sim_node *v, const struct sim *past);
/* Install those callbacks of the replica (`shell`) that handle certificates. Call this each time the node starts. */
void certs_adapt_shell(struct sim_node *v, struct replica_shell *shell);
/* Handle a simulator event of kind SIM_CERTS_TIMER or SIM_CERTS_TO_HOST. */
void certs_take(struct sim *s, const struct sim_event *e);

/* certs_absence.c */
/* Switch the node of `h` off until the simulator stops injecting faults. Returns false if the simulation does not have
 * the setting `absence`, if another node was already chosen, or if the host is running a raftctl command. */
bool absence_begin(struct cert_host *h);
/* Call this regularly. After the last fault, it restarts the node that absence_begin() has switched off, and checks
 * that the cluster elects a leader in time. */
void absence_work(struct sim *s);

/* certs_errands.c */
/* If the node of `h` must become a voter, or has lost its disk, start the next errand that is needed for that. */
void errand_mend(struct cert_host *h);
void errand_join_as_standby(struct cert_host *h);
/* Start a random errand on `h`, unless it is busy. */
void errand_begin(struct cert_host *h);
/* Resend the request of the host's running errand if its retry timer has expired. */
void errand_work(struct cert_host *h);
/* Call this when the host's node acknowledges the newest log entry. */
void errand_note_caught_up(struct cert_host *h);
void errand_take_answer(struct cert_host *h, const struct wire_message *m);

/* certs_links.c */
/* Whether each node accepts the other's certificate. Always true without managed certificates. */
bool links_may_connect(const struct sim_node *from, const struct sim_node *to);
bool links_is_open(const struct sim *s, unsigned from, unsigned to);
/* Whether `link`, the replica's handle for a client, is a struct sim_visit and not a connection of tcp.c. */
bool links_is_visit(const struct sim *s, const void *link);
void links_drop_visits(struct sim_node *v);
/* Whether `h` trusts `other`, because its roster of accepted certificates lists that host. */
bool links_trusts(const struct cert_host *h, const struct cert_host *other);
/* Whether the node of `h` accepts a connection from the node of `other`. It does if its roster lists
 * `other`, or if `other` proves with the authority's key that it is a voter. */
bool links_accepts(const struct cert_host *h, const struct cert_host *other);
/* links_client_trusts(): whether a client on `h` accepts the certificate of `v`. links_can_visit(): whether `v` also
 * accepts the client's certificate. */
bool links_client_trusts(const struct cert_host *h, const struct sim_node *v);
bool links_can_visit(const struct cert_host *h, const struct sim_node *v);
void links_close_unlisted(struct sim_node *v);
void links_disconnect(struct sim_node *v, const struct roster_host *h);
/* Implements replica_shell.send. */
void links_send(void *node, raft_id to, const struct wire_message *m);
/* Implements replica_shell.answer. */
void links_answer(void *node, void *link, const struct wire_message *m);
/* Send a message from a host to a node. `request` is the id that the answer will carry, or 0 if the host renews its
 * certificate. */
void links_ask(struct cert_host *h, unsigned node, uint64_t request, const struct wire_message *m);
/* Pass a message to the replica of `v`. Call this between node_begin_turn() and node_end_turn(). */
void links_deliver(struct sim_node *v, const struct sim_parcel *p);
/* Decode the message in `p`. The caller frees the `any` field of the result. */
struct wire_message links_open_parcel(const struct sim_parcel *p);

/* certs_keyring.c */
extern const struct replica_keyring sim_keyring;
/* Delete the files of the host, and give it a new key. */
void keyring_reset(struct cert_host *h);
/* Create the first certificate authority and roster on `h`, as `raftctl init` does. */
void keyring_found_cluster(struct cert_host *h);
/* Save the roster of certificates and the host's own new certificate from `m`, which a node has sent to a client on the
 * host. */
void keyring_take_roster(struct cert_host *h, const struct wire_roster *m);
/* Install the callbacks with which the client of a simulated host reads and renews its certificate files
 * (sim_host.files). */
struct client_shell;
void keyring_adapt_client(struct client_shell *shell);
bool keyring_needs_cert(const struct cert_host *h);
/* Returns when the certificate of `h` expires, or 0 if it was not signed by the certificate authority that the host now
 * trusts. */
int64_t keyring_expiry_s(const struct cert_host *h);
int64_t keyring_date_s(const struct cert_host *h); /* the current system time of the host */
bool keyring_is_from_future(const struct sim_cert *cert, int64_t now_s);
/* Returns the number of the simulated certificate authority whose certificate or key is `text`, or 0 if `text` is
 * empty. */
uint64_t keyring_authority(const char *text);
/* Whether the certificate authority `authority` is `ancestor`, or has succeeded it according to the certificate chain
 * in `r`. */
bool keyring_descends(const struct roster *r, uint64_t authority, uint64_t ancestor);

/* watch_roster.c */
/* These say whether the host's certificate is on the newest committed roster, whether its node is a Raft member, and
 * whether it is a temporary host. */
bool watch_is_listed(const struct cert_host *h);
bool watch_is_member(const struct cert_host *h);
bool watch_is_ephemeral(const struct cert_host *h);
/* Returns a text that says what the member `h` is still missing, or NULL if it is up to date. */
const char *watch_member_work(const struct cert_host *h);
/* Note which temporary (ephemeral) hosts have been silent for so long that the cluster may remove them. Call this
 * regularly. */
void watch_absences(struct sim *s);
void watch_roster_applied(struct sim_node *v, const struct raft_entry *e,
                          const struct store_cmd *cmd, const struct fs_result *res);
/* After a split, make the checks continue with the members and the roster of `leader`. */
void watch_roster_follow(const struct sim_node *leader);
/* watch_roster_used() checks that the roster `r`, to which host `h` switches, is committed and newer than the host's
 * own. watch_signing() checks that `signer` may sign a certificate for `h`. */
void watch_roster_used(const struct cert_host *h, const struct roster *r);
void watch_signing(const struct cert_host *signer, const struct roster_host *h);
void watch_date_used(struct cert_host *h);
void watch_date_told(struct cert_host *h, int64_t date_s);
/* Whether the host of `id` has a node that is joining or being rebuilt. */
bool watch_is_joining(const struct sim *s, const struct sim_identity *id);
void watch_roster_received(const struct cert_host *h, const struct wire_roster *m);
void watch_authority_key_sent(struct cert_host *to, const char *key);
/* Call this when the cluster has acknowledged the current request of the raftctl command that runs on `h`. */
void watch_acknowledged(struct cert_host *h);
/* Returns what the simulation must still wait for before it can end, or NULL. `*who` gets the index of the host that is
 * not ready. */
const char *watch_roster_find_work(const struct sim *s, unsigned *who);

#endif
