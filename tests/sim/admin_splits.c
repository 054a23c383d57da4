/* Runs the real procedures that open and close a split: `takeover`, `rejoin`, `merge` and `split close`. */
#include <stdlib.h>
#include "../../src/cluster/admin.h"
#include "../../src/merge/merge.h"
#include "../../src/raft/conf.h"
#include "../../src/sites/sites.h"
#include "../../src/store/scrub.h"
#include "machines.h"
#include "rollbacks.h"
#include "splits.h"

/* ---- takeover ---- */

bool admin_take_over(struct sim_node *on)
{
	struct raftctl_run run;
	struct cluster *c = machines_begin_connected(&run, on);
	struct sim_admin *a = on->sim->admin;
	struct takeover t = {0};

	a->has_begun_takeover = false;
	if (a->is_impatient)
		run.blocking.interruption = &a->has_begun_takeover;
	if (takeover_plan(c, &t, &run.failure) == 0 &&
	    (t.has_begun || takeover_start(c, &t, &run.failure) == 0))
		(void)takeover_finish(c, &t, &run.failure);
	return machines_end(&run, cluster_is_interrupted(c) ? 0 : run.failure.code);
}

static void rewrite_standby(void *node)
{
	struct sim_node *v = node;
	struct sim *s = v->sim;

	if (!v->up || ((v->dying || v->full) && EXCUSED(RECOVERY_NEEDS_SOUND_DISK)))
		return;
	node_crash(v, END_KILL);
	s->totals.takeovers +=
	        recoveries_take_over(v, &s->admin->recovered, s->admin->takeover_step);
	s->admin->has_begun_takeover = true;
	node_start(v);
}

void admin_begin_takeover(struct sim_node *v, const struct raft_conf *members, raft_term term_step)
{
	sim_trace(v->sim, "node %u is taking over", v->at + 1);
	v->sim->admin->recovered = *members;
	v->sim->admin->takeover_step = term_step;
	sim_after(v->sim, 1, rewrite_standby, v);
}

/* ---- rejoin ---- */

static int run_rejoin(struct raftctl_run *run)
{
	/* If the node cannot start, the command's error advises --force. */
	const struct rejoin r = {
	        .contact = node_address(run->contact), .token = "", .is_forced = run->on->broken};

	return rejoin_site(&run->host, &r, &run->err);
}

bool admin_rejoin(struct sim_node *v)
{
	struct sim_node *contact = admin_find_leader(v->sim);
	struct raftctl_run run;
	int rc;

	if (contact == NULL)
		return false;
	/* If several sides lead, the advice means the one that has left this node out. */
	FOR_EACH_NODE (v->sim, other)
		if (raft_conf_is_member(&contact->conf_now, v->id) && node_leads(other) &&
		    !raft_conf_is_member(&other->conf_now, v->id))
			contact = other;
	sim_trace(v->sim, "host %u: rejoins at node %u", v->at + 1, contact->at + 1);
	if (!admin_open_way(v, contact))
		return false;
	machines_begin(&run, v);
	run.contact = contact;
	rc = machines_run_with_kills(&run, run_rejoin);
	v->sim->totals.rejoins += run.has_wiped;
	if (machines_end(&run, rc))
		return true;
	if (!run.has_wiped && v->sim->n_splits > 2 && node_leads(contact) &&
	    raft_conf_is_member(&contact->conf_now, v->id) && splits_read_fence(v).has_stopped &&
	    EXCUSED(THIRD_SIDE_BLOCKS_REJOIN))
		(void)admin_remove(contact, v);
	return false;
}

/* ---- merge ---- */

static void ask_backup(void *store, const struct fs_op *op, struct fs_result *res)
{
	const int rc = store_read(store, op, res, NULL);

	if (rc != 0)
		*res = (struct fs_result){.err = rc};
	res->index = store_applied(store).index;
}

static void remove_quotas(struct sim *s)
{
	for (const struct sim_load *l = s->loads; l < s->loads + SIM_LOADS; l++)
		if (l->dir != NULL)
			propose_at_leaders(
			        s, &(struct fs_op){FS_OP_QUOTA_SET, .quota = {fs_str_of(l->dir)}});
}

static int run_merge(struct sim *s, struct merge_run *r, struct store *backup)
{
	const struct merge *m = &r->merge;
	int rc = merge_plan(r);

	if (m->fit != MERGE_FITS)
		sim_fail(s, "merge refuses the advised backup with the reason %d", m->fit);
	if (rc == 0)
		rc = merge_execute(r);
	sim_trace(s, "raftctl: the merge after %llu has %zu steps and %zu conflicts: %d",
	          ull(m->common), m->trees.n_steps, m->conflicts.n, rc);
	if (rc == -EDQUOT && EXCUSED(ADMIN_REMOVES_QUOTAS))
		remove_quotas(s);
	if (rc != 0)
		return rc;
	for (size_t i = 0; i < m->conflicts.n; i++)
		admin_accept_conflict(s, backup, m->conflicts.at[i]);
	merge_finish(r, store_applied(backup));
	s->totals.merges++;
	return 0;
}

bool admin_merge(struct sim_node *on, struct store *backup, raft_index common)
{
	const struct store_roster roster = store_get_roster(backup);
	struct cluster old = cluster_of_answers(ask_backup, backup);
	struct raftctl_run run;
	struct cluster *c = machines_begin_connected(&run, on);
	struct merge_run r = {.input = {.backup.cluster = &old,
	                                .cluster.cluster = c,
	                                .common = common,
	                                .epoch = store_epoch(backup),
	                                .scrub_index = store_scrub_wanted(backup)},
	                      .plan = {c, .user = {"merge", run.host.dialog}}};
	int rc;

	(void)roster_decode(&r.input.backup.roster, roster.data, roster.len, &run.err);
	if (on->sim->certs != NULL)
		cluster_try_roster(c, c->timeout_ms, &r.input.cluster.roster);
	rc = run_merge(on->sim, &r, backup);
	run.failure = r.failure.code != 0 ? r.failure : r.obstacle;
	if (r.failure.code != 0)
		failure_free(&r.obstacle);
	plan_free(&r.plan);
	merge_free(&r.merge);
	roster_free(&r.input.backup.roster);
	roster_free(&r.input.cluster.roster);
	cluster_drop_replies(&old);
	return machines_end(&run, rc);
}

/* ---- split close ---- */

bool admin_close_split(struct sim_node *on, unsigned nodes, bool discards)
{
	struct wire_admin lost = {.kind = WIRE_ADMIN_SPLIT_LOST};
	struct raftctl_run run;
	struct cluster *c = machines_begin_connected(&run, on);
	struct wire_split_status split;

	FOR_EACH_NODE (on->sim, v)
		if ((nodes >> v->at & 1) != 0)
			lost.members[lost.n_members++] = v->id;
	if (split_fetch(c, &split, &run.failure) == 0 &&
	    split_close(c, run.host.dialog, &lost, discards, &split, &run.failure) == 0) {
		on->sim->totals.closed++;
		(void)split_check_closed(&split, &lost, &run.failure);
	}
	return machines_end(&run, run.failure.code);
}
