/* Declarations shared by the files of the Raft core:
 *
 *   raft.c         creation, dispatch of events, checks after every step
 *   election.c     roles and terms: pre-vote, vote, stickiness, check-quorum
 *   replicate.c    leader: progress of each peer, what to send next, commit index
 *   append.c       follower: receiving APPENDs, acknowledging durable entries
 *   transfer.c     leadership transfer
 *   snapshot.c     which peers need a snapshot; what an installed one does to the log
 *   member.c       configurations: the one in force, changes, learners that catch up
 *   witness.c      which entries a voter without data gets
 *   read.c         read index: rounds at the leader, reads forwarded by followers
 *   out.c          effects: outgoing messages, and holding them back; notices
 *   log.c, conf.c  terms and sizes of the log's entries; quorums */
#ifndef RFS_RAFT_RAFT_PRIV_H
#define RFS_RAFT_RAFT_PRIV_H

#include "conf.h"
#include "log.h"
#include "raft.h"

/* Limit of log indexes and terms in messages, so that sums cannot overflow. */
#define RAFT_NUMBER_MAX (1ull << 62)

#define RAFT_READS_MAX 65536u /* limit of waiting batches of reads; further ones fail at once */
/* Limit of messages that wait until term and vote are on disk; further ones are dropped. */
#define RAFT_HELD_MAX 1024u

/* A member's vote for this candidate. The order matters: the highest value that a quorum has
 * reached is the result of the election (GRANTED: won; PENDING: undecided; REFUSED: lost). */
enum raft_vote {
	RAFT_VOTE_REFUSED,
	RAFT_VOTE_PENDING,
	RAFT_VOTE_GRANTED,
};

/* What a candidate or a leader knows about a member, and also about itself. */
struct raft_peer {
	raft_id id;
	enum raft_vote vote;

	/* Leader: the last entry that the peer has on disk, and the next entry to send to it. */
	raft_index match, next;
	/* False: the leader is probing for the last entry that is the same in both logs. */
	bool replicating;
	bool snapshot; /* the peer needs a snapshot: see snapshot.c; `replicating` is then false */
	/* While probing: a probe was sent. Until the peer answers, it gets no more entries. */
	bool probe_sent;
	uint64_t round; /* newest read round (read.c) that the peer has confirmed */
	uint64_t round_sent;
	/* The peer was sent the entries up to this index, and a commit index that covers them. */
	raft_index commit_sent;
	uint64_t sent_ms; /* time of the last APPEND */
	/* Time of the last APPEND without entries, which a peer answers at once. */
	uint64_t asked_ms;
	uint32_t extra_heartbeat_ms; /* see raft_space_heartbeats() */
	uint64_t heard_ms; /* time of the peer's last answer in this term */
	/* The peer's last acknowledgement was quick, but no quorum needed it: see replicate.c. */
	bool is_spare;

	/* Replicating: the unacknowledged entries begin after the larger of `flight_from` and
	 * `match`. `flight` is a ring of opts.inflight_msgs_max places. It holds the last index of
	 * each unacknowledged message with entries; the oldest is at `flight_head`. */
	raft_index flight_from;
	raft_index *flight;
	size_t flight_head, n_flight;

	/* Not 0: the peer was removed, and receives committed entries until this time. */
	uint64_t leave_ms;

	/* For a learner: how far it has caught up. member.c explains the rounds. */
	raft_index round_target;
	uint64_t round_since_ms;
	unsigned rounds; /* successive rounds that took too long */
	bool caught_up;

	bool is_standby;

	/* See witness.c. */
	bool is_witness, had_short_lap;
	raft_index lap_target;
	uint64_t lap_since_ms;
	raft_index released; /* a witness that is not needed gets the entries up to here */
	uint64_t released_ms;
};

struct raft_conf_at {
	raft_index index;
	struct raft_conf conf;
};

/* A batch of reads that waits for its read index.
 * At the leader, r->reads is sorted by round; batches without a round yet (0) are last. `from` is
 * this node, or the follower that has forwarded the reads.
 * At a follower, r->reads has this node's own reads, which were forwarded to the leader. */
struct raft_read {
	raft_id from;
	uint64_t ctx;
	uint64_t round;
	raft_index index;
	uint64_t since_ms;
};

struct raft {
	struct raft_opts opts;
	struct raft_conf conf; /* the configuration in force: a copy of confs[n_confs - 1].conf */
	struct raft_conf_at *confs;
	size_t n_confs, cap_confs;
	bool stalled;     /* a write to the disk takes too long: see RAFT_EV_DISK */
	bool lacks_state; /* see RAFT_EV_STATE_LOST */
	struct raft_abstention abstention;
	/* Index of the configuration that removed this node, as another node reported; 0: none. */
	raft_index removed_at;
	/* Committed configurations up to this log index were reported (notice CONF_COMMITTED). */
	raft_index conf_told;
	uint64_t now_ms;
	uint64_t rng;

	enum raft_role role;
	bool state_dirty; /* term or vote changed in this step, and must be written to disk */
	/* Candidate after a TIMEOUT_NOW: voters do not reject it because a leader is alive. */
	bool force;
	bool ack_owed;        /* follower: received entries are not acknowledged yet */
	bool outbox_released; /* `outbox` was given to the caller; the next step clears it */

	/* Hard state. */
	raft_term term;
	raft_id vote;
	uint64_t state_epoch, state_durable;

	struct raft_log log;
	raft_index commit;
	raft_index handed;  /* the last value of out->commit */
	raft_index applied; /* applied index at the start; may be above the log's last index */

	raft_id leader;
	uint64_t leader_heard_ms;
	uint64_t elect_deadline_ms;
	bool has_yielded;  /* to another node's election: see yield_to_asker() */
	uint32_t slack_ms; /* the timeouts in `opts` include it: see raft_set_slack() */

	/* Leader. */
	raft_term led_term;    /* the last term in which this node was leader */
	raft_index term_start; /* index of the first entry of this term, a no-op */
	raft_id transfer;      /* target of a leadership transfer; 0: none */
	uint64_t transfer_until_ms, transfer_due_ms;
	bool transfer_hurries; /* see raft_hurry_transfer() */

	raft_id slow[RAFT_MEMBERS_MAX]; /* see raft_set_slow_voters() */
	size_t n_slow;

	/* Follower, in the present term. */
	raft_index verified; /* the log is known to match the leader's up to this index */
	uint64_t round_seen; /* newest read round received from the leader */

	uint64_t round; /* number of the last read round; never reused in the same term */
	struct raft_read *reads;
	size_t n_reads, cap_reads;
	uint64_t confirmed_ctx; /* see raft_confirmed_read() */

	struct raft_peer *peers;
	size_t n_peers;

	/* The effects of a step. Messages wait in `outbox` until the hard state is durable. */
	struct raft_out *out; /* of the present step */
	struct raft_msg *outbox;
	size_t n_outbox, cap_outbox;
	struct raft_msg spill;
	struct raft_read_ready *ready;
	size_t n_ready, cap_ready;
	struct raft_notice *notices;
	size_t n_notices, cap_notices;
	raft_id *snapshot_to;
	size_t n_snapshot_to, cap_snapshot_to;
	struct raft_entry *appended; /* the entries proposed in this step, with their positions */
	size_t cap_appended;
	struct raft_entry conf_entry; /* the CONFIG entry to append; `conf_bytes` is its payload */
	uint8_t conf_bytes[RAFT_CONF_BYTES_MAX];
};

struct raft_peer *raft_peer_find(const struct raft *r, raft_id id); /* NULL: not found */
uint32_t raft_random(struct raft *r, uint32_t below);               /* below > 0 */

/* ---- out.c ---- */

void raft_out_begin(struct raft *r, struct raft_out *out);
void raft_out_end(struct raft *r);
bool raft_state_is_durable(const struct raft *r);
/* Add a message of the present term to the outbox and return it; the caller fills it in at once. It
 * is sent as soon as the hard state is durable. Until then, a newer term deletes it, and a newer
 * message of the same kind to the same node replaces it, except for READ and READ_RESP. */
struct raft_msg *raft_send(struct raft *r, enum raft_msg_kind kind, raft_id to);
struct raft_notice *raft_note(struct raft *r, enum raft_notice_kind kind);
void raft_note_protocol(struct raft *r, raft_id peer, const char *text);
/* Append `entries` to the log and to out->append. If the log already has entries at these indexes,
 * it is truncated first. */
void raft_append(struct raft *r, const struct raft_entry *entries, size_t n);
void raft_commit_to(struct raft *r, raft_index index);

/* ---- election.c ---- */

/* Whether this node is the leader, or has heard from the leader in the last election_min_ms. */
bool raft_hears_from_leader(const struct raft *r);
void raft_election_tick(struct raft *r);
void raft_election_disk(struct raft *r, bool stalled);
void raft_election_abstain(struct raft *r, const struct raft_abstention *abstention);
/* Whether this node abstains from the election for `term` of a candidate whose log ends at `last`. */
bool raft_abstains(const struct raft *r, raft_term term, struct raft_pos last);
void raft_election_reset_timer(struct raft *r);
void raft_campaign(struct raft *r, bool force);
void raft_election_state_durable(struct raft *r);
/* Become a follower of `leader` (0: unknown) in `term`, which must not be an old term. */
void raft_become_follower(struct raft *r, raft_term term, raft_id leader);
void raft_recv_vote(struct raft *r, const struct raft_msg *m); /* PRE_VOTE, VOTE */
void raft_recv_vote_resp(struct raft *r, const struct raft_msg *m);

/* ---- replicate.c ---- */

void raft_leader_start(struct raft *r);
void raft_leader_probe(struct raft *r, struct raft_peer *p, raft_index next);
void raft_leader_start_peer(struct raft *r, struct raft_peer *p);
[[nodiscard]] int raft_leader_propose(struct raft *r, const struct raft_entry *entries, size_t n);
void raft_leader_flush(struct raft *r);
bool raft_leader_wants_flush(const struct raft *r);
uint64_t raft_leader_deadline(const struct raft *r);
/* Unacknowledged payload sent to `p`, in bytes. */
uint64_t raft_leader_flight_bytes(const struct raft *r, const struct raft_peer *p);
/* The latest time t such that a quorum has answered at t or later. The leader itself counts. */
uint64_t raft_leader_heard_quorum(struct raft *r);
void raft_leader_log_durable(struct raft *r);
void raft_leader_peer_down(struct raft *r, raft_id id);
void raft_leader_peer_forgot(struct raft *r, raft_id id);
void raft_recv_append_resp(struct raft *r, const struct raft_msg *m);

/* ---- snapshot.c ---- */

void raft_snapshot_begin(struct raft *r, struct raft_peer *p);
void raft_snapshot_status(struct raft *r, raft_id id, struct raft_pos pos);
void raft_log_was_cut(struct raft *r, struct raft_pos pos);
[[nodiscard]] int raft_snapshot_installed(struct raft *r, struct raft_pos pos,
                                          const struct raft_conf *conf, raft_index conf_index);

/* ---- member.c ---- */

/* Set up configurations and peers. Returns false if a CONFIG entry of the log is not valid. */
bool raft_member_init(struct raft *r, const struct raft_recovered *rec);
void raft_member_free(struct raft *r);
/* Delete the struct raft_peer of removed nodes: all, or those whose `leave_ms` has passed. */
void raft_member_drop_removed(struct raft *r, bool all);
/* Update the configuration in force when the log is truncated, extended or compacted. */
void raft_member_truncated(struct raft *r, raft_index from);
void raft_member_appended(struct raft *r, const struct raft_entry *entries, size_t n);
void raft_member_cut(struct raft *r, raft_index base);
/* A snapshot has replaced the log: keep only its configuration `conf` of entry `index`, or, if
 * `conf` is NULL, the oldest known configuration. */
void raft_member_reset(struct raft *r, const struct raft_conf *conf, raft_index index);
/* Replace the oldest known configuration by `conf` of entry `index`, unless the log has that entry. */
void raft_member_set_oldest(struct raft *r, const struct raft_conf *conf, raft_index index);
[[nodiscard]] int raft_member_change(struct raft *r, const struct raft_conf *target);
/* At the end of each step: report committed configurations, and continue a membership change. */
void raft_member_advance(struct raft *r);
raft_index raft_conf_index(const struct raft *r);
/* The index of the newest committed configuration if `id` is not a member of it; otherwise 0. */
raft_index raft_member_removed_at(const struct raft *r, raft_id id);
/* `peer` reports that the committed configuration of entry `index` does not contain this node. */
void raft_member_told_removed(struct raft *r, raft_id peer, raft_index index);
bool raft_may_stand(const struct raft *r); /* whether this node may start an election */
/* Whether it may ask for pre-votes. It does so even if its log is too old: the answers say if it was removed. */
bool raft_may_ask(const struct raft *r);
void raft_learner_start(struct raft *r, struct raft_peer *p);
void raft_learner_acked(struct raft *r, struct raft_peer *p);
bool raft_learner_caught_up(const struct raft *r, const struct raft_peer *p);

/* ---- witness.c ---- */

void raft_witness_start_peer(const struct raft *r, struct raft_peer *p);
void raft_witness_note_ack(const struct raft *r, struct raft_peer *p); /* of any peer */
bool raft_keeps_up(const struct raft *r, const struct raft_peer *p);
void raft_witness_release(const struct raft *r,
                          struct raft_peer *p); /* before sending to any peer */
/* The last entry to send to the witness `p`. */
raft_index raft_witness_last_index(const struct raft *r, const struct raft_peer *p);

/* ---- transfer.c ---- */

bool raft_is_slow_voter(const struct raft *r, raft_id id);
[[nodiscard]] int raft_transfer_begin(struct raft *r, raft_id to);
/* End a leadership transfer. `why`: the reason of its failure; NULL: a newer term began. */
void raft_transfer_end(struct raft *r, const char *why);
/* Before a leader steps down, it asks another voter to start an election at once. */
void raft_transfer_leave(struct raft *r);
bool raft_transfer_possible(const struct raft *r); /* whether there is another voter */
void raft_transfer_tick(struct raft *r);
void raft_transfer_flush(struct raft *r);
bool raft_transfer_wants_flush(const struct raft *r);
uint64_t raft_transfer_deadline(const struct raft *r);
void raft_recv_timeout_now(struct raft *r, const struct raft_msg *m);

/* ---- append.c ---- */

/* Returns NULL, or how the AppendEntries message `m` violates the protocol. */
const char *raft_append_fault(const struct raft_msg *m);
void raft_recv_append(struct raft *r, const struct raft_msg *m);
void raft_follower_log_durable(struct raft *r);

/* ---- read.c ---- */

void raft_read_local(struct raft *r, uint64_t ctx);
void raft_recv_read(struct raft *r, const struct raft_msg *m);
void raft_recv_read_resp(struct raft *r, const struct raft_msg *m);
bool raft_reads_want_round(const struct raft *r);
void raft_reads_start_round(struct raft *r);
/* Leader: answer the reads whose rounds a quorum has confirmed. */
void raft_reads_release(struct raft *r);
void raft_reads_fail(struct raft *r);
/* Follower: fail forwarded reads that the leader has not answered in time. */
void raft_reads_expire(struct raft *r);

#endif
