/* Runs the real `raftctl merge` on a backup that a node of a losing side has saved. */
#include "../../src/cluster/admin.h"
#include "../../src/merge/merge.h"
#include "../../src/store/scrub.h"
#include "machines.h"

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
	                                .store = backup,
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
