/* A node with a damaged store asks for a copy of the leader's store. This file has both sides of that exchange. */
#include "repair.h"

#include <stdio.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../model/repair_failure.h"
#include "../../raft/conf.h"

#define REPORT_MS  100u
#define REPORTS_MS 1000u  /* a node counts as damaged for this time after its last report */
#define GIVE_UP_MS 30000u /* stop after this time without a healthy leader */
/* Warn at most once in this time that the leader sends no Raft snapshot. */
#define REMIND_MS 30000u

struct repair {
	struct core *core;
	struct changes *changes;
	struct snapshots *snapshots;
	const struct receiver *receiver;
	const struct incarnations *incarnations;

	bool is_running;
	uint64_t reported_ms;
	uint64_t led_ms;      /* when a leader with an intact store was last seen */
	uint64_t received_ms; /* when this node was last receiving a Raft snapshot */
	uint64_t repairs;
	char damage[WIRE_TEXT_MAX];
	/* The other nodes that have reported damage. */
	struct node_report damaged[RAFT_MEMBERS_MAX];
};

struct repair *repair_new(struct core *core, struct changes *changes, struct snapshots *snapshots,
                          const struct receiver *receiver, const struct incarnations *incarnations)
{
	struct repair *rp = mem_zalloc(sizeof(*rp));

	rp->core = core;
	rp->changes = changes;
	rp->snapshots = snapshots;
	rp->receiver = receiver;
	rp->incarnations = incarnations;
	return rp;
}

void repair_free(struct repair *rp)
{
	free(rp);
}

/* ---- other nodes ---- */

bool repair_is_needed_by(struct repair *rp, raft_id id)
{
	const struct node_report *last = core_find_report(rp->damaged, id);

	return id != 0 && last->id == id && core_now_ms(rp->core) - last->heard_ms < REPORTS_MS;
}

static bool is_healthy_peer(struct repair *rp, raft_id id)
{
	return id != 0 && id != core_id(rp->core) && id != raft_conf_witness(core_conf(rp->core)) &&
	       !repair_is_needed_by(rp, id);
}

/* The leader answers the report with a Raft snapshot, which must be newer than the damaged store. If the leader has no
 * newer entry, it first proposes one that changes nothing. */
void repair_take_report(struct repair *rp, const struct wire_snapshot_ack *report)
{
	const struct fs_op harmless = {.kind = FS_OP_TRIM, .age_ms = UINT64_MAX};
	struct core *core = rp->core;

	rfs_check(report->is_damaged);
	*core_find_report(rp->damaged, report->from) =
	        (struct node_report){report->from, report->next, core_now_ms(core)};
	if (!core_leads(core) || !raft_conf_is_member(core_conf(core), report->from))
		return;
	if (core_applied(core) > report->next)
		snapshots_start(rp->snapshots, report->from);
	else if (core_status(core).last.index == report->next && !core_has_old_protocol(core))
		changes_add_own(rp->changes, &harmless);
}

/* ---- giving up ---- */

static int name_way_out(const struct repair *rp, const char *why, struct rfs_err *err)
{
	const bool has_whole_log = wal_base(core_wal(rp->core)).index == 0;

	(void)rfs_err_set(
	        err, RFS_ECORRUPT, "node %llu " REPAIR_FAILED "%s. %s", ull(core_id(rp->core)), why,
	        has_whole_log ? REPAIR_WHOLE_LOG ": rename the directory \"store\" in its "
	                                         "data directory, and start the node again"
	                      : "If no intact store is left, restore a backup, or copy the "
	                        "remaining files: see 'raftctl doctor' and guide/disks.md");
	if (err != NULL)
		err->repair_failure = has_whole_log ? REPAIR_HAS_WHOLE_LOG : REPAIR_NEEDS_COPY;
	return RFS_ECORRUPT;
}

/* Whether another voter with data exists, which could become the leader. A node that has lost its configuration assumes
 * so if it is aware of any other node. */
static bool has_other_voter(const struct repair *rp)
{
	const struct raft_conf *conf = core_conf(rp->core);

	if (conf->n_voters == 0)
		return core_opts(rp->core)->knows_peers || incarnations_count(rp->incarnations) > 0;
	for (unsigned i = 0; i < conf->n_voters; i++)
		if (conf->voters[i] != core_id(rp->core) &&
		    conf->voters[i] != raft_conf_witness(conf))
			return true;
	return conf->n_old > 0;
}

int repair_check_possible(const struct repair *rp, struct rfs_err *err)
{
	return core_damage(rp->core) == NULL || has_other_voter(rp)
	               ? 0
	               : name_way_out(rp, "is the only voter", err);
}

/* ---- this node ---- */

bool repair_begin(struct repair *rp)
{
	if (rp->is_running || core_damage(rp->core) == NULL)
		return false;
	rp->is_running = true;
	rp->led_ms = rp->received_ms = core_now_ms(rp->core);
	(void)snprintf(rp->damage, sizeof(rp->damage), "%.255s", core_damage(rp->core));
	(void)core_step(rp->core, (struct raft_event){.kind = RAFT_EV_STATE_LOST});
	return true;
}

static void send_report(const struct repair *rp, raft_id to)
{
	const raft_index applied = core_applied(rp->core), base = core_status(rp->core).base.index;
	const struct wire_snapshot_ack report = {.from = core_id(rp->core),
	                                         .to = to,
	                                         .next = applied > base ? applied : base,
	                                         .state = WIRE_SNAPSHOT_USELESS,
	                                         .is_damaged = true};

	core_send(rp->core, to,
	          &(struct wire_message){.type = FRAME_SNAPSHOT_ACK, .snapshot_ack = &report});
}

static void report_damage(const struct repair *rp)
{
	const struct raft_conf *conf = core_conf(rp->core);
	const raft_id leader = core_status(rp->core).leader;
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	const size_t n = raft_conf_members(conf, ids);

	for (size_t i = 0; i < n; i++)
		if (ids[i] != core_id(rp->core))
			send_report(rp, ids[i]);
	if (leader != 0 && !raft_conf_is_member(conf, leader) && leader != core_id(rp->core))
		send_report(rp, leader);
}

/* Hand the leadership to the healthy voter that has the most entries and has answered lately. */
static void hand_over(struct repair *rp)
{
	const struct raft_conf *conf = core_conf(rp->core);
	struct raft_peer_status peer, best = {0};

	for (unsigned i = 0; i < conf->n_voters; i++)
		if (is_healthy_peer(rp, conf->voters[i]) &&
		    raft_get_peer(core_raft(rp->core), conf->voters[i], &peer) &&
		    core_raft_ms(rp->core) < peer.heard_ms + REPORTS_MS && peer.match > best.match)
			best = peer;
	if (best.id != 0)
		(void)core_step(rp->core,
		                (struct raft_event){.kind = RAFT_EV_TRANSFER, .peer = best.id});
}

static void watch_progress(struct repair *rp)
{
	const uint64_t now = core_now_ms(rp->core);
	const raft_id leader = core_status(rp->core).leader;
	struct rfs_err err = {0};

	if (receiver_is_busy(rp->receiver))
		rp->received_ms = now;
	if (is_healthy_peer(rp, leader))
		rp->led_ms = now;
	if (now - rp->led_ms >= GIVE_UP_MS)
		(void)name_way_out(rp,
		                   "no healthy node leads the cluster. Start any nodes that are "
		                   "down, and then restart this node",
		                   &err);
	if (err.code != 0 || repair_check_possible(rp, &err) != 0) {
		core_fail(rp->core, &err);
	} else if (rp->led_ms == now && now - rp->received_ms >= REMIND_MS) {
		rp->received_ms = now;
		log_warn("the leader, node %llu, is not sending a copy to replace the damaged "
		         "store. If its release is older than 0.3, upgrade it; otherwise see its "
		         "log",
		         ull(leader));
	}
}

void repair_work(struct repair *rp)
{
	if (core_now_ms(rp->core) < repair_wake_ms(rp))
		return;
	rfs_check(rp->is_running && core_damage(rp->core) != NULL);
	rp->reported_ms = core_now_ms(rp->core);
	report_damage(rp);
	hand_over(rp);
	watch_progress(rp);
}

uint64_t repair_wake_ms(const struct repair *rp)
{
	return rp->is_running ? rp->reported_ms + REPORT_MS : UINT64_MAX;
}

bool repair_end(struct repair *rp)
{
	rfs_check(core_damage(rp->core) == NULL);
	if (!rp->is_running)
		return false;
	rp->is_running = false;
	rp->repairs++;
	log_warn("replaced the damaged store by a copy from the leader. The old one is "
	         "store.damaged-TIME in the data directory; check the disk, and then delete it");
	return true;
}

void repair_get_status(const struct repair *rp, struct wire_status *st)
{
	st->is_damaged = core_damage(rp->core) != NULL;
	st->repairs = rp->repairs;
	(void)snprintf(st->damage, sizeof(st->damage), "%s", rp->damage);
}
