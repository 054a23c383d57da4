/* The steps that wait for the node or the mount of this host. */
#include "wait.h"

#include "../../base/log.h"
#include "../state/host_cluster.h"

#define POLL_MS           50u
#define SLOW_POLL_MS      1000u /* each poll takes bandwidth from a slow link */
#define TIMEOUTS_PER_STEP 3u /* a step may take this many times --timeout */

static uint64_t step_deadline_ms(const struct host *h)
{
	return machine_now_ms(h) + TIMEOUTS_PER_STEP * h->timeout_ms;
}

/* Wait before the next attempt. Returns an error if there must be no next attempt. */
static int pause_step(const struct host *h, enum host_program program, uint64_t deadline_ms,
                      struct rfs_err *err)
{
	(void)machine_pause(h, POLL_MS, CLUSTER_NO_DEADLINE);
	if (machine_check_interrupt(h, err) != 0 ||
	    host_control(h, RUNNER_CHECK, program, err) != 0)
		return err->code;
	if (machine_now_ms(h) >= deadline_ms)
		return rfs_err_set(err, RFS_ENOQUORUM, "the %s at %s did not get ready in time",
		                   program == HOST_NODE ? "node" : "mount",
		                   program == HOST_NODE ? h->address : h->mount);
	return 0;
}

/* Asks only this host's node, so that a dead member does not delay the answer. */
static bool node_answers(const struct host *h)
{
	struct cluster *c = host_connect(h, NULL);
	bool answers;

	if (c == NULL)
		return false;
	c->n_nodes = 1;
	c->nodes[0].id = h->id;
	(void)config_parse_endpoint(h->address, c->nodes[0].host, &c->nodes[0].port);
	answers = survey_answer_of(cluster_survey(c, c->timeout_ms, 0), h->id) != NULL;
	host_disconnect(h, c);
	return answers;
}

int host_start(const struct host *h, enum host_program program, struct rfs_err *err)
{
	uint64_t deadline_ms = step_deadline_ms(h);

	if (program == HOST_MOUNT && h->is_witness)
		return 0;
	if (host_control(h, RUNNER_START, program, err) != 0)
		return err->code;
	do {
		if (pause_step(h, program, deadline_ms, err) != 0)
			return err->code;
	} while (program == HOST_NODE ? !node_answers(h) : !h->machine->has_mount(h->mount, false));
	if (program == HOST_NODE)
		dialog_report(h->dialog, "started node %llu at %s", ull(h->id), h->address);
	else
		dialog_report(h->dialog, "mounted %s", h->mount);
	return 0;
}

static void show_progress(const struct host *h, const struct catch_up *progress)
{
	if (h->caller->on_catch_up != NULL)
		h->caller->on_catch_up(h->caller->ctx, h->id, progress);
}

/* Returns 0 when the node has applied what was committed when it got its final role. */
static int follow_catching_up(const struct host *h, struct host_view *view, struct rfs_err *err)
{
	uint64_t deadline_ms = step_deadline_ms(h), applied = 0, goal = 0;

	do {
		if (host_view_node(h, h->id, view, err) != 0)
			return err->code;
		if (goal == 0 && view->has_leader && (view->is_voter || view->stays_learner) &&
		    view->is_settled)
			goal = view->leader_commit;
		if (goal != 0 && view->applied >= goal)
			return 0;
		if (view->progress.is_snapshot || view->progress.is_moving || view->applied > applied) {
			applied = view->applied;
			deadline_ms = step_deadline_ms(h);
		}
		show_progress(h, &view->progress);
		if (view->progress.is_moving)
			(void)machine_pause(h, SLOW_POLL_MS, CLUSTER_NO_DEADLINE);
	} while (pause_step(h, HOST_NODE, deadline_ms, err) == 0);
	return err->code;
}

int host_wait_for_vote(const struct host *h, struct rfs_err *err)
{
	struct host_view view;
	int rc = follow_catching_up(h, &view, err);

	show_progress(h, NULL);
	if (rc == 0)
		dialog_report(h->dialog, "node %llu %s; voters in the cluster: %u", ull(h->id),
		              view.stays_learner ? "has caught up as a standby, and does not vote"
		                                 : "votes",
		              view.other_voters + !view.stays_learner);
	if (rc != RFS_ENOQUORUM)
		return rc;
	if (view.node_version_max != 0 && view.node_version_max < view.cluster_version)
		return rfs_err_set(err, RFS_ENOQUORUM,
		                   "the cluster uses protocol version %u, but the running node %llu "
		                   "supports only %u. Upgrade this host, remove protocol_version_max "
		                   "from its cluster file, and restart raftfs on it",
		                   view.cluster_version, ull(h->id), view.node_version_max);
	return rfs_err_set(err, RFS_ENOQUORUM,
	                   "node %llu receives no data from a leader. Check that the other "
	                   "nodes run, and that no firewall blocks their connections to %s",
	                   ull(h->id), h->address);
}

int host_wait_for_fresh_mount(const struct host *h, struct rfs_err *err)
{
	uint64_t deadline_ms = step_deadline_ms(h);

	while (!h->is_witness && !h->machine->has_mount(h->mount, true))
		if (pause_step(h, HOST_MOUNT, deadline_ms, err) != 0)
			return err->code;
	return 0;
}

void host_wait_for_further_mounts(const struct host *h)
{
	const uint64_t deadline_ms = machine_now_ms(h) + h->timeout_ms;

	for (const struct further_mount *m = h->further; m < h->further + h->n_further; m++) {
		bool is_mounted;

		while (!(is_mounted = h->machine->has_mount(m->path, false)) &&
		       machine_pause(h, POLL_MS, deadline_ms))
			continue;
		if (is_mounted)
			dialog_report(h->dialog, "mounted %s", m->path);
		else
			dialog_report(h->dialog,
			              "warning: %s is not mounted. Run 'raftctl doctor'", m->path);
	}
}
