/* The Raft consensus algorithm as a pure function: raft_step() takes one event and returns its
 * effects.
 *
 * It follows Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm" (extended
 * version, 2014) and Ongaro's dissertation ("the thesis", 2014). A section number without "thesis"
 * refers to the paper. This module does no I/O, reads no clock, starts no thread and uses no random
 * source. Each event carries the time, and the options carry the random seed. The same events
 * always give the same effects, so the golden tests, the simulator and raftd run the same code.
 *
 * Use: call raft_step() with one event, then carry out every effect in `out` before the next call.
 * Send RAFT_EV_FLUSH once at the end of each turn of the event loop. Only then does a leader send
 * AppendEntries and start read rounds, so that everything received during the turn shares one
 * message per peer.
 *
 * Payloads: the module stores the term and size of each log entry, but not its bytes (except for
 * configurations). Proposed bytes pass unchanged from the event to `out->append`. An outgoing
 * AppendEntries names a range of the log (`first`, `n`); the caller must read these entries from
 * its log before it changes the log.
 *
 * Durability: each change of the hard state and each append has an epoch. The caller reports that
 * epoch when the data is on disk. Until then the module holds back everything that depends on it:
 *   - no message of a term is sent before that term and the vote in it are durable;
 *   - a follower acknowledges entries only as far as its log is durable;
 *   - a leader counts itself towards a majority only as far as its log is durable.
 * So the caller may send everything in `out->msgs` at once. Truncating the log starts a new log
 * epoch, and reports with an older epoch are ignored, because they may concern replaced entries.
 *
 * Thread: a struct raft may be used by one thread at a time. */
#ifndef RFS_RAFT_RAFT_H
#define RFS_RAFT_RAFT_H

#include <stddef.h>
#include <stdint.h>
#include "../entry/entry.h"

/* Limit of members in a configuration: voters, learners, and in a joint one the old voters. */
#define RAFT_MEMBERS_MAX 15

struct raft;

enum raft_role {
	RAFT_FOLLOWER,
	RAFT_PRE_CANDIDATE,
	RAFT_CANDIDATE,
	RAFT_LEADER,
};

const char *raft_role_name(enum raft_role role); /* "follower" … */

/* ---- configuration ---- */

#define RAFT_ADDRESS_MAX 128 /* bytes of "host:port" */

/* A member's record in the configuration. Of the incarnations, a node's algorithm uses only its own. */
struct raft_member {
	raft_id id;
	bool promote; /* learner: the leader makes it a voter as soon as it has caught up */
	bool is_witness; /* it has no data, and never leads (witness.c); at most one member is */
	bool is_preferred; /* as the leader, while it is a voter; the algorithm itself ignores this */
	/* Random number of the member's data directory; 0: unknown. A new number shows that the
	 * member has lost its log and its votes. */
	uint64_t incarnation;
	char address[RAFT_ADDRESS_MAX + 1];
};

/* The members of the cluster. While `n_old` > 0 the configuration is joint (section 6), and each
 * decision needs a majority of `voters` and a majority of `old`.
 *
 * Learners receive the log and do not vote. A voter that is being turned into a learner is in `old`
 * and in `learners` while the configuration is joint.
 *
 * A node that waits to be added to a cluster has an empty configuration. It accepts entries from
 * any leader and never starts an election. */
struct raft_conf {
	raft_id voters[RAFT_MEMBERS_MAX], old[RAFT_MEMBERS_MAX], learners[RAFT_MEMBERS_MAX];
	unsigned n_voters, n_old, n_learners;
	/* Address and other data of each member, in any order. A member may be missing here. */
	struct raft_member members[RAFT_MEMBERS_MAX];
	unsigned n_members;
};

/* Whether node `id` is a voter; in a joint configuration, a voter of either half. */
bool raft_conf_is_voter(const struct raft_conf *c, raft_id id);
/* Whether node `id` is a learner, and not a voter that is being turned into one. */
bool raft_conf_is_learner(const struct raft_conf *c, raft_id id);
/* Whether node `id` is a standby: a learner with data that is not about to become a voter. */
bool raft_conf_is_standby(const struct raft_conf *c, raft_id id);
bool raft_conf_is_member(const struct raft_conf *c, raft_id id);
raft_id raft_conf_witness(const struct raft_conf *c); /* the member that is a witness; 0: none */
/* The record of member `id` in the configuration `c`, or NULL. Borrowed from `c`. */
const struct raft_member *raft_conf_member(const struct raft_conf *c, raft_id id);
/* Add or replace the record of member `id`, but keep its incarnation, `is_witness` and `is_preferred`. Returns false if
 * there are too many members, or if `address` is longer than RAFT_ADDRESS_MAX. */
bool raft_conf_set_member(struct raft_conf *c, raft_id id, const char *address, bool promote);
/* Set the incarnation in the record of member `id`. Returns false if there is no such record. */
bool raft_conf_set_incarnation(struct raft_conf *c, raft_id id, uint64_t incarnation);
bool raft_conf_set_witness(struct raft_conf *c, raft_id id); /* the same for `is_witness` */

/* A configuration as bytes: the payload of a CONFIG entry. The format is described in conf.c.
 * raft_conf_encode() returns the number of bytes; `c` must be valid. */
#define RAFT_CONF_BYTES_MAX (4u + RAFT_MEMBERS_MAX * 152u)
size_t raft_conf_encode(const struct raft_conf *c, uint8_t out[RAFT_CONF_BYTES_MAX]);
/* Returns false if the bytes are not a valid configuration; `c` is then undefined. */
bool raft_conf_decode(struct raft_conf *c, const void *p, size_t n);

/* ---- messages ---- */

enum raft_msg_kind {
	RAFT_MSG_PRE_VOTE = 1, /* thesis 9.6: would the receiver vote for the sender in `term`? */
	RAFT_MSG_PRE_VOTE_RESP = 2,
	RAFT_MSG_VOTE = 3, /* RequestVote */
	RAFT_MSG_VOTE_RESP = 4,
	RAFT_MSG_APPEND = 5, /* AppendEntries; a heartbeat has no entries */
	RAFT_MSG_APPEND_RESP = 6,
	RAFT_MSG_READ = 7, /* follower to leader: asks for a read index */
	RAFT_MSG_READ_RESP = 8,
	RAFT_MSG_TIMEOUT_NOW = 9, /* the leader asks the receiver to start an election now */
};

#define RAFT_MSG_KIND_MAX RAFT_MSG_TIMEOUT_NOW

struct raft_msg {
	enum raft_msg_kind kind;
	raft_id from, to;
	/* The sender's term. In PRE_VOTE and in a granted PRE_VOTE_RESP: the term of the election
	 * that the candidate wants to start. */
	raft_term term;

	/* A position in the log.
	 * PRE_VOTE, VOTE, TIMEOUT_NOW: the sender's last entry.
	 * APPEND: the entry before the first one sent (prevLogIndex, prevLogTerm).
	 * APPEND_RESP, accepted: the last entry that matches the leader's log and is durable.
	 * APPEND_RESP, rejected: a hint for the next probe: the follower's last position at or
	 * below the rejected index whose term is not above the rejected term. */
	struct raft_pos pos;
	raft_index commit; /* APPEND: the leader's commit index */
	/* APPEND_RESP, accepted: the last entry that matches the leader's log, durable or not. The
	 * leader continues sending after it, but does not count it as replicated.
	 * APPEND_RESP, rejected: `pos.index` of the rejected APPEND.
	 * PRE_VOTE_RESP, rejected: the index of the newest committed configuration if the candidate
	 * is not a member of it; otherwise 0. */
	raft_index last;
	/* APPEND: number of the leader's newest read round, which confirms that it still leads
	 * (read.c). APPEND_RESP: the highest such number that the follower has received. */
	uint64_t round;
	uint64_t read_ctx;     /* READ, READ_RESP: the follower's number for this batch of reads */
	raft_index read_index; /* READ_RESP: index to apply before the reads are answered */
	bool reject;
	bool force; /* VOTE after a TIMEOUT_NOW: do not reject it because a leader is alive */

	raft_index first; /* APPEND to be sent: the entries are log[first .. first + n) */
	size_t n;
	const struct raft_entry
	        *entries; /* APPEND received: n entries, borrowed during raft_step() */
};

/* ---- events ---- */

enum raft_event_kind {
	/* Handle expired timeouts. Send this event at out->deadline_ms at the latest, after the
	 * events for all received messages. */
	RAFT_EV_TICK,
	RAFT_EV_FLUSH,         /* end of an event loop's turn: a leader sends AppendEntries */
	RAFT_EV_MSG,           /* msg */
	RAFT_EV_PROPOSE,       /* propose */
	RAFT_EV_READ,          /* clients want to read: get a read index for batch `read_ctx` */
	RAFT_EV_LOG_DURABLE,   /* the log is on disk: see `durable.epoch` and `durable.pos` */
	RAFT_EV_STATE_DURABLE, /* the hard state is on disk: see `durable.epoch` */
	RAFT_EV_CAMPAIGN,      /* for tests: start an election now, without a pre-vote */
	RAFT_EV_PEER_DOWN,     /* the connection to `peer` is lost, perhaps with messages */
	/* The sending of a snapshot (out->snapshot_to) has ended. `snapshot.peer` has installed a
	 * snapshot that ends at `snapshot.pos`; index 0: the transfer failed. If the peer still
	 * needs a snapshot, out->snapshot_to names it again. */
	RAFT_EV_SNAPSHOT_STATUS,
	/* This node has installed a snapshot that ends at `snapshot.pos`, durably. `snapshot.conf`
	 * is the configuration in it, and `snapshot.conf_index` the index of that configuration;
	 * NULL if there is none. Before the installation, in the same turn, call
	 * raft_snapshot_fate(), and treat the log as it says. Error: -ESTALE; then nothing has
	 * changed. */
	RAFT_EV_SNAPSHOT_INSTALLED,
	/* The log was compacted and now begins after `snapshot.pos`, which is durably applied. */
	RAFT_EV_LOG_CUT,
	/* Change the configuration to `conf`, which must not be joint. If a joint configuration
	 * is needed in between, the leader creates it.
	 *
	 * It comes into force when its first entry is appended (out->append). The change is
	 * complete with the notice CONF_COMMITTED of a configuration that is not joint. A member
	 * without a record in `conf` keeps its present one.
	 *
	 * Errors: RFS_ENOTLEADER; -EAGAIN: no entry of this term is committed yet; -EBUSY: another
	 * change or a leadership transfer is in progress; -EALREADY: `conf` is in force; -EINVAL:
	 * `conf` is not valid; -E2BIG: the old and the new configuration together have more than
	 * RAFT_MEMBERS_MAX members. */
	RAFT_EV_CHANGE,
	/* Transfer the leadership to the voter `peer`; 0: to the voter that lacks the fewest
	 * entries, if possible a reachable one.
	 *
	 * Until a newer term begins, or election_max_ms have passed, proposals fail with
	 * RFS_EBUSYLIMIT. The notices TRANSFER and TRANSFER_END report the progress. Nothing
	 * happens, and the result is 0, if `peer` is this node or the present target.
	 *
	 * Errors: RFS_ENOTLEADER; -ENOENT: `peer` is not a member, or there is no other voter;
	 * -EINVAL: `peer` is not a voter, is being removed as one, or is the witness; -EBUSY: a transfer to another
	 * node is in progress. */
	RAFT_EV_TRANSFER,
	/* `stalled`: a write to the disk has taken too long, or (false) the disk works again.
	 *
	 * While the disk is stalled and there is another voter, this node does not lead, does not
	 * start elections, and rejects pre-votes. Otherwise it could stay leader, since it still
	 * sends heartbeats and answers reads, but no write would succeed. */
	RAFT_EV_DISK,
	/* The state machine is damaged, but the log is intact. Until the next SNAPSHOT_INSTALLED, every
	 * snapshot that the log continues is useful, even if all its entries are committed here. */
	RAFT_EV_STATE_LOST,
	/* `abstention` is in force from now on. A leader or candidate that abstains steps down. */
	RAFT_EV_ABSTAIN,
	/* `peer` has lost entries that it has acknowledged. A leader sends them again. */
	RAFT_EV_PEER_FORGOT,
	/* A snapshot has another entry than this follower's log at `snapshot.pos.index`, which only a
	 * rollback can explain. The log counts as committed up to there, so no leader replaces it. */
	RAFT_EV_FORKED,
};

/* A node abstains if its log or its votes cannot be trusted. It then takes part only in elections for a
 * term after `term`, of a candidate whose log ends at `floor` or later. All zeros: no abstention. */
struct raft_abstention {
	raft_term term;
	struct raft_pos floor;
	raft_term own_term; /* the node has been in this term, and returns to it */
};

#define RAFT_TERM_NEVER UINT64_MAX /* as raft_abstention.term: the node takes part in no election */

struct raft_event {
	enum raft_event_kind kind;
	/* Monotonic time, without time in which this node could not receive messages (clock.h). */
	uint64_t now_ms;
	union {
		const struct raft_msg *msg;
		struct {
			/* Entries to append. Only kind, len and data are used. The kind must not be
			 * CONFIG: use RAFT_EV_CHANGE. Either all entries are accepted or none. */
			const struct raft_entry *entries;
			size_t n;
		} propose;
		/* The caller's number for a batch of reads. It must not be 0, and must never be used
		 * again, not even after a restart, because the leader's answer can arrive late. */
		uint64_t read_ctx;
		struct {
			uint64_t epoch;
			struct raft_pos pos;
		} durable;
		raft_id peer;
		const struct raft_conf *conf; /* CHANGE; borrowed during raft_step() */
		struct {
			raft_id peer;
			struct raft_pos pos;
			const struct raft_conf *conf;
			raft_index conf_index;
		} snapshot;
		struct raft_abstention abstention;
		bool stalled; /* DISK */
		bool force;   /* CAMPAIGN: voters do not reject it because a leader is alive */
	};
};

/* ---- effects ---- */

/* What happened during a step, for log messages and tests. A caller may ignore notices. */
enum raft_notice_kind {
	/* The role changed from `was` to `role`. A new leader got `votes` votes of `voters`. */
	RAFT_NOTE_ROLE,
	RAFT_NOTE_TERM, /* a message had a newer `term`, which is now the present one */
	/* This node voted for `peer` in `term`; `pre`: it granted a pre-vote. */
	RAFT_NOTE_VOTE_GRANTED,
	RAFT_NOTE_VOTE_REFUSED,  /* this node rejected the (pre-)vote of `peer`; `text`: reason */
	RAFT_NOTE_VOTE_RECEIVED, /* `peer` voted for this node; or, if `text` is set, rejected it */
	RAFT_NOTE_LEADER,        /* `peer` is the leader; 0: there is no known leader */
	RAFT_NOTE_QUORUM_LOST,   /* the leader steps down: it has not heard from a quorum in time */
	RAFT_NOTE_TRUNCATE,      /* entries from `index` on were removed from the log */
	/* The configuration of entry `index` is in force; `text`: "joint" or NULL. */
	RAFT_NOTE_CONF,
	/* The configuration of entry `index` is committed; `text`: "joint" or NULL. */
	RAFT_NOTE_CONF_COMMITTED,
	/* `peer` reports that this node is not in the committed configuration of entry `index`,
	 * which is newer than the one known here. */
	RAFT_NOTE_REMOVED,
	RAFT_NOTE_CAUGHT_UP, /* leader: learner `peer` has caught up and may be made a voter */
	RAFT_NOTE_TOO_SLOW,  /* leader: learner `peer` is too slow to catch up (member.c) */
	RAFT_NOTE_SNAPSHOT,  /* leader: `peer` needs a snapshot */
	RAFT_NOTE_INSTALLED, /* this node has installed a snapshot up to `index` */
	RAFT_NOTE_TRANSFER,  /* a leadership transfer to `peer` has begun */
	/* The leadership transfer has ended; `text`: why it failed; NULL: a newer term began. */
	RAFT_NOTE_TRANSFER_END,
	/* A message of `peer` violates the protocol and was ignored; `text`: how. */
	RAFT_NOTE_PROTOCOL,
};

struct raft_notice {
	enum raft_notice_kind kind;
	enum raft_role role, was;
	raft_term term;
	raft_id peer;
	raft_index index;
	unsigned votes, voters;
	bool pre;
	const char *text; /* a string literal */
};

/* The answer to a batch of reads. The caller answers the reads of batch `ctx` once its state
 * machine has applied `index`. If `failed`, this node cannot serve them, and the clients must
 * retry, perhaps at another node. */
struct raft_read_ready {
	uint64_t ctx;
	raft_index index;
	bool failed;
};

/* The effects of one step, in the order in which to carry them out. The arrays are
 * borrowed from the struct raft until its next step or raft_free(). */
struct raft_out {
	/* 0, or the error for which the event was rejected; then nothing has changed. PROPOSE:
	 * RFS_ENOTLEADER, or RFS_EBUSYLIMIT: too many uncommitted bytes, or a leadership transfer
	 * is in progress. For other errors, see the events. */
	int error;

	/* Write `term` and `vote` to disk, then report STATE_DURABLE{state_epoch}. */
	bool state_changed;
	raft_term term;
	raft_id vote;
	uint64_t state_epoch;

	/* Append these entries to the log, and first remove existing entries from
	 * append[0].pos.index on. Then report LOG_DURABLE{log_epoch, last position}. The payloads
	 * belong to the event, and those of configurations to the struct raft until its next
	 * step. */
	const struct raft_entry *append;
	size_t n_append;
	uint64_t log_epoch;

	const struct raft_msg *msgs; /* send these at once */
	size_t n_msgs;

	/* Leader: send a snapshot to each of these nodes, because they need entries that the log
	 * no longer contains. The snapshot's position must be at or above the log's base. Report
	 * the end with SNAPSHOT_STATUS. Each transfer is requested once. A node may finish a
	 * transfer after it has lost the leadership, because a snapshot contains only committed
	 * state; the next leader then needs the log from the snapshot's position on. */
	const raft_id *snapshot_to;
	size_t n_snapshot_to;

	/* The state machine may apply entries up to this index, which never decreases. At a
	 * follower, these entries are on its disk. At a leader, they may not be, when a majority of
	 * other nodes has an entry that the leader's disk does not have yet. After a crash, the
	 * state machine may therefore be ahead of the log, but they never contradict each other. */
	raft_index commit;

	const struct raft_read_ready *reads;
	size_t n_reads;

	const struct raft_notice *notices;
	size_t n_notices;

	uint64_t deadline_ms; /* send the next RAFT_EV_TICK at this time or earlier */
	bool want_flush;      /* the leader will send messages at the next RAFT_EV_FLUSH */
};

/* ---- creation and steps ---- */

struct raft_opts {
	raft_id id;
	uint64_t incarnation; /* of this node: see struct raft_member; 0: unknown */
	bool is_witness;      /* this node never starts an election */
	uint64_t seed;
	/* The election timeout is random in [min, max). */
	uint32_t election_min_ms, election_max_ms;
	uint32_t heartbeat_ms;
	/* Most payload bytes in one AppendEntries message. A larger entry is sent alone. */
	uint32_t append_bytes_max;
	uint32_t inflight_bytes_max; /* limit of unacknowledged payload sent to one peer */
	uint32_t inflight_msgs_max;
	/* Limit of uncommitted payload bytes. If there are none, a proposal may exceed it. */
	uint64_t uncommitted_bytes_max;
	/* The leader sends a new commit index with the next entries, or without entries when its
	 * last message to the peer is this old. Reads do not wait for this. */
	uint32_t commit_delay_ms;
	/* The leader holds back entries for a spare peer (replicate.c) until they have `spare_bytes`
	 * together, or its last message to the peer is `spare_delay_ms` old. 0: it holds back none. */
	uint32_t spare_bytes, spare_delay_ms;
};

/* What a node finds on disk when it starts: its log, its hard state and how far its state machine
 * has applied entries.
 *
 * `applied` may be above the log's last index, because a leader may apply an entry before its own
 * disk has it. The next leader then sends the missing entries again, and `out->commit` starts at
 * the log's end. But if the log does not contain the applied position, the other nodes may have
 * compacted these entries. The caller must then drop the log, and begin a new one after the applied
 * position, before raft_new(). */
struct raft_recovered {
	struct raft_pos base;
	/* The log's entries after `base`. Borrowed during raft_new(). `data` is needed only for
	 * CONFIG entries after `conf_index`. */
	const struct raft_entry *entries;
	size_t n;
	raft_term term;
	raft_id vote;
	/* The last entries may not be durable yet. The caller reports LOG_DURABLE for them, with epoch 1. */
	size_t n_unsynced;
	bool is_state_unsynced; /* the first step asks to write `term` and `vote` again */
	raft_index applied;
	/* The commit index stored on disk; 0: only applied entries are known to be committed. */
	raft_index commit;
	/* The configuration that the state machine had at `applied`, and the index of its entry;
	 * for a new cluster, the founding configuration and 0. Later CONFIG entries in the log
	 * override it. */
	struct raft_conf conf;
	raft_index conf_index;
};

/* Create a node, which starts as a follower. The first event
 * must be a TICK, which returns the first deadline; with it, the only member of a cluster starts an
 * election. Returns NULL if a CONFIG entry of the log is not a valid configuration. */
struct raft *raft_new(const struct raft_opts *opts, const struct raft_recovered *rec,
                      uint64_t now_ms);
void raft_free(struct raft *r);

/* Process one event and return its effects in `out`, which is overwritten. */
void raft_step(struct raft *r, const struct raft_event *ev, struct raft_out *out);

/* Name the voters that should rather not lead, at most RAFT_MEMBERS_MAX. This has no effects of its
 * own. It only influences the default target of a transfer, and the election timeout. */
void raft_set_slow_voters(struct raft *r, const raft_id *ids, size_t n);
/* Let the present leadership transfer wait only until its target has the committed entries. Later ones may be lost. */
void raft_hurry_transfer(struct raft *r);
/* Lengthen the election timeout of raft_opts, because the links are slow. Its lower end grows by `slack_ms`, and its
 * upper end by half as much again. A running timeout is not shortened. */
void raft_set_slack(struct raft *r, uint32_t slack_ms);
/* Send node `id` its heartbeats `extra_ms` further apart. The caller must know that this node waits longer for them. */
void raft_space_heartbeats(struct raft *r, raft_id id, uint32_t extra_ms);

/* ---- status ---- */

struct raft_status {
	raft_id id, leader; /* `leader` 0: unknown */
	enum raft_role role;
	raft_term term;
	raft_id vote;
	struct raft_pos base, last;
	raft_index durable, commit;
	uint64_t uncommitted_bytes;
	/* Index of the configuration in force. It is committed if this is <= `commit`. */
	raft_index conf_index;
	raft_id transfer; /* leader: target of a leadership transfer; 0: none */
	bool is_term_durable;
};

struct raft_peer_status {
	raft_id id;
	raft_index match, next;
	bool replicating; /* the leader sends entries without waiting for answers */
	bool snapshot;    /* the node needs a snapshot, and gets only heartbeats until it has one */
	uint64_t inflight_bytes;
	uint64_t heard_ms; /* when the node last answered in this term: see raft_event.now_ms */
	bool keeps_up;     /* it acknowledges each entry within an election timeout */
	bool caught_up;    /* the node is a learner and has caught up with the log */
	/* The node was removed from the cluster. For a few election timeouts it still receives
	 * committed entries, so that it learns of its removal. */
	bool leaving;
};

struct raft_status raft_get_status(const struct raft *r);
/* Get what this leader knows about node `id`. Returns false if it does not lead or know `id`. */
bool raft_get_peer(const struct raft *r, raft_id id, struct raft_peer_status *st);
/* Whether this node leads, and must commit with the witness, because too few voters with data keep up. */
bool raft_needs_witness(const struct raft *r);
/* The `read_ctx` of the latest RAFT_EV_READ after which a quorum has confirmed that this node leads; 0: none. A new
 * leader knows that before it can answer the read. */
uint64_t raft_confirmed_read(const struct raft *r);
/* The configuration in force; borrowed until the next step. */
const struct raft_conf *raft_get_conf(const struct raft *r);
/* The configuration that was in force at `index`, and the index of its entry in `at` (may be NULL).
 * It is final only if `index` is committed. Returns NULL if the log no longer contains it. Borrowed
 * until the next step. */
const struct raft_conf *raft_get_conf_at(const struct raft *r, raft_index index, raft_index *at);
/* Whether to install a received snapshot that ends at `pos`, and what to do with the log. Ask when
 * the snapshot is complete. Then, in this order and without another event in between: replace the
 * state machine durably, drop the log if required, and send the event SNAPSHOT_INSTALLED.
 *
 * After a crash between these steps, the log may lack the state machine's position. The log is then
 * dropped at the start: see struct raft_recovered. */
enum raft_snapshot_fate {
	/* Do not install the snapshot: this node does not need it, its term is newer than this node's,
	 * or this node is a leader whose log lacks `pos`. */
	RAFT_SNAPSHOT_USELESS,
	/* Install the snapshot and keep the whole log, which contains `pos` (section 7). */
	RAFT_SNAPSHOT_KEEP_LOG,
	RAFT_SNAPSHOT_DROP_LOG, /* install the snapshot, and replace the log by an empty one */
};
enum raft_snapshot_fate raft_snapshot_fate(const struct raft *r, struct raft_pos pos);
/* The term of the log's base or of an entry in the log; 0 for any other index. */
raft_term raft_term_at(const struct raft *r, raft_index index);

#endif
