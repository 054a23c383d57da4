/* Exchanges fingerprints of the state with the other nodes, and decides whether this node's data conflicts with that of
 * the majority. */
#include "comparison.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../raft/conf.h"
#include "../../roster/roster.h"
#include "rollback.h"

#define PERIOD_MS 250u
#define HEARD_MS  1000u /* a peer's message is treated as recent for this long */
/* On a link with slack, two periodic messages are apart by half of that slack, but by at most this much. */
#define PAUSE_MS_MAX 1000u
/* Once this node finds a peer with conflicting data, a quorum must agree with this node within this time. Otherwise
 * this node counts as diverged. */
#define DOUBT_MS 2000u
/* After a restart, comparisons wait at most this long for the node to apply its log again. */
#define REPLAY_MS 5000u

/* The state of the comparison with one peer. It has the same index in `links` as the peer's struct peer_record has in
 * records->peers.
 *
 * Each node sends the other a unique number, the *challenge*, and the other returns it as the *echo*. That proves that
 * its message was sent after the challenge was chosen. */
struct link {
	/* `challenge` is this node's number, which the peer must send back. `echo` is the peer's number, which this
	 * node sends back. */
	uint64_t challenge, echo;
	/* The peer has echoed `challenge`, which proves that its messages are recent. */
	bool has_checked;
	/* Each of the two nodes has echoed the other's challenge. comparison_admits() requires this. */
	bool is_admitted;
	bool confirms; /* this node once had the state that the peer last reported */
	bool has_data; /* the peer has applied an entry, or knows of data that this node has lost */
	/* The peer's Raft term when it first sent `challenge` back. */
	raft_term first_term;
	/* The peer's latest message that is known to be recent, because it contains `challenge`. */
	struct wire_comparison latest;
	uint64_t heard_ms;
	uint64_t due_ms; /* the earliest time for the next periodic message */
};

struct comparison {
	struct core *core;
	struct lineage_file *file;
	struct lineage_records *records;
	const struct lineage *lineage;
	struct checking *checking;
	comparison_fill_fn *fill;
	void *ctx;

	struct link links[LINEAGE_PEERS_MAX];
	struct rollback *rollback;
	/* The restrictions on voting that were last passed to Raft. */
	struct raft_abstention abstention;
	uint64_t challenges; /* a counter that makes each challenge unique */
	uint64_t due_ms, doubt_until_ms;
	/* The commit index when the node started. The node compares nothing until it has applied this entry again. An
	 * earlier state could be from before a fork, and so match the nodes on both sides of it. */
	raft_index replay_end;
	uint64_t replay_until_ms;
	/* Nonzero if this node has missed a `raftctl recover`. It is then the highest term that a peer has reported for
	 * its recovered state. */
	raft_term recovered_term;
	bool is_left_out;
	bool is_saving_rollback; /* see rollback.h */
};

struct comparison *comparison_new(struct core *core, struct lineage_file *file,
                                  const struct lineage *lineage, struct checking *checking,
                                  comparison_fill_fn *fill, void *ctx)
{
	struct comparison *cm = mem_zalloc(sizeof(*cm));

	cm->core = core;
	cm->file = file;
	cm->records = lineage_file_records(file);
	cm->lineage = lineage;
	cm->checking = checking;
	cm->fill = fill;
	cm->ctx = ctx;
	cm->rollback = rollback_new(core, cm->records);
	return cm;
}

void comparison_free(struct comparison *cm)
{
	rollback_free(cm->rollback);
	free(cm);
}

/* ---- the table of peers ---- */

static struct peer_record *find_peer(const struct comparison *cm, raft_id id)
{
	for (size_t i = 0; i < cm->records->n_peers; i++)
		if (cm->records->peers[i].id == id)
			return &cm->records->peers[i];
	return NULL;
}

static struct link *link_of(struct comparison *cm, const struct peer_record *peer)
{
	rfs_check(peer >= cm->records->peers && peer < cm->records->peers + cm->records->n_peers);
	return &cm->links[peer - cm->records->peers];
}

static bool is_member(const struct comparison *cm, raft_id id)
{
	return raft_conf_is_member(core_conf(cm->core), id);
}

/* Choose a new number that the peer must echo to prove that its message is recent. The number includes the system time,
 * because a virtual machine that is rolled back with its memory repeats the same counter values. */
static void renew_challenge(struct comparison *cm, struct link *link)
{
	link->challenge = (core_opts(cm->core)->raft.seed ^ core_date_ns(cm->core)) +
	                  (++cm->challenges << 40);
	link->has_checked = link->is_admitted = false;
}

static void reset_peer(struct comparison *cm, struct peer_record *peer, raft_id id)
{
	*peer = (struct peer_record){.id = id};
	*link_of(cm, peer) = (struct link){0};
	renew_challenge(cm, link_of(cm, peer));
}

/* If the table is full, a new peer replaces the non-member that has been silent for the longest time. The table
 * has more slots than a cluster has members, so there is always one. */
static struct peer_record *find_or_add_peer(struct comparison *cm, raft_id id)
{
	struct lineage_records *rs = cm->records;
	struct peer_record *peer = find_peer(cm, id);

	if (peer != NULL)
		return peer;
	if (rs->n_peers < LINEAGE_PEERS_MAX)
		peer = &rs->peers[rs->n_peers++];
	else
		peer = &rs->peers[0];
	for (size_t i = 0; peer->id != 0 && i < rs->n_peers; i++)
		if (!is_member(cm, rs->peers[i].id) &&
		    (is_member(cm, peer->id) ||
		     cm->links[i].heard_ms < link_of(cm, peer)->heard_ms))
			peer = &rs->peers[i];
	reset_peer(cm, peer, id);
	return peer;
}

/* ---- what this node may do ---- */

/* Rate node `id` for raft_conf_quorum(): 2 if its data agrees with this node's, 0 if it conflicts, and 1 if that is not
 * known. A witness never gets 2, because it has no data and would agree with both sides. */
static uint64_t count_agreement(const void *ctx, raft_id id)
{
	const struct comparison *cm = ctx;
	const struct peer_record *peer = find_peer(cm, id);

	if (id == core_id(cm->core))
		return 2;
	if (peer != NULL && peer->differs_at != 0)
		return 0;
	return peer != NULL && peer->agrees && id != raft_conf_witness(core_conf(cm->core)) ? 2 : 1;
}

/* Whether this node's data conflicts with that of a member, and no quorum has agreed with this node yet. */
static bool is_in_doubt(const struct comparison *cm)
{
	bool differs = false;

	for (size_t i = 0; i < cm->records->n_peers; i++)
		differs = differs || (cm->records->peers[i].differs_at != 0 &&
		                      is_member(cm, cm->records->peers[i].id));
	return differs && raft_conf_quorum(core_conf(cm->core), count_agreement, cm) < 2;
}

static bool has_diverged(const struct comparison *cm)
{
	if (cm->records->forgotten != 0)
		return true;
	return is_in_doubt(cm) &&
	       (core_is_diverged(cm->core) || core_now_ms(cm->core) >= cm->doubt_until_ms ||
	        raft_conf_quorum(core_conf(cm->core), count_agreement, cm) == 0);
}

/* Returns the list of permitted hosts (the roster), or NULL if the cluster does not manage its certificates. */
static const struct roster *find_roster(const struct comparison *cm)
{
	const struct replica_shell *shell = core_shell(cm->core);

	return shell->keyring != NULL ? shell->keyring->roster(shell->ctx) : NULL;
}

/* Whether the roster shows that the node which this node's log calls `id` was removed, and can never connect again.
 * Another host may have reused the id since, with `raftctl join --id`. That new host is ignored until it has been a
 * voter. */
static bool is_locked_out(const struct comparison *cm, raft_id id)
{
	const struct roster_host *h;

	if (find_roster(cm) == NULL)
		return false;
	h = roster_find_node(find_roster(cm), id);
	return h == NULL || (is_member(cm, id) && !h->has_voted &&
	                     h->joined_after > core_status(cm->core).conf_index);
}

/* Whether this node's log names a voter that, according to the roster, was removed. The roster can be newer than the
 * log, because each peer sends its roster when it connects. */
static bool has_outdated_voters(const struct comparison *cm)
{
	const struct raft_conf *conf = core_conf(cm->core);
	raft_id ids[3 * RAFT_MEMBERS_MAX];

	for (size_t i = raft_conf_members(conf, ids); i-- > 0;)
		if (raft_conf_is_voter(conf, ids[i]) && is_locked_out(cm, ids[i]))
			return true;
	return false;
}

/* Whether this node, after being rolled back, must treat node `id` as a voter. Normally the log decides. But if the log
 * still names a voter that was removed, and so will never respond, the roster decides instead. */
static bool may_be_voter(const struct comparison *cm, raft_id id)
{
	const bool is_voter = raft_conf_is_voter(core_conf(cm->core), id);
	const struct roster_host *h;

	if (!has_outdated_voters(cm))
		return is_voter;
	h = roster_find_node(find_roster(cm), id);
	return !is_locked_out(cm, id) && (is_voter || h->has_voted);
}

static bool is_unmet_voter(const struct comparison *cm, raft_id id)
{
	return id != core_id(cm->core) && may_be_voter(cm, id) && find_peer(cm, id) == NULL;
}

static bool has_unmet_voter(const struct comparison *cm)
{
	const struct roster *roster = find_roster(cm);
	raft_id ids[3 * RAFT_MEMBERS_MAX];

	for (size_t i = raft_conf_members(core_conf(cm->core), ids); i-- > 0;)
		if (is_unmet_voter(cm, ids[i]))
			return true;
	for (size_t i = 0; roster != NULL && i < roster->n_hosts; i++)
		if (roster->hosts[i].has_voted && is_unmet_voter(cm, roster->hosts[i].node_id))
			return true;
	return false;
}

/* Whether this rolled-back node must wait for a recent message from `peer` before it votes. */
static bool must_hear(const struct comparison *cm, const struct peer_record *peer)
{
	return peer->differs_at == 0 &&
	       (may_be_voter(cm, peer->id) || peer->ours.term != 0 || peer->led_to.index != 0);
}

/* Decide in which elections this node may vote after it was rolled back to an old disk image (rollback.h). This node
 * does not vote until it has a recent message from every voter. Then it votes only for a candidate whose log is at
 * least as new as the logs of all voters. Voters whose data conflicts with this node's are ignored.
 *
 * This node may have forgotten that voters were added. So it also needs a message from any peer that remembers a later
 * state of this node, or that has been the leader since the rollback. rollback_needed_log() decides how much of that
 * peer's log a candidate must have. If the peer has since been removed, a candidate only needs the entries that the
 * peer reported this node to have had. */
static struct raft_abstention abstention_after_rollback(struct comparison *cm)
{
	const raft_term own_term = rollback_own_term(cm->rollback);
	const struct raft_abstention never = {.term = RAFT_TERM_NEVER, .own_term = own_term};
	struct raft_abstention a = {.term = own_term};

	rfs_check(rollback_is_behind(cm->rollback));
	if (has_unmet_voter(cm))
		return never;
	for (size_t i = 0; i < cm->records->n_peers; i++) {
		const struct peer_record *peer = &cm->records->peers[i];
		const struct link *link = &cm->links[i];
		struct raft_pos needed;

		if (!must_hear(cm, peer))
			continue;
		if (link->has_checked && core_now_ms(cm->core) - link->heard_ms < HEARD_MS) {
			a.term = max_u64(a.term, link->first_term);
			needed = rollback_needed_log(cm->rollback, peer, &link->latest);
		} else if (is_locked_out(cm, peer->id)) {
			needed = peer->ours.held;
		} else {
			return never;
		}
		if (!link->latest.is_diverged && raft_pos_is_older(a.floor, needed))
			a.floor = needed;
	}
	/* Raise this node's own term too. If it then starts an election, it uses a term that no voter had reached. */
	a.own_term = a.term;
	return a;
}

/* After `raftctl recover` has run on one node, the other nodes may still form a majority. They must not elect one of
 * themselves, because the cluster would then continue with the data that the administrator abandoned. So they vote only
 * for a candidate whose log has an entry from after the recovery. A recovery raises the term by a large step, so a node
 * can detect the recovery from its own term, even after a restart. */
static void yield_to_recovery(const struct comparison *cm, struct raft_abstention *a)
{
	const struct raft_status st = core_status(cm->core);
	const raft_term term = max_u64(st.term, cm->recovered_term);

	if (!raft_has_recovery_between(st.last.term, term))
		return;
	a->own_term = max_u64(a->own_term, term);
	if (raft_has_recovery_between(a->floor.term, term))
		a->floor = (struct raft_pos){.term = term - RAFT_RECOVERY_TERM_STEP / 2 + 1};
}

/* Whether the committed entry `pos` comes from one recovery of the cluster, while some voter follows a different
 * recovery. That shows when the voter has applied an entry with a higher index but a lower term, which cannot happen
 * within one log. In that case, fencing.h decides which of the two recovered clusters continues. */
static bool is_from_rival_recovery(const struct comparison *cm, struct raft_pos pos)
{
	for (size_t i = 0; i < cm->records->n_peers; i++) {
		const struct raft_pos applied = cm->links[i].latest.state.pos;

		if (raft_conf_is_voter(core_conf(cm->core), cm->records->peers[i].id) &&
		    raft_has_recovery_between(core_status(cm->core).last.term, applied.term) &&
		    applied.index > pos.index && applied.term < pos.term)
			return true;
	}
	return false;
}

/* If this node has met a leader that is not a voter in its log, vote only for candidates that have that leader's
 * committed entries.
 *
 * This matters after a switchover, when the new voters commit entries without the former ones, and may not know how
 * long the former voters' logs were. If the former voters are then rolled back, nothing detects the rollback, and they
 * form a majority in their old configuration. Without a rollback, the rule changes nothing, because a candidate that is
 * missing committed entries cannot win (Raft paper, 5.4). */
static void demand_missed_entries(const struct comparison *cm, struct raft_abstention *a)
{
	for (size_t i = 0; i < cm->records->n_peers; i++) {
		const struct peer_record *peer = &cm->records->peers[i];

		if (peer->differs_at == 0 && raft_pos_is_older(a->floor, peer->missed) &&
		    !is_from_rival_recovery(cm, peer->missed))
			a->floor = peer->missed;
	}
}

/* Whether this node takes its start for the cluster's first one. A node that joins has no voters yet. */
static bool is_empty_founder(const struct comparison *cm)
{
	return core_status(cm->core).last.index == 0 &&
	       raft_conf_is_voter(core_conf(cm->core), core_id(cm->core));
}

/* If a peer has data, the cluster exists already, so a candidate with an empty log gets no vote. Such a candidate could
 * win only with a majority of founders that have lost their disks, and would create a second cluster. */
static void refuse_second_founding(const struct comparison *cm, struct raft_abstention *a)
{
	if (a->floor.term != 0 || !is_empty_founder(cm))
		return;
	for (size_t i = 0; i < cm->records->n_peers; i++)
		if (cm->links[i].has_data)
			a->floor = (struct raft_pos){.index = 1, .term = 1};
}

static void decide(struct comparison *cm)
{
	const bool is_diverged = has_diverged(cm);
	struct raft_abstention a = {0};

	if (is_diverged && !core_is_diverged(cm->core))
		log_error("this node has diverged: no majority has the same data. It keeps its "
		          "data, but does not serve clients or vote. Run 'raftctl doctor'");
	if (!is_diverged && core_is_diverged(cm->core))
		log_warn("this node is no longer diverged, and serves its data again");
	core_set_diverged(cm->core, is_diverged);
	if (cm->records->is_diverged != is_diverged) {
		cm->records->is_diverged = is_diverged;
		lineage_file_work(cm->file, true);
	}
	cm->is_saving_rollback = lineage_file_is_pending(cm->file);
	if (is_diverged || cm->is_left_out || cm->is_saving_rollback)
		a.term = RAFT_TERM_NEVER;
	else if (rollback_is_behind(cm->rollback))
		a = abstention_after_rollback(cm);
	yield_to_recovery(cm, &a);
	demand_missed_entries(cm, &a);
	refuse_second_founding(cm, &a);
	if (memcmp(&a, &cm->abstention, sizeof(a)) != 0 &&
	    core_step(cm->core, (struct raft_event){.kind = RAFT_EV_ABSTAIN, .abstention = a}) == 0)
		cm->abstention = a;
}

/* Suppose that this node's data conflicts with a member's, and no quorum has agreed with this node yet. This node then
 * accepts Raft messages only from peers that are proved to have the same data. A peer that merely reports no conflict
 * may have missed it, because it has no digest to compare. */
bool comparison_admits(struct comparison *cm, raft_id id)
{
	const struct peer_record *peer = find_peer(cm, id);

	if (cm->is_left_out || cm->is_saving_rollback)
		return false;
	if (core_is_diverged(cm->core) || (is_in_doubt(cm) && (peer == NULL || !peer->agrees)))
		return false;
	return peer != NULL && peer->differs_at == 0 && link_of(cm, peer)->is_admitted;
}

/* After finding a conflict, this node ignores each other peer until that peer agrees with it again. That normally takes
 * one message, and at most DOUBT_MS. So the link to such a peer is still reported as working. */
bool comparison_is_linked(struct comparison *cm, raft_id id)
{
	const struct peer_record *peer = find_peer(cm, id);

	if (peer != NULL && (is_in_doubt(cm) || cm->is_saving_rollback) &&
	    !core_is_diverged(cm->core) && !cm->is_left_out)
		return peer->differs_at == 0 && link_of(cm, peer)->is_admitted;
	return comparison_admits(cm, id);
}

/* ---- sending ---- */

static bool is_replaying(const struct comparison *cm)
{
	return core_applied(cm->core) < cm->replay_end && core_damage(cm->core) == NULL &&
	       core_now_ms(cm->core) < cm->replay_until_ms;
}

bool comparison_is_paused(const struct comparison *cm)
{
	return !core_status(cm->core).is_term_durable || is_replaying(cm);
}

/* On a slow link, the comparisons with six peers would otherwise take a third of 256 kbit/s. A peer that was rolled back
 * needs recent messages to vote. */
static uint64_t choose_pause_ms(const struct comparison *cm, raft_id id, const struct link *link,
                                const struct wire_health *own)
{
	const uint64_t slack_ms =
	        max_u64(wire_find_link(own, id).slack_ms,
	                wire_find_link(&link->latest.health, core_id(cm->core)).slack_ms);

	return link->latest.is_rolled_back ? 0 : min_u64(slack_ms / 2, PAUSE_MS_MAX);
}

/* Send this node's fingerprint to `peer`. If `is_answer` is set, send it even without a connection to the peer. The
 * message is then lost, but the attempt makes src/node/ open a connection, even to a node that is not a member. */
static void send_comparison(struct comparison *cm, const struct peer_record *peer, bool is_answer)
{
	const bool is_connected = core_version_of(cm->core, peer->id) != 0;
	const struct raft_status st = core_status(cm->core);
	struct link *link = link_of(cm, peer);
	struct wire_comparison m = {.challenge = link->challenge,
	                            .echo = link->echo,
	                            .has_checked = link->has_checked,
	                            .is_answer = is_answer,
	                            .term = st.term,
	                            .last = st.last,
	                            .is_damaged = core_damage(cm->core) != NULL,
	                            .is_rolled_back = rollback_is_behind(cm->rollback),
	                            .is_diverged = core_is_diverged(cm->core),
	                            .your_term = peer->theirs.term,
	                            .your_held = peer->theirs.held,
	                            .differs_at = peer->differs_at,
	                            .confirms = link->confirms};

	if (core_is_inactive(cm->core) || (!is_connected && !is_answer) || comparison_is_paused(cm))
		return;
	/* An excluded node must not make the remaining nodes suspect their own data. */
	if (cm->is_left_out)
		return;
	lineage_get_fingerprint(cm->lineage, &m.state);
	cm->fill(cm->ctx, &m);
	link->due_ms = core_now_ms(cm->core) + choose_pause_ms(cm, peer->id, link, &m.health);
	core_send(cm->core, peer->id,
	          &(struct wire_message){.type = FRAME_COMPARISON, .comparison = &m});
}

/* After a rollback, poll the non-members whose message this node needs before it may vote. Such a peer may not list
 * this node as a member either, and then sends a comparison only in reply to one. */
static void poll_awaited_nonmembers(struct comparison *cm)
{
	for (size_t i = 0; rollback_is_behind(cm->rollback) && i < cm->records->n_peers; i++) {
		const struct peer_record *peer = &cm->records->peers[i];

		if (must_hear(cm, peer) && !is_member(cm, peer->id) && !is_locked_out(cm, peer->id))
			send_comparison(cm, peer, core_version_of(cm->core, peer->id) == 0);
	}
}

void comparison_take_hello(struct comparison *cm, raft_id id)
{
	const struct peer_record *peer = find_peer(cm, id);

	if (peer == NULL)
		return;
	renew_challenge(cm, link_of(cm, peer));
	cm->due_ms = 0;
}

static void note_data(struct comparison *cm, const struct peer_record *peer, bool has_data)
{
	struct link *link = link_of(cm, peer);

	if (has_data && !link->has_data && is_empty_founder(cm))
		log_info("node %llu has data, so this empty node does not help to create a new "
		         "cluster",
		         ull(peer->id));
	link->has_data = has_data;
}

void comparison_note_lost_data(struct comparison *cm, raft_id id)
{
	if (!is_empty_founder(cm))
		return;
	note_data(cm, find_or_add_peer(cm, id), true);
	decide(cm);
}

void comparison_reached_node(struct comparison *cm, raft_id id)
{
	send_comparison(cm, find_or_add_peer(cm, id), false);
}

/* ---- receiving ---- */

/* Record that the peer's data conflicts with this node's after entry `index`. Undetected damage of this node's store
 * could be the cause, so check the store soon. Also choose a new number for the peer to echo (link.challenge), so that
 * this node ignores messages that the peer sent before it learned of the conflict. */
static void begin_difference(struct comparison *cm, struct peer_record *peer, raft_index index)
{
	rfs_check(index != 0 && peer->differs_at == 0);
	log_error("the data of this node and of node %llu differ at log entry %llu, and possibly "
	          "earlier. A virtual machine may have been rolled back. Run 'raftctl doctor'",
	          ull(peer->id), ull(index));
	peer->theirs = peer->ours = (struct node_progress){0};
	peer->differs_at = index;
	for (size_t i = 0; i < cm->records->n_peers; i++)
		cm->records->peers[i].agrees = false;
	renew_challenge(cm, link_of(cm, peer));
	cm->doubt_until_ms = core_now_ms(cm->core) + DOUBT_MS;
	cm->due_ms = 0;
	checking_repeat_soon(cm->checking);
	lineage_file_work(cm->file, true);
}

/* Whether a conflict with a peer at entry `index` still says something about this node's store. It does not if the
 * store is damaged, or was replaced by a repair or by `raftctl recover` after that entry. */
static bool concerns_own_store(const struct comparison *cm, raft_index index)
{
	return core_damage(cm->core) == NULL && index >= cm->records->repaired &&
	       index >= outline_epoch(core_outline(cm->core));
}

/* Whether the conflict that `m` reports is with this node's present data directory. After `raftctl rebuild`, a peer
 * keeps reporting its conflict with the old directory until it hears from the new one. The echo proves that it has. */
static bool is_about_this_node(struct comparison *cm, const struct peer_record *peer,
                               const struct wire_comparison *m)
{
	return peer->differs_at != 0 || m->echo == link_of(cm, peer)->challenge;
}

/* Detect a conflict through a third node. Suppose that node C is known to conflict with this node, and a peer reports
 * the same fingerprint `f` as C. Then that peer conflicts with this node too. Returns the index of the conflict, or 0
 * if there is no such node C.
 *
 * This is needed after restarts, when both this node and the peer may have lost the digest of the conflicting entry. */
static raft_index find_shared_difference(const struct comparison *cm,
                                         const struct wire_fingerprint *f)
{
	for (size_t i = 0; i < cm->records->n_peers; i++) {
		const struct wire_comparison *other = &cm->links[i].latest;
		const raft_index at = cm->records->peers[i].differs_at;

		if (at != 0 && other->differs_at != 0 && at <= f->pos.index &&
		    concerns_own_store(cm, at) && f->pos.index == other->state.pos.index &&
		    f->digest == other->state.digest && f->pos.term == other->state.pos.term)
			return at;
	}
	return 0;
}

/* Whether this node's log proves that the two nodes have conflicting data. This works even after a restart, when this
 * node does not know yet which of its entries are committed.
 *
 * A leader has all entries that were committed up to its term (Raft paper, 5.4). This node's log matches that of the
 * leader that wrote its last entry. So if an entry that the peer has applied up to that term is missing or different in
 * this log, the two logs have forked. */
static bool log_contradicts(const struct comparison *cm, const struct wire_comparison *m)
{
	const struct raft_pos last = core_status(cm->core).last, theirs = m->state.pos;
	const raft_term term = raft_term_at(core_raft(cm->core), theirs.index);

	if (theirs.index <= core_applied(cm->core) || last.term < m->term ||
	    core_damage(cm->core) != NULL)
		return false;
	return theirs.index > last.index ? last.term > theirs.term
	                                 : term != 0 && term != theirs.term;
}

/* Returns the index of an entry after which this node and the sender of `m` have different states, or 0 if none is
 * known. `result` is what lineage_compare() has returned for m->state. */
static raft_index find_difference(struct comparison *cm, const struct peer_record *peer,
                                  const struct wire_comparison *m, enum lineage_result result)
{
	if (result == LINEAGE_OTHER || log_contradicts(cm, m))
		return m->state.pos.index;
	if (result == LINEAGE_SAME && m->state.pos.index >= m->differs_at)
		return 0;
	/* The peer may have found a conflict itself, and reported it in m->differs_at. After a restart, this node may
	 * not have applied that entry yet. In that case, believe the peer only if a conflict with it is already
	 * known. */
	if (m->differs_at > core_applied(cm->core)
	            ? peer->differs_at != 0
	            : m->differs_at != 0 && is_about_this_node(cm, peer, m) &&
	                      concerns_own_store(cm, m->differs_at))
		return m->differs_at;
	return find_shared_difference(cm, &m->state);
}

/* Whether this node's log contains the peer's last entry, which shows that the two nodes agree. This test is used only
 * if one of the nodes has applied no entry, and so has no state to compare. After a crash, a node may apply nothing
 * until a leader contacts it. */
static bool log_confirms(const struct comparison *cm, const struct wire_comparison *m)
{
	if (m->is_damaged || core_damage(cm->core) != NULL || m->last.index == 0)
		return false;
	return (m->state.pos.index == 0 || core_applied(cm->core) == 0) &&
	       raft_term_at(core_raft(cm->core), m->last.index) == m->last.term;
}

/* Treat the latest message of each peer except `kept` as too old to rely on. This node has just learned that it was
 * rolled back. If its memory was restored too, so was its monotonic clock, and old messages would look recent. */
static void expire_other_links(struct comparison *cm, const struct link *kept)
{
	for (struct link *link = cm->links; link < cm->links + cm->records->n_peers; link++)
		if (link != kept)
			link->heard_ms = core_now_ms(cm->core) - HEARD_MS;
}

/* If the peer is a leader although this node's log does not list it as a voter, and it has applied entries that this
 * node is missing, record the last of them in peer->missed. This node then votes only for candidates that have this
 * entry. The record is cleared once this node has applied the entry, or if the peer has lost the entry too. */
static void note_unknown_leader(struct comparison *cm, struct peer_record *peer,
                                const struct wire_comparison *m)
{
	const struct raft_conf *conf = core_conf(cm->core);

	if (core_applied(cm->core) >= peer->missed.index ||
	    raft_pos_is_older(m->last, peer->missed))
		peer->missed = (struct raft_pos){0};
	if (!raft_pos_is_older(peer->missed, m->state.pos) || m->health.leader_id != peer->id ||
	    raft_conf_is_voter(conf, peer->id) || !raft_conf_is_voter(conf, core_id(cm->core)) ||
	    !raft_pos_is_older(core_status(cm->core).last, m->state.pos))
		return;
	if (peer->missed.index == 0)
		log_info("node %llu is the leader, but not a voter in this node's log. This node "
		         "will vote only for candidates that have log entry %llu",
		         ull(peer->id), ull(m->state.pos.index));
	peer->missed = m->state.pos;
	lineage_file_work(cm->file, true);
}

/* Handle a peer's recent message `m`, which shows no conflict with this node's data. That alone does not prove that the
 * two agree: one of them must also have verified that it once had the other's state. Otherwise a new member, which has
 * too little data to see a conflict, could give a diverged node a quorum. */
static void take_agreement(struct comparison *cm, struct peer_record *peer,
                           const struct wire_comparison *m)
{
	const struct node_progress ours = peer->ours;
	const raft_term led_term = peer->led_to.term;
	const bool was_in_doubt = is_in_doubt(cm);

	rfs_check(link_of(cm, peer)->has_checked);
	if (peer->differs_at != 0)
		log_info("the data of node %llu no longer differs from that of this node",
		         ull(peer->id));
	peer->differs_at = 0;
	if (m->differs_at != 0)
		return;
	peer->agrees = peer->agrees || m->confirms || link_of(cm, peer)->confirms;
	/* Save immediately that a quorum agrees with this node. After a crash, the nodes may no longer be able to prove
	 * their agreement. */
	if (was_in_doubt && !is_in_doubt(cm))
		lineage_file_work(cm->file, true);
	note_unknown_leader(cm, peer, m);
	rollback_take_message(cm->rollback, peer, m);
	if (raft_pos_is_older(ours.held, peer->ours.held))
		expire_other_links(cm, link_of(cm, peer));
	/* If the message shows that this node was rolled back, save that immediately. This node may crash, and the peer
	 * that reported the rollback may be down afterwards. */
	if (raft_pos_is_older(ours.held, peer->ours.held) ||
	    peer->ours.term > max_u64(ours.term, core_status(cm->core).term))
		lineage_file_require(cm->file);
	else if (ours.term != peer->ours.term || led_term != peer->led_to.term)
		lineage_file_work(cm->file, true);
}

/* A single voter is its own quorum, so comparisons never show that it has diverged. Instead, it detects that it was
 * rolled back when it meets a node `id` of its cluster that its log has never added. */
void comparison_note_stranger(struct comparison *cm, raft_id id)
{
	const struct raft_conf *conf = core_conf(cm->core);

	if (cm->records->forgotten != 0 || conf->n_voters != 1 || conf->n_old != 0 ||
	    conf->voters[0] != core_id(cm->core) || is_member(cm, id))
		return;
	log_error("node %llu joined this cluster, but this node has no record of that: this node "
	          "was rolled back to a time when it was the only voter",
	          ull(id));
	cm->records->forgotten = id;
	decide(cm);
}

/* Handle the case that two standbys have both taken over. Each is its own quorum, so no majority can settle the
 * conflict. Instead, this node marks itself as diverged if the peer's takeover has the higher term. */
static void yield_to_other_takeover(struct comparison *cm, raft_id id,
                                    const struct wire_comparison *m)
{
	if (cm->records->forgotten != 0 || !is_member(cm, id) ||
	    !raft_has_recovery_between(0, core_status(cm->core).last.term) ||
	    !raft_has_recovery_between(core_status(cm->core).last.term, m->state.pos.term))
		return;
	log_error("node %llu belongs to another takeover or recovery, which supersedes that of "
	          "this node",
	          ull(id));
	cm->records->forgotten = id;
}

/* Handle the first message from a new incarnation (a new data directory) of a peer. Discard what the peer has
 * acknowledged so far, because those entries may have been in its old data directory. */
static void begin_incarnation(struct comparison *cm, struct peer_record *peer, uint64_t incarnation)
{
	if (peer->incarnation != 0)
		reset_peer(cm, peer, peer->id);
	peer->incarnation = incarnation;
	peer->theirs = (struct node_progress){0};
	(void)core_step(cm->core,
	                (struct raft_event){.kind = RAFT_EV_PEER_FORGOT, .peer = peer->id});
}

void comparison_receive(struct comparison *cm, raft_id from, uint64_t incarnation,
                        const struct wire_comparison *m)
{
	struct peer_record *peer = find_or_add_peer(cm, from);
	struct link *link = link_of(cm, peer);
	const struct link before = *link;
	const enum lineage_result result = lineage_compare(cm->lineage, &m->state);
	const raft_index differs_at = find_difference(cm, peer, m, result);

	if (is_replaying(cm) || cm->is_left_out)
		return;
	if (peer->incarnation != incarnation)
		begin_incarnation(cm, peer, incarnation);
	rollback_check_log_end(cm->rollback, from, m->last);
	link->is_admitted = link->is_admitted && link->echo == m->challenge;
	link->echo = m->challenge;
	note_data(cm, peer, m->state.pos.index != 0);
	link->confirms = result == LINEAGE_COVERED || result == LINEAGE_SAME || log_confirms(cm, m);
	if (differs_at != 0 && peer->differs_at == 0)
		begin_difference(cm, peer, differs_at);
	/* A conflict with this peer is already known. Remember the earliest conflicting entry, because a node can lose
	 * the later entries in a restart. */
	else if (differs_at != 0)
		peer->differs_at = min_u64(peer->differs_at, differs_at);
	else if (raft_has_recovery_between(core_status(cm->core).last.term, m->state.pos.term))
		cm->recovered_term = max_u64(cm->recovered_term, m->state.pos.term);
	if (m->echo == link->challenge) {
		if (!link->has_checked)
			link->first_term = m->term;
		link->has_checked = true;
		link->is_admitted = link->is_admitted || (m->has_checked && m->differs_at == 0);
		link->latest = *m;
		link->heard_ms = core_now_ms(cm->core);
		if (differs_at != 0)
			yield_to_other_takeover(cm, from, m);
		if (differs_at == 0)
			take_agreement(cm, peer, m);
		else if (!peer->was_member && !m->is_answer &&
		         m->state.pos.index >= outline_epoch(core_outline(cm->core)))
			comparison_note_stranger(cm, from);
	}
	decide(cm);
	if (link->echo != before.echo || link->challenge != before.challenge ||
	    link->has_checked != before.has_checked || link->is_admitted != before.is_admitted ||
	    (!m->is_answer && (!m->has_checked || !is_member(cm, from))))
		send_comparison(cm, peer, true);
}

bool comparison_admits_snapshot(struct comparison *cm, raft_id id, const struct ancestry *ancestry)
{
	const raft_index index = lineage_find_conflict(cm->lineage, ancestry);
	struct peer_record *peer;

	if (index == 0)
		return true;
	/* The snapshot conflicts with this node's log. Make Raft apply this node's own entries instead, so that all
	 * peers see the conflict, and an administrator can save these changes. */
	(void)core_step(cm->core,
	                (struct raft_event){.kind = RAFT_EV_FORKED, .snapshot.pos.index = index});
	peer = find_or_add_peer(cm, id);
	if (peer->differs_at == 0)
		begin_difference(cm, peer, index);
	return false;
}

/* ---- startup and the event loop ---- */

void comparison_begin(struct comparison *cm)
{
	for (size_t i = 0; i < cm->records->n_peers; i++)
		renew_challenge(cm, &cm->links[i]);
	cm->replay_end = core_status(cm->core).commit;
	cm->replay_until_ms = core_now_ms(cm->core) + REPLAY_MS;
	core_set_diverged(cm->core, core_damage(cm->core) == NULL && has_diverged(cm));
	if (core_is_diverged(cm->core))
		log_error(
		        "this node has diverged, and does not serve clients. Run 'raftctl doctor'");
}

void comparison_note_repair(struct comparison *cm)
{
	rfs_check(core_damage(cm->core) == NULL);
	cm->records->repaired = core_applied(cm->core);
}

void comparison_work(struct comparison *cm, bool is_left_out, raft_term kept_by_term)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	const bool was_behind = rollback_is_behind(cm->rollback);
	size_t n;

	cm->is_left_out = is_left_out;
	cm->recovered_term = max_u64(cm->recovered_term, kept_by_term);
	/* Forget all conflicts with peers while the store is damaged. The damage may have caused them, and the repair
	 * replaces the store. */
	for (size_t i = 0; core_damage(cm->core) != NULL && i < cm->records->n_peers; i++)
		cm->records->peers[i].differs_at = 0;
	rollback_work(cm->rollback);
	if (was_behind && !rollback_is_behind(cm->rollback))
		lineage_file_work(cm->file, true);
	decide(cm);
	if (core_now_ms(cm->core) < comparison_wake_ms(cm))
		return;
	cm->due_ms = core_now_ms(cm->core) + PERIOD_MS;
	cm->replay_end = 0;
	n = raft_conf_members(core_conf(cm->core), ids);
	for (size_t i = 0; i < n; i++) {
		struct peer_record *peer;

		if (ids[i] == core_id(cm->core))
			continue;
		peer = find_or_add_peer(cm, ids[i]);
		peer->was_member = true;
		if (core_now_ms(cm->core) >= link_of(cm, peer)->due_ms)
			send_comparison(cm, peer, false);
	}
	poll_awaited_nonmembers(cm);
	lineage_file_work(cm->file, false);
}

uint64_t comparison_wake_ms(const struct comparison *cm)
{
	return is_replaying(cm) ? cm->replay_until_ms : cm->due_ms;
}

bool comparison_is_rolled_back(const struct comparison *cm)
{
	return rollback_is_behind(cm->rollback);
}

void comparison_get_status(const struct comparison *cm, struct wire_status *st)
{
	st->is_diverged = core_is_diverged(cm->core);
	st->is_rolled_back = rollback_is_behind(cm->rollback);
	st->rollbacks = rollback_count(cm->rollback);
	for (size_t i = 0; i < st->n_members; i++) {
		const struct peer_record *peer = find_peer(cm, st->members[i].id);

		st->members[i].agrees = peer != NULL && peer->agrees;
		st->members[i].differs = peer != NULL && peer->differs_at != 0;
	}
}
