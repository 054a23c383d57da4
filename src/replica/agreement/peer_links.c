/* Measures the quality of the network link to each member, and reacts to degraded links. See peer_links.h. */
#include "peer_links.h"

#include <stdlib.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../raft/conf.h"
#include "../../wire/link/backlog.h"
#include "../../wire/link/quality.h"
#include "peer_health.h"

/* Each node sends every other node a full-size packet this often. Mounts send one only when they reconnect. */
#define PROBE_MS       5000u
#define SPEED_PROBE_MS 2000u
#define SPEED_WAIT_MS  6000u
/* On a high-latency link, a speed probe reports at most this rate, even if the link is faster. */
#define MEASURABLE_KBIT_S 2000u
/* If a follower receives no complete message from the leader for this long, the leader's heartbeat may be queued behind
 * bulk data. */
#define OVERDUE_MS   (QUALITY_SAMPLE_MS + BACKLOG_CONGESTED_MS)
#define LAST_WORD_MS 20000u
/* Heartbeats are further apart by this part of a link's slack, so that they leave room for other messages. */
#define HEARTBEAT_SLACK_PART 8u
/* The initial pause between two leadership transfers by this node. The pause doubles with each transfer, to keep the
 * leadership from bouncing between two nodes. For example, this node has degraded links, and transfers the leadership
 * to a node that has good links but a slow disk. That node then transfers the leadership back because of its disk. */
#define HANDOVER_PAUSE_MS  2000u
#define HANDOVER_BYTES_MAX 16384u
/* The longest time for which a leadership transfer waits for data that is still being sent to the followers. */
#define HANDOVER_WAIT_MS 60000u
/* A leader normally delays a leadership transfer while it is still sending data to followers. It does not wait if the
 * new leader's links are this many times faster than its own, although that data must then be resent. */
#define FASTER_TIMES 3u

struct peer_link {
	raft_id id; /* 0: this slot is unused */
	struct quality quality;
	uint64_t probe_ms; /* when the next probe is due */
	/* When to send the next probe that measures this link's speed; 0: the speed is not being measured. */
	uint64_t speed_probe_ms;
	enum wire_link_fault logged; /* the link's fault when log_change() last ran */
	uint64_t logged_ms;          /* when `logged` last changed */
	/* What the node at the other end (`id`) last reported about this link. */
	struct wire_link last_word;
	uint64_t last_word_ms;
};

struct peer_links {
	struct core *core;
	struct peer_health *health;
	struct peer_link links[RAFT_MEMBERS_MAX];
	uint64_t due_ms;
	/* `arrived_bytes` counts the bytes that this follower has received from the leader. While the leader's data
	 * arrives slowly, the follower extends its election timeout, until the time `trickles_until_ms`. See
	 * watch_leaders_data(). */
	uint64_t arrived_bytes, trickles_until_ms;
	/* The voter that should become the leader, because this leader's links are degraded; 0: none. */
	raft_id successor;
	uint64_t fit_ms; /* when this node last had no reason to transfer the leadership */
	uint64_t handover_ms, pause_ms;
	uint64_t wait_until_ms; /* the deadline of wait_for_followers(); 0: not waiting */
};

struct peer_links *peer_links_new(struct core *core, struct peer_health *health)
{
	struct peer_links *pl = mem_zalloc(sizeof(*pl));

	pl->core = core;
	pl->health = health;
	return pl;
}

void peer_links_free(struct peer_links *pl)
{
	free(pl);
}

/* ---- the reports of both ends of a link ---- */

/* Returns the index of node `id` in pl->links, or RAFT_MEMBERS_MAX if it is not there. */
static size_t find_slot(const struct peer_links *pl, raft_id id)
{
	size_t i = 0;

	while (i < RAFT_MEMBERS_MAX && pl->links[i].id != id)
		i++;
	return i;
}

static struct wire_link report_of(const struct peer_links *pl, raft_id from, raft_id to)
{
	const struct wire_health *theirs = peer_health_of(pl->health, from);
	const size_t slot = find_slot(pl, to);

	if (from == core_id(pl->core) && slot < RAFT_MEMBERS_MAX)
		return quality_report(&pl->links[slot].quality, to);
	return theirs != NULL ? wire_find_link(theirs, to) : (struct wire_link){0};
}

bool peer_links_is_sending(const struct peer_links *pl, raft_id id)
{
	return report_of(pl, core_id(pl->core), id).is_moving;
}

bool peer_links_is_receiving(const struct peer_links *pl, raft_id id)
{
	return report_of(pl, id, core_id(pl->core)).is_moving;
}

uint32_t peer_links_slack_ms(const struct peer_links *pl, raft_id id)
{
	const raft_id self = core_id(pl->core);

	return (uint32_t)max_u64(report_of(pl, self, id).slack_ms,
	                         min_u64(report_of(pl, id, self).slack_ms, QUALITY_SLACK_MS_MAX));
}

/* Returns the description of link `l` that this node puts into its health report. That is normally this node's own
 * measurement. But sometimes only the peer at the other end notices that the link is unreliable. If the peer then stops
 * responding, this node uses the peer's last description instead, for up to LAST_WORD_MS. */
static struct wire_link choose_report(const struct peer_links *pl, const struct peer_link *l)
{
	struct wire_link own = quality_report(&l->quality, l->id);

	own.idle_kbit_s = l->speed_probe_ms != 0 ? l->quality.facts.idle_kbit_s : 0;
	if (own.is_unreliable || !l->last_word.is_unreliable ||
	    peer_health_of(pl->health, l->id) != NULL ||
	    core_now_ms(pl->core) - l->last_word_ms > LAST_WORD_MS)
		return own;
	return l->last_word;
}

void peer_links_get_health(const struct peer_links *pl, struct wire_health *h)
{
	h->n_links = 0;
	for (const struct peer_link *l = pl->links; l < pl->links + RAFT_MEMBERS_MAX; l++) {
		const struct wire_link report =
		        l->id != 0 ? choose_report(pl, l) : (struct wire_link){0};

		if (report.fault != WIRE_LINK_GOOD || report.slack_ms != 0 || report.is_moving ||
		    report.idle_kbit_s != 0)
			h->links[h->n_links++] = report;
	}
}

/* ---- one link ---- */

/* Start each connection with a full-size packet. If the link drops large packets (an MTU black hole), that packet never
 * arrives, and TCP holds back the small heartbeats that follow it. Raft then sees the link as down, as intended.
 * Without that packet, heartbeats would get through a link that cannot carry large entries. */
void peer_links_reached(struct peer_links *pl, raft_id id)
{
	const struct replica_shell *sh = core_shell(pl->core);

	if (sh->links != NULL)
		sh->links->probe(sh->ctx, id, LINK_PROBE_ONE_WAY);
}

static void log_change(struct peer_link *l)
{
	const struct wire_link report = quality_report(&l->quality, l->id);
	const uint32_t fault = report.is_present ? report.fault : WIRE_LINK_GOOD;

	if (fault != l->logged && fault != WIRE_LINK_GOOD)
		log_warn("degraded link to node %llu: %s. Run 'raftctl doctor'", ull(l->id),
		         wire_link_fault_name(fault));
	if (fault != l->logged)
		l->logged_ms = l->quality.sampled_ms;
	l->logged = fault;
}

static void keep_last_word(const struct peer_links *pl, struct peer_link *l)
{
	if (peer_health_of(pl->health, l->id) == NULL)
		return;
	l->last_word = report_of(pl, l->id, core_id(pl->core));
	l->last_word.id = l->id;
	l->last_word.is_moving = false;
	l->last_word_ms = core_now_ms(pl->core);
}

static bool is_slow(struct wire_link l)
{
	return l.is_present && l.fault == WIRE_LINK_SLOW;
}

static bool has_poor_majority(const struct peer_links *pl, raft_id id);

/* Whether this follower must measure the speed of its link to node `id`. Followers do that while the leader's links are
 * slow. The results tell the leader whether a follower has faster links, and should become the leader instead. */
static bool needs_speed(const struct peer_links *pl, raft_id id)
{
	const raft_id leader = core_status(pl->core).leader, self = core_id(pl->core);

	return leader != 0 && leader != self && is_slow(report_of(pl, leader, self)) &&
	       id != leader && raft_conf_is_voter(core_conf(pl->core), id) &&
	       has_poor_majority(pl, leader);
}

/* The slack that both ends of the link to node `id` have measured. That node's election timeout includes it for as long
 * as this function returns it, because the node keeps this node's share until a later report arrives. */
static uint32_t shared_slack_ms(const struct peer_links *pl, raft_id id)
{
	const raft_id self = core_id(pl->core);

	return (uint32_t)min_u64(report_of(pl, self, id).slack_ms,
	                         report_of(pl, id, self).slack_ms);
}

static void watch_link(struct peer_links *pl, struct peer_link *l)
{
	const struct replica_shell *sh = core_shell(pl->core);
	const struct link_facts facts = sh->links->facts(sh->ctx, l->id);
	const uint64_t now_ms = core_now_ms(pl->core);

	quality_sample(&l->quality, &facts, now_ms);
	log_change(l);
	keep_last_word(pl, l);
	peer_health_set_slack(pl->health, l->id, peer_links_slack_ms(pl, l->id));
	raft_space_heartbeats(core_raft(pl->core), l->id,
	                      shared_slack_ms(pl, l->id) / HEARTBEAT_SLACK_PART);
	if (core_version_of(pl->core, l->id) == 0) {
		l->probe_ms = now_ms + PROBE_MS;
		if (quality_is_handshake_stuck(&l->quality))
			sh->links->reconnect(sh->ctx, l->id);
	} else if (quality_is_stuck(&l->quality)) {
		sh->links->reconnect(sh->ctx, l->id);
	} else if (now_ms >= l->probe_ms) {
		l->probe_ms = now_ms + PROBE_MS;
		sh->links->probe(sh->ctx, l->id, LINK_PROBE_ONE_WAY);
	} else if (!needs_speed(pl, l->id)) {
		l->speed_probe_ms = 0;
	} else if (now_ms >= l->speed_probe_ms) {
		l->speed_probe_ms = now_ms + SPEED_PROBE_MS;
		sh->links->probe(sh->ctx, l->id, LINK_PROBE_SPEED);
	}
}

static void follow_members(struct peer_links *pl)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	const size_t n = raft_conf_members(core_conf(pl->core), ids);

	for (struct peer_link *l = pl->links; l < pl->links + RAFT_MEMBERS_MAX; l++)
		if (!raft_conf_is_member(core_conf(pl->core), l->id))
			l->id = 0;
	for (size_t i = 0; i < n; i++)
		if (ids[i] != core_id(pl->core) && find_slot(pl, ids[i]) == RAFT_MEMBERS_MAX)
			pl->links[find_slot(pl, 0)] = (struct peer_link){.id = ids[i]};
}

/* Extend this follower's election timeout if a heartbeat is overdue, but other data keeps arriving from the leader. The
 * heartbeat is then probably queued behind that data on a slow link. The follower cannot wait for the leader to report
 * the slow link, because that report is in the same queue. */
static void watch_leaders_data(struct peer_links *pl)
{
	const struct replica_shell *sh = core_shell(pl->core);
	const raft_id leader = core_status(pl->core).leader;
	const uint64_t before = pl->arrived_bytes;

	if (leader == 0 || leader == core_id(pl->core))
		return;
	pl->arrived_bytes = sh->links->arrived_bytes(sh->ctx, leader);
	if (pl->arrived_bytes > before && peer_health_silence_ms(pl->health, leader) > OVERDUE_MS)
		pl->trickles_until_ms = core_now_ms(pl->core) + QUALITY_SLACK_POOR_MS;
}

/* Returns the time to add to Raft's timeouts because of slow or lossy links. A follower considers only its link to the
 * leader, so that a degraded link to a third node does not delay a failover. The leader, and a node that knows no
 * leader, consider their worst link to any member that is not a standby. */
static uint32_t choose_raft_slack_ms(const struct peer_links *pl)
{
	const raft_id leader = core_status(pl->core).leader;
	uint64_t most_ms = 0;

	if (leader != 0 && leader != core_id(pl->core))
		return (uint32_t)max_u64(
		        peer_links_slack_ms(pl, leader),
		        core_now_ms(pl->core) < pl->trickles_until_ms ? QUALITY_SLACK_POOR_MS : 0);
	for (const struct peer_link *l = pl->links; l < pl->links + RAFT_MEMBERS_MAX; l++)
		if (l->id != 0 && core_version_of(pl->core, l->id) != 0 &&
		    !raft_conf_is_standby(core_conf(pl->core), l->id))
			most_ms = max_u64(most_ms, peer_links_slack_ms(pl, l->id));
	return (uint32_t)most_ms;
}

/* ---- transferring the leadership to a voter with better links ---- */

enum pace { PACE_STOPPED, PACE_SLOW, PACE_FREE };

/* Returns whether this leader's log entries reach voter `id` quickly, slowly or not at all, as an enum pace. For the
 * witness, returns PACE_STOPPED unless commits currently depend on the witness. This is a callback for
 * raft_conf_quorum(). */
static uint64_t pace_to(const void *ctx, raft_id id)
{
	const struct peer_links *pl = ctx;
	struct raft_peer_status ps;

	if (id == core_id(pl->core))
		return PACE_FREE;
	if (!raft_get_peer(core_raft(pl->core), id, &ps) ||
	    !peer_health_is_recent(pl->health, id, ps.heard_ms) ||
	    (id == raft_conf_witness(core_conf(pl->core)) &&
	     !raft_needs_witness(core_raft(pl->core))))
		return PACE_STOPPED;
	return peer_links_is_sending(pl, id) ? PACE_SLOW : PACE_FREE;
}

enum grade { GRADE_POOR, GRADE_DOUBTFUL, GRADE_GOOD };

struct viewpoint {
	const struct peer_links *pl;
	raft_id id;
};

/* Whether link `l` is currently degraded. That is so if the link has a fault (`is_present`), or if its delays have
 * extended the timeouts by the maximum amount (`slack_ms`). The second condition catches a link that other programs
 * saturate while raftfs sends little on it. No fault is detected on such a link, but its round trips take seconds. */
static bool is_poor_now(struct wire_link l)
{
	return l.is_present || l.slack_ms >= QUALITY_SLACK_MS_MAX;
}

/* Returns the quality of the link between the nodes ctx->id and `id`, as an enum grade. `ctx` is a struct viewpoint.
 * This is a callback for raft_conf_quorum(). */
static uint64_t grade_link(const void *ctx, raft_id id)
{
	const struct viewpoint *from = ctx;
	const raft_id self = core_id(from->pl->core);
	const struct wire_health *h =
	        peer_health_of(from->pl->health, from->id != self ? from->id : id);
	const struct wire_contact *c =
	        h != NULL ? wire_find_contact(h, from->id != self ? id : self) : NULL;
	const struct wire_link there = report_of(from->pl, from->id, id);
	const struct wire_link back = report_of(from->pl, id, from->id);

	if (id == from->id)
		return GRADE_GOOD;
	if (c == NULL || !c->is_linked || is_poor_now(there) || is_poor_now(back))
		return GRADE_POOR;
	/* This node hears nothing from node `id`, and no link fault explains that. Node `id` may be down, even if node
	 * from->id still reports a good link to it. */
	if (id != self && !report_of(from->pl, self, id).is_present &&
	    (core_version_of(from->pl->core, id) == 0 ||
	     peer_health_of(from->pl->health, id) == NULL))
		return GRADE_DOUBTFUL;
	/* Distrust a link with high latency even if it reports no fault. Followers send each other little data, so
	 * faults between them take long to show. */
	if (there.slack_ms >= QUALITY_SLACK_POOR_MS)
		return GRADE_DOUBTFUL;
	return there.fault == WIRE_LINK_GOOD && back.fault == WIRE_LINK_GOOD ? GRADE_GOOD
	                                                                     : GRADE_DOUBTFUL;
}

static uint64_t grade_majority_of(const struct peer_links *pl, raft_id id)
{
	return raft_conf_quorum(core_conf(pl->core), grade_link, &(struct viewpoint){pl, id});
}

static bool has_poor_majority(const struct peer_links *pl, raft_id id)
{
	return grade_majority_of(pl, id) == GRADE_POOR;
}

/* Returns the measured speed in kbit/s from the follower ctx->id to node `id`, or 0 if the speed is not known. `ctx` is
 * a struct viewpoint. This is a callback for raft_conf_quorum(). */
static uint64_t speed_of_link(const void *ctx, raft_id id)
{
	const struct viewpoint *from = ctx;

	return id == from->id ? UINT64_MAX : report_of(from->pl, from->id, id).idle_kbit_s;
}

static uint64_t majority_kbit_s(const struct peer_links *pl, raft_id id)
{
	return raft_conf_quorum(core_conf(pl->core), speed_of_link, &(struct viewpoint){pl, id});
}

/* Estimate the capacity of this leader's uplink in kbit/s. The links to the other voters share that uplink, so the
 * estimate is the rate of one link times the number of other voters. The rate used is that of the fastest link among
 * those that are reported as slow. */
static uint64_t own_kbit_s(const struct peer_links *pl)
{
	const struct raft_conf *conf = core_conf(pl->core);
	uint64_t most = 0;

	for (unsigned i = 0; i < conf->n_voters; i++) {
		const struct wire_link l = report_of(pl, core_id(pl->core), conf->voters[i]);

		most = max_u64(most, is_slow(l) ? l.amount : 0);
	}
	return most * (conf->n_voters - 1);
}

static bool is_much_faster(const struct peer_links *pl, raft_id id)
{
	return is_slow(report_of(pl, core_id(pl->core), id)) &&
	       majority_kbit_s(pl, id) > FASTER_TIMES * own_kbit_s(pl);
}

/* Whether the links of follower `id` may be about as slow as this leader's, so that a leadership transfer would not
 * help. If the follower has not reported its speed yet, assume that its links are as slow, but only for SPEED_WAIT_MS.
 * The leader cannot wait forever, because the report may never come. */
static bool may_be_as_slow(const struct peer_links *pl, raft_id id)
{
	const uint64_t kbit_s = majority_kbit_s(pl, id);

	if (!is_slow(report_of(pl, core_id(pl->core), id)))
		return false;
	if (kbit_s == 0)
		return core_now_ms(pl->core) -
		               max_u64(pl->links[find_slot(pl, id)].logged_ms, pl->fit_ms) <
		       SPEED_WAIT_MS;
	return kbit_s < min_u64(2 * own_kbit_s(pl), MEASURABLE_KBIT_S);
}

static bool can_lead(const struct peer_links *pl, raft_id id)
{
	return peer_health_is_sound(pl->health, id) && id != raft_conf_witness(core_conf(pl->core));
}

bool peer_links_would_keep_lead(const struct peer_links *pl, raft_id id)
{
	return can_lead(pl, id) && !has_poor_majority(pl, id);
}

static bool is_better_leader(const struct peer_links *pl, raft_id id)
{
	const raft_id self = core_id(pl->core);

	return can_lead(pl, id) && !may_be_as_slow(pl, id) &&
	       (is_poor_now(report_of(pl, self, id)) || is_poor_now(report_of(pl, id, self))) &&
	       grade_majority_of(pl, id) == GRADE_GOOD;
}

static struct backlog *backlog_to(const struct peer_links *pl, raft_id id)
{
	const struct replica_shell *sh = core_shell(pl->core);

	return sh->links->backlog(sh->ctx, id);
}

static bool is_unreliable(const struct peer_links *pl, raft_id id)
{
	const raft_id self = core_id(pl->core);

	return report_of(pl, self, id).is_unreliable || report_of(pl, id, self).is_unreliable;
}

/* Returns the index at which the log of voter `id` will end if this leader sends it no more entries. */
static raft_index final_index(const struct peer_links *pl, raft_id id)
{
	struct raft_peer_status ps;

	if (id == core_id(pl->core))
		return core_status(pl->core).last.index;
	if (!raft_get_peer(core_raft(pl->core), id, &ps))
		return 0;
	if (!ps.replicating || backlog_to(pl, id) == NULL || is_unreliable(pl, id))
		return ps.match;
	return backlog_sent_index(backlog_to(pl, id), ps.next - 1);
}

/* Whether voter `id` would vote for pl->successor, the intended new leader, if this leader stopped sending entries now.
 * This is a callback for raft_conf_quorum(). */
static uint64_t would_vote(const void *ctx, raft_id id)
{
	const struct peer_links *pl = ctx;

	return (id == core_id(pl->core) || peer_health_of(pl->health, id) != NULL) &&
	       final_index(pl, id) <= final_index(pl, pl->successor);
}

static raft_id choose_successor(const struct peer_links *pl)
{
	const struct raft_conf *conf = core_conf(pl->core);
	raft_id best = 0;

	if (!core_leads(pl->core) || !has_poor_majority(pl, core_id(pl->core)))
		return 0;
	for (unsigned i = 0; i < conf->n_voters; i++)
		if (is_better_leader(pl, conf->voters[i]) &&
		    final_index(pl, conf->voters[i]) > final_index(pl, best))
			best = conf->voters[i];
	return best;
}

static bool is_urgent(const struct peer_links *pl)
{
	return is_unreliable(pl, pl->successor) || is_much_faster(pl, pl->successor);
}

static bool must_hurry(const struct peer_links *pl)
{
	return core_status(pl->core).uncommitted_bytes > HANDOVER_BYTES_MAX && is_urgent(pl);
}

/* Whether to start the leadership transfer now. Normally the leader waits until little data is uncommitted or in
 * transit, because a transfer blocks all writes until the new leader has the whole log.
 *
 * Under constant load, that moment may never come. So an urgent transfer (is_urgent()) starts anyway. It abandons the
 * uncommitted changes, and clients must resend them. */
static bool is_good_moment(const struct peer_links *pl)
{
	struct raft_peer_status ps;

	if (!raft_get_peer(core_raft(pl->core), pl->successor, &ps) || core_is_mid_entry(pl->core))
		return false;
	if (must_hurry(pl) && ps.match >= core_status(pl->core).commit)
		return is_unreliable(pl, pl->successor) ||
		       raft_conf_quorum(core_conf(pl->core), would_vote, pl) != 0;
	return ps.replicating && ps.inflight_bytes <= HANDOVER_BYTES_MAX &&
	       core_status(pl->core).uncommitted_bytes <= HANDOVER_BYTES_MAX;
}

static bool is_sending_reliably(const struct peer_links *pl)
{
	for (const struct peer_link *l = pl->links; l < pl->links + RAFT_MEMBERS_MAX; l++)
		if (l->id != 0 && !raft_conf_is_standby(core_conf(pl->core), l->id) &&
		    peer_links_is_sending(pl, l->id) && !is_unreliable(pl, l->id))
			return true;
	return false;
}

/* Whether the leadership transfer must wait because data is still being sent to followers. If a follower has received
 * only part of an entry or Raft snapshot, the new leader would have to resend it from the beginning. */
static bool wait_for_followers(struct peer_links *pl)
{
	if (is_urgent(pl) || !is_sending_reliably(pl))
		return false;
	if (pl->wait_until_ms == 0)
		pl->wait_until_ms = core_now_ms(pl->core) + HANDOVER_WAIT_MS;
	return core_now_ms(pl->core) < pl->wait_until_ms;
}

/* Transfer the leadership without waiting for uncommitted entries. Also discard the entries that are queued for
 * sending. A voter that received them could end up with a longer log than the transfer's target, and would then refuse
 * to vote for the target. */
static void hurry_transfer(struct peer_links *pl)
{
	raft_hurry_transfer(core_raft(pl->core));
	for (const struct peer_link *l = pl->links; l < pl->links + RAFT_MEMBERS_MAX; l++)
		if (l->id != 0 && backlog_to(pl, l->id) != NULL)
			backlog_drop_appends(backlog_to(pl, l->id));
}

static void hand_over(struct peer_links *pl)
{
	const uint64_t since_ms = core_now_ms(pl->core) - pl->handover_ms;
	const raft_id to = pl->successor;

	if (since_ms < pl->pause_ms || !is_good_moment(pl) || wait_for_followers(pl) ||
	    core_step(pl->core, (struct raft_event){.kind = RAFT_EV_TRANSFER, .peer = to}) != 0)
		return;
	if (must_hurry(pl))
		hurry_transfer(pl);
	log_warn("this node's network links are degraded: transferring the leadership to node %llu",
	         ull(to));
	pl->handover_ms += since_ms;
	pl->pause_ms = pl->pause_ms == 0 || since_ms > QUALITY_MEMORY_MS ? HANDOVER_PAUSE_MS
	                                                                 : 2 * pl->pause_ms;
}

/* ---- the event loop ---- */

bool peer_links_work(struct peer_links *pl)
{
	if (pl->successor != 0)
		hand_over(pl);
	if (core_now_ms(pl->core) < peer_links_wake_ms(pl))
		return false;
	pl->due_ms = core_now_ms(pl->core) + QUALITY_SAMPLE_MS;
	follow_members(pl);
	for (struct peer_link *l = pl->links; l < pl->links + RAFT_MEMBERS_MAX; l++)
		if (l->id != 0)
			watch_link(pl, l);
	watch_leaders_data(pl);
	raft_set_slack(core_raft(pl->core), choose_raft_slack_ms(pl));
	if (!is_sending_reliably(pl))
		pl->wait_until_ms = 0;
	if (!core_leads(pl->core) || !has_poor_majority(pl, core_id(pl->core)))
		pl->fit_ms = core_now_ms(pl->core);
	pl->successor = choose_successor(pl);
	return core_leads(pl->core) &&
	       raft_conf_quorum(core_conf(pl->core), pace_to, pl) == PACE_SLOW;
}

uint64_t peer_links_wake_ms(const struct peer_links *pl)
{
	return core_shell(pl->core)->links != NULL ? pl->due_ms : UINT64_MAX;
}
