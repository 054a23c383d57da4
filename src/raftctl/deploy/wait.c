/* `deploy --wait`: prints the rollouts that a deployment starts, and undoes the deployment if the hosts reject it. */
#include <errno.h>
#include "../core/offer.h"
#include "deploying.h"

static int check_versions(void *deploy)
{
	return deploy_check_rollouts(deploy);
}

int deploying_prepare_wait(struct deploying *g)
{
	struct ctl *ctl = g->ctl;
	struct deploy *d = &g->d;
	struct sync_summaries *all = &g->wait.all;
	int status;

	d->rollouts = (struct deploy_rollouts){all, .is_urgent = ctl_has_option(ctl, OPT_URGENT)};
	g->waits = d->rollouts.is_urgent || ctl_has_option(ctl, OPT_WAIT) ||
	           ctl_has_option(ctl, OPT_WAIT_TIMEOUT);
	if (!g->waits)
		return CTL_DONE;
	if ((status = rollout_wait_begin(&g->wait, ctl)) != CTL_DONE)
		return status;
	status = rollout_find(ctl, d->top->key, true, all);
	if (status == CTL_DONE && deploy_follow_rollouts(d) != 0)
		status = ctl_report(ctl, &d->x->failure);
	if (status == CTL_DONE && d->rollouts.n_up == 0)
		status = rollout_fail_without_hosts(ctl, all->n > 0 ? all->at[0].key : d->top->key);
	if (status != CTL_DONE)
		return ctl_error(ctl, (enum ctl_exit)status,
		                 "nothing was deployed, because --wait would not be able to follow "
		                 "the rollout on the hosts");
	if (!d->x->plan.user.is_dry && d->rollouts.obstacle == NULL)
		(void)deploy_keep_old(d);
	return deploying_report_failure(g);
}

static int offer_status(const struct deploying *g, int status, const char *what, const char *why)
{
	(void)ctl_offer(g->ctl, CTL_NO,
	                ctl_on_same_cluster(g->ctl, rollout_command("status", g->d.top->key)).text,
	                "%s%s%s. To see the status of the hosts", what,
	                why != NULL ? ", because " : "", why != NULL ? why : "");
	return status;
}

static int await_return(struct deploying *g)
{
	struct rollout_wait *r = &g->wait;
	bool had_files = false;
	int rc;

	for (size_t i = 0; i < r->all.n; i++)
		had_files |= !g->d.rollouts.dirs[i].is_first;
	r->on_version = NULL;
	r->is_after_undo = true;
	rc = had_files ? rollout_wait(r) : 0;
	if (!g->ctl->args.json)
		(void)puts("the deployment was undone");
	if (fflush(stdout) != 0)
		ctl_note_stdout_error(g->ctl);
	if (!had_files)
		return CTL_NO;
	for (size_t i = 0; i < r->all.n; i++)
		if (sync_count_hosts(&r->all.at[i], SYNC_HOST_FAILED) +
		            sync_count_hosts(&r->all.at[i], SYNC_HOST_BROKEN) >
		    0)
			return offer_status(
			        g, CTL_NO,
			        "the files that the undo restored also failed on some hosts", NULL);
	if (rc != 0 || (r->state != SYNC_STATE_DONE && r->state != SYNC_STATE_MISSING))
		return offer_status(g, CTL_NO,
		                    "some hosts have not yet confirmed that they loaded the files "
		                    "that the undo restored",
		                    NULL);
	return CTL_NO;
}

static void report_attempt(void *deploying)
{
	(void)deploying_report_failure(deploying);
}

static int undo_rejected(struct deploying *g)
{
	const char *reason = deploy_find_reason_to_stay(&g->d.rollouts);
	int rc;

	if (g->d.index == 0)
		return offer_status(
		        g, CTL_NO,
		        "nothing was deployed: the cluster already has the same files, but the "
		        "hosts rejected that version",
		        NULL);
	if (reason != NULL)
		return offer_status(g, ROLLOUT_UNFINISHED,
		                    "the deployment was rejected, but not undone", reason);
	rc = deploy_go_back(&g->d, report_attempt, g);
	if (cluster_is_unanswered(rc))
		return offer_status(
		        g, CTL_NO_ANSWER,
		        "the deployment was rejected, and may or may not have been undone", NULL);
	if (rc != 0)
		return offer_status(
		        g, ROLLOUT_UNFINISHED, "the deployment was rejected, but not undone",
		        rc == RFS_EPRECONDITION ? DEPLOY_WAS_CHANGED : "the undo failed");
	(void)json_object_set_new(g->rollout, "undone", json_true());
	return await_return(g);
}

static int follow_rollouts(struct deploying *g)
{
	struct rollout_wait *r = &g->wait;
	int rc, status;

	r->on_version = check_versions;
	r->ctx = &g->d;
	rc = rollout_wait(r);
	if (rc == 0 && deploy_has_bad_version(&r->all))
		r->state = SYNC_STATE_REJECTED;
	g->rollout = json_pack("{s:s, s:b, s:o}", "state",
	                       rc == RFS_EPRECONDITION
	                               ? "superseded"
	                               : sync_state_name(rc == 0 ? r->state : SYNC_STATE_RUNNING),
	                       "undone", false, "directories",
	                       g->ctl->args.json && rollout_complete_results(g->ctl, &r->all, rc)
	                               ? rollout_json(&r->all)
	                               : json_array());
	if (rc == RFS_EPRECONDITION)
		return offer_status(g, ROLLOUT_UNFINISHED,
		                    "the result of the deployment is unknown", DEPLOY_WAS_CHANGED);
	if (rc == 0 && r->state == SYNC_STATE_REJECTED)
		return undo_rejected(g);
	if ((status = rollout_print_end(r, rc)) == CTL_DONE)
		return status;
	return offer_status(g, status == CTL_NO_ANSWER ? status : ROLLOUT_UNFINISHED,
	                    "the deployed files remain in the cluster", NULL);
}

int deploying_wait(struct deploying *g)
{
	const bool catches = interrupts_catch();
	int status;

	rollout_catch_signals(g->ctl);
	if (!g->ctl->args.json)
		(void)deploying_report(g);
	if (fflush(stdout) != 0)
		ctl_note_stdout_error(g->ctl);
	status = follow_rollouts(g);
	rollout_point_to_log(&g->wait);
	if (g->ctl->args.json)
		(void)deploying_report(g);
	json_decref(g->rollout);
	if (catches)
		interrupts_release();
	return status;
}
