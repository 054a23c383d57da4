/* Simulates the raftctl commands that open and close a split: `takeover`, `rejoin`, `merge` and `split close`. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/client/health/refusals.h"
#include "../../src/client/health/splits.h"
#include "../../src/client/health/standbys.h"
#include "../../src/merge/merge.h"
#include "../../src/store/scrub.h"
#include "admin.h"
#include "host.h"
#include "rollbacks.h"
#include "splits.h"

#define POLL_US   100000u
#define FILING_US 15000000u

/* ---- takeover ---- */

bool admin_take_over(struct sim_node *on)
{
	struct sim_admin *a = on->sim->admin;
	const struct survey_node *chosen;
	struct rfs_err why = {0};
	struct wire_admin ask;
	struct sim_node *v;

	chosen = standbys_plan_takeover(admin_ask(on, ~0u), &ask, &why);
	if (chosen == NULL || refusal_of_recovery(&a->survey, chosen->at.id, &why) != 0) {
		sim_trace(on->sim, "host %u: refuses: %s", on->at + 1, why.msg);
		return false;
	}
	v = &on->sim->nodes[chosen->at.id - 1];
	return admin_request(v, &ask) == 0;
}

static void rewrite_standby(void *node)
{
	struct sim_node *v = node;
	struct sim *s = v->sim;

	if (!v->up || ((v->dying || v->full) && EXCUSED(RECOVERY_NEEDS_SOUND_DISK)))
		return;
	node_crash(v, END_KILL);
	s->totals.takeovers += recoveries_rewrite(v, &s->admin->recovered, s->admin->takeover_step);
	node_start(v);
}

void admin_begin_takeover(struct sim_node *v, const struct raft_conf *members, raft_term term_step)
{
	v->sim->admin->recovered = *members;
	v->sim->admin->takeover_step = term_step;
	sim_after(v->sim, 1, rewrite_standby, v);
}

/* ---- rejoin ---- */

static bool is_filed_at(struct sim_node *v, const struct sim_node *contact)
{
	const struct fence_facts fence = splits_read_fence(v);
	bool is_winner = fence.has_yielded || !fence.has_record;

	for (size_t i = 0; i < fence.n_winners; i++)
		is_winner |= strcmp(fence.winners[i].address, node_address(contact)) == 0;
	return fence.is_filed && is_winner;
}

/* Make `v` yield to the side of `contact`, and wait until that side has recorded the changes that only `v` has, as
 * left_changes_secure() does. A node that cannot start counts as a success, because raftctl's error message then
 * suggests --force. */
static bool secure_changes(struct sim_node *v, const struct sim_node *contact)
{
	if (!is_filed_at(v, contact)) {
		memcpy(v->yield_to, contact->address, sizeof(v->yield_to));
		admin_stop_node(v);
		admin_start_node(v);
	}
	if (v->up && raft_get_status(v->raft).last.index == 0)
		return true;
	for (uint64_t us = 0; us < FILING_US && !is_filed_at(v, contact); us += POLL_US)
		admin_wait(v->sim, POLL_US);
	return is_filed_at(v, contact) || v->broken;
}

bool admin_rejoin(struct sim_node *v)
{
	struct sim_node *contact = admin_find_leader(v->sim);

	if (contact == NULL || raft_conf_is_member(&contact->conf_now, v->id))
		return false;
	sim_trace(v->sim, "host %u: rejoins at node %u", v->at + 1, contact->at + 1);
	if (!admin_open_way(v, contact) || !secure_changes(v, contact))
		return false;
	admin_stop_node(v);
	admin_host_of(v)->state = MACHINE_BLANK;
	v->sim->totals.rejoins++;
	return admin_join_at(contact, v, true);
}

/* ---- merge ---- */

static void ask_backup(void *store, const struct fs_op *op, struct fs_result *res)
{
	const int rc = store_read(store, op, res, NULL);

	if (rc != 0)
		*res = (struct fs_result){.err = rc};
	res->index = store_applied(store).index;
}

static void ask_cluster(void *sim, const struct fs_op *op, struct fs_result *res)
{
	(void)admin_submit(sim, op, res);
}

static void decode_roster(struct roster *r, struct store *store)
{
	const struct store_roster stored = store_get_roster(store);

	(void)roster_decode(r, stored.data, stored.len, &(struct rfs_err){0});
}

static void remove_quotas(struct sim *s)
{
	for (const struct sim_load *l = s->loads; l < s->loads + SIM_LOADS; l++)
		if (l->dir != NULL)
			propose_at_leaders(
			        s, &(struct fs_op){FS_OP_QUOTA_SET, .quota = {fs_str_of(l->dir)}});
}

static int run_merge(struct sim *s, struct merge *m)
{
	int rc = merge_decide(m);

	if (rc == 0 && m->fit != MERGE_FITS)
		sim_fail(s, "merge refuses the advised backup with the reason %d", m->fit);
	if (rc == 0)
		rc = merge_apply(m);
	if (rc == 0)
		rc = merge_write_receipt(m);
	sim_trace(s, "raftctl: the merge after %llu has %zu steps and %zu conflicts: %d",
	          ull(m->common), m->trees.n_steps, m->conflicts.n, rc);
	if (rc == -EDQUOT && EXCUSED(ADMIN_REMOVES_QUOTAS))
		remove_quotas(s);
	for (size_t i = 0; rc == 0 && i < m->conflicts.n; i++)
		admin_accept_conflict(s, m->backup.cluster->answer_ctx, m->conflicts.at[i]);
	return rc;
}

bool admin_merge(struct sim_node *on, struct store *backup, raft_index common)
{
	struct sim *s = on->sim;
	struct sim_node *leader = admin_ask_for_leader(on);
	struct cluster old = cluster_of_answers(ask_backup, backup),
	               now = cluster_of_answers(ask_cluster, s);
	struct merge m = {.backup.cluster = &old,
	                  .cluster.cluster = &now,
	                  .common = common,
	                  .epoch = store_epoch(backup),
	                  .scrub_index = store_scrub_wanted(backup)};
	const struct wire_admin merged = {.kind = WIRE_ADMIN_SPLIT_MERGED,
	                                  .epoch = m.epoch,
	                                  .common = common,
	                                  .newest = store_applied(backup)};
	struct roster rosters[2];
	int rc;

	if (leader == NULL)
		return false;
	decode_roster(&rosters[0], backup);
	decode_roster(&rosters[1], leader->store);
	m.backup.roster = rosters[0];
	m.cluster.roster = rosters[1];
	host_boot_at(s->admin->raftctl, leader);
	rc = run_merge(s, &m);
	host_switch_off(s->admin->raftctl);
	merge_free(&m);
	cluster_drop_replies(&old);
	cluster_drop_replies(&now);
	roster_free(&rosters[0]);
	roster_free(&rosters[1]);
	s->totals.merges += rc == 0;
	return rc == 0 && admin_request(leader, &merged) == 0;
}

/* ---- split close ---- */

bool admin_close_split(struct sim_node *on, unsigned nodes, bool discards)
{
	struct sim_node *leader = admin_ask_for_leader(on);
	const struct wire_split_status split = *splits_of_survey(&on->sim->admin->survey);
	struct wire_admin lost = {.kind = WIRE_ADMIN_SPLIT_LOST};

	FOR_EACH_NODE (on->sim, v)
		if ((nodes >> v->at & 1) != 0)
			lost.members[lost.n_members++] = v->id;
	for (const struct wire_split_item *item = split.items; item < split.items + split.n_items;
	     item++) {
		const struct wire_admin discard = {.kind = WIRE_ADMIN_SPLIT_DISCARD,
		                                   .member = item->id,
		                                   .epoch = item->epoch,
		                                   .newest = item->newest};

		if (splits_is_changes(item) && wire_admin_names(&lost, item->id) &&
		    (!discards || admin_request(leader, &discard) != 0))
			return false;
	}
	on->sim->totals.closed++;
	return admin_request(leader, &lost) == 0;
}
