/* A replica: one node of a cluster, without the machine that it runs on.
 *
 * A replica connects the Raft algorithm (src/raft), the log (src/wal) and the state machine
 * (src/store). It proposes the changes that clients request, applies committed entries, and answers
 * the clients. It also ends sessions of silent clients, changes the membership, sends and receives
 * snapshots, compacts the log, and decides which hosts get certificates.
 *
 * A replica has no sockets, threads, timers, clocks or random source. The program around it, the
 * shell, passes it the time and all events, and provides the functions in `struct replica_shell`.
 * There are two shells: src/node/ runs one replica on libuv, and tests/sim/ runs many replicas in
 * virtual time. So the simulator tests the code that runs in production.
 *
 * Use: the shell works in turns. In each turn it calls replica_set_time(), then the function for
 * each event that is ready (a message, a request, a finished job, progress of the log), and then:
 *
 *     replica_propose(r);                           sends messages to the other nodes
 *     while (replica_apply(r) && there is time)     applies some committed entries
 *             ;
 *     replica_end_turn(r);                          sends answers to the clients
 *
 * The next turn begins with the next event, or at replica_wake_ms() at the latest. If the last
 * replica_apply() returned true, the next turn must begin at once.
 *
 * replica_apply() applies a long entry in slices, so a turn can end in the middle of an entry. The
 * replica then still takes part in Raft, renews sessions and leases, and reports its status. It postpones
 * all other events until the entry is applied (docs/internals/state-machine.md, "Long entries").
 *
 * Thread: all functions are called from one thread; only replica_job.work() may run in another. The
 * functions in `struct replica_shell` must not call the replica. */
#ifndef RFS_REPLICA_REPLICA_H
#define RFS_REPLICA_REPLICA_H

#include <stddef.h>
#include <stdint.h>
#include "../base/moment.h"
#include "../metrics/histogram.h"
#include "../raft/raft.h"
#include "../store/snapshot.h"
#include "../store/store.h"
#include "../wal/wal.h"
#include "../wire/codec.h"
#include "../wire/link/facts.h"
#include "core/outline.h"
#include "keyring.h"

struct backlog;
struct replica;
struct replica_client;

/* Counters of the clients' requests since the start of the process. */
struct replica_counts {
	uint64_t changes, change_bytes, reads, local_reads;
	uint64_t waiting; /* number of changes that are now proposed and not applied */
	uint64_t refused; /* rejected reads and changes, for example if the node did not lead */
	uint64_t denied;  /* requests rejected: the client's certificate does not allow them */
	struct histogram commit, read; /* µs from the arrival of a request to its answer */
	struct wire_lease_counts leases;
};

/* ---- the shell ---- */

enum replica_job_kind {
	REPLICA_JOB_FLUSH,   /* write the state machine to disk */
	REPLICA_JOB_RECLAIM, /* free the disk space of deleted database records */
	REPLICA_JOB_READ,    /* read many keys, or the next part of a snapshot, backup or check */
	REPLICA_JOB_WRITE,   /* write a received snapshot chunk, or a small file */
};

/* Work that may block. After replica_shell.start_job(), work() is called in any thread, and then
 * replica_end_job() in the replica's thread, as an event. After replica_stop(), work() may be skipped.
 * Every job must be ended before the replica is freed. */
struct replica_job {
	enum replica_job_kind kind;
	void (*work)(struct replica_job *job);
	void (*done)(struct replica_job *job);
};

/* The part of the shell that measures and uses links (src/wire/link/). `id` names the connection that this node has
 * opened to another one. */
struct replica_links {
	struct link_facts (*facts)(void *ctx, raft_id id);
	struct backlog *(*backlog)(void *ctx, raft_id id); /* NULL: there is no connection */
	void (*probe)(void *ctx, raft_id id, enum link_probe kind); /* pacer_probe() */
	void (*reconnect)(void *ctx, raft_id id);          /* replica_lost_node() follows later */
	void (*report_progress)(void *ctx, void *link);    /* pacer_report_progress() to a client */
	uint64_t (*moved_bytes)(void *ctx, void *link);    /* of a client: see struct link_facts */
	uint64_t (*arrived_bytes)(void *ctx, raft_id id);  /* pacer_incomplete_bytes(), from a node */
};

/* The functions that a replica calls. Messages and configurations are borrowed during the call. */
struct replica_shell {
	void *ctx;
	/* NULL: the cluster does not manage its certificates. Borrowed until replica_free(). */
	const struct replica_keyring *keyring;
	const struct replica_links *links; /* NULL: messages never wait for a link */

	/* Send a message to another node. The message may get lost. */
	void (*send)(void *ctx, raft_id to, const struct wire_message *m);
	/* Connect to the members of `conf`, which is now the configuration in force. */
	void (*members_changed)(void *ctx, const struct raft_conf *conf);
	/* The protocol version of the connection to node `id`; 0: there is no connection. */
	uint32_t (*version_of)(void *ctx, raft_id id);
	/* Whether a witness is at the other end of that connection. May be NULL. */
	bool (*is_witness)(void *ctx, raft_id id);
	/* Whether the last attempt to connect to node `id` has ended with a refusal. May be NULL. */
	bool (*is_refused)(void *ctx, raft_id id);
	/* The protocol version of the cluster is now `version`: close connections to nodes that
	 * have an older one. */
	void (*version_raised)(void *ctx, uint32_t version);

	/* Send a message to a client. `link` is the pointer given to replica_add_client(). */
	void (*answer)(void *ctx, void *link, const struct wire_message *m);
	/* The number of bytes that wait to be sent to a client. */
	size_t (*unsent_bytes)(void *ctx, void *link);

	void (*start_job)(void *ctx, struct replica_job *job);

	/* Open the state machine: store_open(). */
	int (*store_open)(void *ctx, const struct store_opts *opts, struct store **out,
	                  struct rfs_err *err);
	/* Begin to write a received snapshot into a new state machine: store_import_begin(). */
	int (*store_import)(void *ctx, const struct store_opts *opts, struct store_import **out,
	                    struct rfs_err *err);
	/* Close `old` and replace it by the received state machine: store_choose_import(). If the disk has
	 * no room for that, `old` stays open. */
	int (*store_replace)(void *ctx, struct store *old, struct rfs_err *err);
	/* Get the members that the cluster was founded with. Called at the start if the state
	 * machine contains no configuration. If the result is empty, and the log has none either,
	 * this node waits until it is added. */
	int (*founders)(void *ctx, struct raft_conf *conf, struct rfs_err *err);
	/* The size and the free space of the disk. Returns false if they are unknown. */
	bool (*disk_room)(void *ctx, uint64_t *total_bytes, uint64_t *free_bytes);
	/* Make the file system release the blocks that it no longer needs (disk/pinned.h). NULL: it does so without being
	 * asked. Thread: a job's. */
	void (*commit_file_system)(void *ctx);
	/* Get the report of this host's daily backups, for the status. May be NULL. */
	void (*backup_report)(void *ctx, struct wire_backup_report *report);

	/* Stop the replica after this turn, begin a new epoch with the members `conf` (src/datadir/new_epoch.h) and a term
	 * that is `term_step` higher, and start it again. NULL: the shell cannot do that. */
	void (*take_over)(void *ctx, const struct raft_conf *conf, raft_term term_step);

	/* Send `m` on a connection of its own to whichever node is at `address`. If it answers, call replica_take_split(). */
	void (*carry_split)(void *ctx, const char *address, const struct wire_split *m);
	/* Write a backup of the store and the log on the disk to the file `name` in the data directory. Fail if it lacks the
	 * entry `newest`. Thread: a job's. */
	int (*save_changes)(void *ctx, const char *name, raft_index newest, struct rfs_err *err);

	/* The replica has failed, for example because the disk does not work or the log is damaged.
	 * After this, the program may only finish jobs, and stop and free the replica. */
	void (*failed)(void *ctx, const struct rfs_err *err);

	/* Called after each raft_step(), before its effects, for log messages. May be NULL. */
	void (*stepped)(void *ctx, const struct raft_event *ev, const struct raft_out *out);
	/* For tests. Called after each applied entry. If it contains no command, `cmd` is NULL. */
	void (*applied)(void *ctx, const struct raft_entry *e, const struct store_cmd *cmd,
	                const struct fs_result *res);
};

/* ---- start and stop ---- */

struct replica_opts {
	const char *dir;                          /* data directory; it must exist */
	/* In `dir`; string constants. */
	const char *log_name, *incarnations_name, *lineage_name;
	char hostname[WIRE_AUTHOR_BYTES];         /* for the status; may be "" */
	char file_system[32];                     /* for the status; may be "" */
	uint64_t run;                             /* for the status */
	/* If `append_bytes_max` or an option after it is 0, replica_open() chooses a value.
	 * It also sets `incarnation`. */
	struct raft_opts raft;
	/* `identity` has the name of the cluster and a random incarnation. A new data directory
	 * stores both; an existing one keeps its own. `segment_bytes` and `cache_bytes` may be 0.
	 * When the log calls notify(), call replica_poll_log() soon. Without `threaded`, also
	 * call wal_work(). */
	struct wal_opts log;

	/* Identifies the file system, so that the node can remember its size. 0: it remembers nothing. */
	uint64_t disk_id;
	bool copies_on_write; /* the file system may need space for an overwrite */

	uint64_t boot_id;           /* see moment_boot_id() */
	struct clock_moment last_current; /* from replica_last_current() before this start, or zeros */

	/* Not "": an administrator gives up this node's side of a split for that of the node at this address. */
	char yield_to[WIRE_TEXT_MAX];

	uint32_t session_timeout_ms; /* for sessions whose own timeout is not known yet */
	uint32_t protocol_version_max;
	bool allow_suspend;   /* whether WIRE_ADMIN_SUSPEND is allowed */
	bool starts_history;  /* turn the history on if the cluster has never had a file */
	bool accepts_plain;   /* clients without TLS can connect, so no rule would bind them */
	bool knows_peers;     /* apart from its data, the node has heard of other nodes */
	bool trusts_idle_disk; /* for simulations: leave out the probes of disk_health.h */
	uint64_t quota_bytes; /* limit for all files of the cluster; 0: leave it as it is */
	/* How many bytes and entries of the log to keep for followers that are a little behind. */
	uint64_t keep_bytes, keep_entries;
	uint64_t memory_bytes; /* for the log's cache, unflushed changes and the store's caches */
	uint64_t memory_bytes_max; /* see struct store_opts */
	uint64_t events_bytes; /* see struct store_opts */
	/* The time between two checks of the store (checking.h); 0: it is never checked. */
	uint64_t check_interval_ms;
	uint64_t check_step_bytes; /* 0: default */
	/* When to flush the state (applied bytes, entries); size of snapshot chunks. 0: default. */
	uint64_t flush_bytes, flush_entries, chunk_bytes;
	/* The length of a lease, which must be the same on all nodes; how long an object is not
	 * granted after a change; how many objects all mounts together may cache. 0: default. */
	uint32_t lease_ms, lease_quiet_ms, lease_holds_max;
	/* The shortest round trip to a majority at which a leader uses tentative entries. 0: default. */
	uint32_t far_us;
	uint64_t patience_ms; /* see sites/preference.h; 0: default */
	uint32_t slice_records; /* see struct store_opts; 0: default */
};

/* Open the data directory and recover. Blocks. The first turn must follow at once. The times are as
 * in replica_set_time(). `opts` is copied, but `log.ops` is borrowed until replica_free().
 * Errors: RFS_EIDENTITY, RFS_ECORRUPT, RFS_EVERSION, -errno. */
[[nodiscard]] int replica_open(struct replica **out, const struct replica_opts *opts,
                               const struct replica_shell *shell, uint64_t mono_ns,
                               uint64_t date_ns, struct rfs_err *err);

/* Stop: fail all waiting requests and write the log to disk. Blocks. Then the caller must call
 * replica_lost_client() for each client, finish all jobs, and call replica_free(). */
void replica_stop(struct replica *r);
/* Free a stopped replica. If `store` is NULL, also close the state machine. Otherwise the caller gets
 * it, still open. */
void replica_free(struct replica *r, struct store **store);

/* ---- events ---- */

/* Set the time of the next events. `mono_ns` never decreases. `date_ns` (since 1970) may jump. */
void replica_set_time(struct replica *r, uint64_t mono_ns, uint64_t date_ns);
/* More clients want to connect than this node can accept at once, as after a power cut. Their silence then shows
 * nothing, so a new leader begins the timeouts of all sessions again. Call this in each such turn. */
void replica_note_waiting_clients(struct replica *r);

/* Check whether node `id` may connect. Returns 0 or the reason to refuse it: RFS_EIDENTITY if it
 * has lost its data and cannot be the leader, or an error of the disk. */
[[nodiscard]] int replica_accept_node(struct replica *r, raft_id id, uint64_t incarnation,
                                      struct rfs_err *err);
/* Whether a witness may send `m` to a node: only answers and reports about itself. The caller of
 * replica_receive() must close the connection of a witness that sends anything else. */
bool replica_may_witness_send(const struct wire_message *m);
/* Handle a message (borrowed) of node `from`. On an error, the caller must close the connection. */
[[nodiscard]] int replica_receive(struct replica *r, raft_id from, uint64_t incarnation,
                                  const struct wire_message *m, struct rfs_err *err);
/* Node `id` was refused, although the cluster's authority has signed its certificate: the roster has never
 * had this id. If this node is the only voter, it has signed that itself, and has then gone back in time. */
void replica_note_stranger(struct replica *r, raft_id id);
/* Node `id` has refused this node because it has lost its data. So the cluster exists already, and this node must not
 * help to found it again, until `id` reports that it is empty too. */
void replica_note_lost_data(struct replica *r, raft_id id);
/* This node has opened a connection to node `id`. */
void replica_reached_node(struct replica *r, raft_id id);
/* The connection to node `id` was lost, perhaps with messages that Raft must send again. */
void replica_lost_node(struct replica *r, raft_id id);
/* Whether the cluster has revoked this node's certificate. The node then counts as removed: it
 * rejects local reads, and takes no part in Raft. Its log cannot show this if it was down or cut off
 * during its removal. */
void replica_set_revoked(struct replica *r, bool revoked);

/* Add a client that has connected. `right` is the highest right that its certificate grants; `id`: see
 * struct fs_caller; `name` appears in log lines. */
struct replica_client *replica_add_client(struct replica *r, void *link, enum fs_right right,
                                          uint64_t id, const char *name);
/* `key`: the public key in the client's certificate; without it, the certificate is not renewed.
 * `author`: the name with which the history and events show the client's changes.
 * `witness`: 0, or the id of the witness whose certificate the client has. Such a client may only get
 * a part of the status, and add or remove that witness. */
void replica_identify_client(struct replica_client *c, const char *key, const char *author,
                             raft_id witness);
void replica_lost_client(struct replica_client *c);
/* Handle a message (borrowed) of a client. On an error, the caller must close the connection. */
[[nodiscard]] int replica_receive_request(struct replica_client *c, const struct wire_message *m,
                                          struct rfs_err *err);
/* The number of this client's requests without an answer. If it is too high, the caller should stop
 * reading from the client. */
unsigned replica_unanswered(const struct replica_client *c);

/* ---- large results, for a client in this process ---- */

/* If the result of a read has deferred values (struct etcd_key), the replica keeps them available
 * until replica_release_values(). Append a part of one to `out`. false: the replica had to release
 * them, because the client took too long, or the node stops or installs a snapshot. */
bool replica_get_value(struct replica_client *c, uint64_t request, uint64_t ino, uint64_t offset,
                       uint64_t len, struct buf *out);
void replica_release_values(struct replica_client *c, uint64_t request);
/* If the reply to an FS_OP_ETCD_CHANGE has no data, get the data here, soon after this node has applied
 * the entry `index`. Moves the data to `out`, which must be empty. false: the node does not have it. */
bool replica_take_result(struct replica *r, raft_index index, struct buf *out);

struct activity_counts; /* activity/activity.h */
struct activity_file;
struct activity_program;
/* Whether somebody runs `raftctl top`. etcd's API then counts what its clients do, as with tally_add(). */
bool replica_counts_activity(struct replica *r);
void replica_count_activity(struct replica *r, const struct activity_program *program,
                            const struct activity_file *file, const struct activity_counts *counts);

/* The request of a host to join or to leave, and what the shell has found out about it. */
struct replica_enrollment {
	const struct wire_enrollment *ask;
	const char *key;                    /* the public key that the host has shown */
	const char *from;                   /* the host's address, for log lines */
	char token_hash[ROSTER_HASH_BYTES]; /* of ask->secret */
	bool is_address_valid;              /* ask->address has the form HOST:PORT */
};

/* Append the answer to `e` (borrowed) to `out`, as a frame. The shell must have a keyring. */
void replica_enroll(struct replica *r, const struct replica_enrollment *e, struct buf *out);

void replica_end_job(struct replica *r, struct replica_job *job); /* see struct replica_job */

/* Ask the log which entries are on disk. Call this soon after the log has called notify(). */
void replica_poll_log(struct replica *r);
/* Call this in each turn with wal_stalled_ms(): how long a write to the log has been hanging. While
 * that is too long, the node does not lead or vote. */
void replica_check_log_stall(struct replica *r, uint64_t stalled_ms);

/* ---- addresses: "host:port"; see addresses.h ---- */

/* Set the address of this node. `is_configured`: its cluster file names this address, so the leader
 * records it even if the other nodes also reach this node at the address in the log. */
void replica_set_address(struct replica *r, const char *address, bool is_configured);
/* Add an address from the cluster file. `id` 0: it is unknown which node has this address. */
void replica_add_listed_address(struct replica *r, raft_id id, const char *address);
/* Node `id` has connected, and announces `address`. Returns true if the node has left the address of
 * the connection to it: the caller must then close this connection. */
bool replica_take_hello(struct replica *r, raft_id id, uint64_t incarnation, const char *address);
/* Where to connect to node `id` now; "": no address is known. Borrowed until the next event. */
const char *replica_next_address(struct replica *r, raft_id id);
/* After a failed attempt: whether the next one has another address, and so need not wait long. */
bool replica_has_untried_address(struct replica *r, raft_id id);

#define REPLICA_PRESUMED_MAX (3u * RAFT_MEMBERS_MAX)
/* If this node has had no leader for a while, or a damaged store has lost the configuration, list all
 * nodes that it has heard of. Returns their number, or else 0. The caller must ask in each turn, and
 * connect to them, because they may not know this node's address. */
size_t replica_presume_members(const struct replica *r, raft_id ids[REPLICA_PRESUMED_MAX]);

/* ---- splits: see docs/internals/splits.md ---- */

/* Append the answer to `m` (borrowed) to `out`, as a frame. `caller_key`: the public key that the caller has shown, whether
 * or not the roster lists it. Without a roster, the shell admits the caller as for a hello, and sets m->is_unvouched
 * unless it is a node or an administrator. */
void replica_answer_split(struct replica *r, const struct wire_split *m, const char *caller_key, struct buf *out);
void replica_take_split(struct replica *r, const char *address, const struct wire_split *m);
/* The answer of node `id` to a hello shows a recovery. `at` is all 0 unless that node was recovered itself. */
void replica_hear_of_recovery(struct replica *r, raft_id id, const char *address, const struct wire_recovery *at);
/* A term of the epoch to which this node belongs, or which it is about to follow; 0: its log is empty. */
raft_term replica_side_term(const struct replica *r);

/* ---- clones: see runs.h ---- */

/* A process of another node, according to its hello or its answer to a hello. */
struct replica_run {
	raft_id id;
	uint64_t incarnation;
	uint64_t number;  /* the run; 0: the program is older than version 4 */
	const void *conn; /* only identifies an accepted connection */
};

/* Check a hello, after replica_accept_node(). `from` is the sender's IP address. Errors: -EEXIST: another
 * process answers at that node's address; -EALREADY: the node has another connection.
 * Otherwise call replica_accept_run() before replica_take_hello(). */
[[nodiscard]] int replica_check_run(struct replica *r, const struct replica_run *run,
                                    const char *from, struct rfs_err *err);
/* true: the connection that this node has opened leads to another process. Open a new one. */
bool replica_accept_run(struct replica *r, const struct replica_run *run);
/* Call this before each replica_receive(). false: drop the message, and close the connection. */
bool replica_hear_run(struct replica *r, const struct replica_run *run);
void replica_close_run(struct replica *r, const struct replica_run *run);
/* This node has opened a connection to `run`. Call this before replica_reached_node(). */
void replica_reach_run(struct replica *r, const struct replica_run *run);
/* Another node has refused the hello of this one with -EEXIST. */
void replica_note_refused_run(struct replica *r);
/* Whether another process with this node's id has answered at this node's address in the log. */
void replica_set_original_found(struct replica *r, bool is_found);
/* A clone of this node has connected from the IP address `from`, to look for its original. */
void replica_note_own_clone(struct replica *r, const char *from);
bool replica_is_clone(const struct replica *r); /* then close and refuse all connections */

/* ---- turns: see the first comment ---- */

void replica_propose(struct replica *r);
/* Apply some committed entries, or a slice of a long one. Returns true if there is more to apply. */
bool replica_apply(struct replica *r);
/* Whether an entry is half applied. Then only replica_outline() describes the state machine. */
bool replica_is_mid_entry(const struct replica *r);
void replica_end_turn(struct replica *r);
/* The monotonic time at which the next turn must begin at the latest. */
uint64_t replica_wake_ms(const struct replica *r);

/* ---- administration ---- */

/* Transfer the leadership to `to`; 0: to the best voter. Errors: those of RAFT_EV_TRANSFER. */
[[nodiscard]] int replica_transfer(struct replica *r, raft_id to);
/* Compact this node's database soon, in a job (store_reclaim()). Returns the value that
 * replica_reclaims_ended() has when that job has ended. */
uint64_t replica_reclaim(struct replica *r);
uint64_t replica_reclaims_ended(const struct replica *r);

/* ---- status ---- */

const struct raft *replica_raft(const struct replica *r);
struct wal *replica_wal(const struct replica *r);
/* Asserts that no entry is half applied. Borrowed until the next event or replica_apply(). */
struct store *replica_store(const struct replica *r);
const struct outline *replica_outline(const struct replica *r); /* may be used at any time */
/* Whether this node has once caught up with the cluster. Before that, its rights may be those from
 * before a restriction, however old that is. */
bool replica_was_current(const struct replica *r);
/* A standby has all changes that were acknowledged before this moment. The shell should save it from time to time.
 * Zeros: this node is not a standby, or does not know. */
struct clock_moment replica_last_current(const struct replica *r);
bool replica_is_damaged(const struct replica *r);  /* see repair.h */
bool replica_is_diverged(const struct replica *r); /* see comparison.h */
/* Whether one of these two holds, or the node is a witness. Then no client may get an answer from the store. */
bool replica_refuses_reads(const struct replica *r);
void replica_get_status(struct replica *r, struct wire_status *st);
void replica_get_counts(const struct replica *r, struct replica_counts *out);
/* Append all mounts that this node knows to `out`, as a list of struct wire_mount. */
void replica_put_mounts(const struct replica *r, struct buf *out);
/* Get the digest of the state after entry `index`. Returns false unless that is one of the latest
 * applied entries. */
bool replica_find_digest(struct replica *r, raft_index index, uint64_t *digest);
uint64_t replica_incarnation(const struct replica *r);

#endif
