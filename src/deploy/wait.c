/* `deploy --wait`: follows the rollouts that a deployment starts, and undoes the deployment if the hosts reject it. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../base/mem.h"
#include "../model/key_table.h"
#include "../sync/removed.h"
#include "../raftctl/core/failed.h"
#include "../raftctl/core/offer.h"
#include "../raftctl/sync/rollout.h"
#include "deploy.h"

#define UNDO_TIMEOUT_MS 60000u
#define WAS_REJECTED                                                                               \
	"the previous version was rejected too, and an undo would make the hosts test it again"
#define WAS_UNTESTED                                                                               \
	"the previous version never passed on any host. The hosts keep their last good version"
#define WAS_CHANGED "another client changed the directory in the meantime"

struct deploy_wait {
	struct rollout_wait rollout;
	/* One entry for each synced directory in rollout.all. */
	struct followed {
		uint64_t old_id, new_id;
		struct sync_order old_order;
		bool old_has_passed;
		/* This deployment creates the first version of the directory. Before the deployment, the directory
		 * either did not exist, or was empty and had not been loaded by any host. */
		bool is_first;
		bool has_begun;
	} * dirs;
	const char *obstacle; /* why the deployment must not be undone, or NULL */
};

/* Whether the current version of the synced directory `s` is rejected, or failed on at least half of the hosts that
 * tried it. The second test is needed because s->state never becomes SYNC_STATE_REJECTED for a version that was marked
 * as urgent, or if the hosts do not use a rolling update. */
static bool is_bad(const struct sync_summary *s)
{
	return s->state == SYNC_STATE_REJECTED ||
	       sync_count_hosts(s, SYNC_HOST_FAILED) >= MAX(sync_count_hosts(s, SYNC_HOST_OK), 1);
}

static bool has_bad_version(const struct sync_summaries *all)
{
	for (size_t i = 0; i < all->n; i++)
		if (is_bad(&all->at[i]))
			return true;
	return false;
}

/* Whether version `id` passed its test on some host, according to the hosts' reports in `b`. Unlike sync_has_passed(),
 * this also counts hosts that do not use rolling updates. */
static bool is_on_a_host(const struct sync_board *b, uint64_t id)
{
	for (size_t i = 0; i < b->n; i++)
		if (b->hosts[i]->report.good.id == id || b->hosts[i]->report.settled.id == id)
			return true;
	return false;
}

static bool has_other_version(const struct sync_board *b, uint64_t id)
{
	for (size_t i = 0; i < b->n; i++)
		if (b->hosts[i]->report.good.id != 0 && b->hosts[i]->report.good.id != id)
			return true;
	return false;
}

/* ---- before the deployment ---- */

static bool is_changed_by(const struct deploy *d, const char *key)
{
	for (size_t i = 0; i < d->n_changes; i++)
		if (key_path_is_within(fs_str_of(d->changes[i].name->key), fs_str_of(key)))
			return true;
	return false;
}

/* Choose the synced directories whose rollouts --wait follows: those that the deployment changes. If the deployment
 * changes none, follow every synced directory at, above or below the deployment's target, so that repeating `raftctl
 * deploy --wait` still waits for the hosts. */
static void choose_dirs(struct deploy *d)
{
	struct sync_summaries *all = &d->wait->rollout.all;
	size_t n = 0;

	for (size_t i = 0; i < all->n; i++) {
		const struct sync_summary s = all->at[i];

		if (is_changed_by(d, s.key)) {
			all->at[i] = all->at[n];
			all->at[n++] = s;
		}
	}
	while (n > 0 && all->n > n) {
		sync_summary_clear(&all->at[--all->n]);
		free(all->at[all->n].key);
	}
}

static int check_dirs(struct deploy *d)
{
	struct deploy_wait *w = d->wait;
	const struct sync_summaries *all = &w->rollout.all;
	size_t n_up = 0;

	choose_dirs(d);
	w->dirs = mem_calloc(all->n + 1, sizeof(*w->dirs));
	w->obstacle = deploy_find_obstacle(d);
	if (w->obstacle != NULL)
		plan_warn(&d->x->plan, "--wait cannot undo this deployment, because %s",
		          w->obstacle);
	for (size_t i = 0; i < all->n; i++) {
		const struct sync_summary *s = &all->at[i];
		const struct sync_board board = sync_whole_board(s);

		if (ctl_has_option(d->ctl, OPT_URGENT) &&
		    access_level_of_path(d->rights.view, fs_str_of(s->key)) < ACCESS_WRITE)
			return ctl_refuse_right(d->ctl, "--urgent", ACCESS_WRITE, s->key);
		w->dirs[i] = (struct followed){s->head.version.id, .old_order = s->head.order};
		w->dirs[i].old_has_passed = is_on_a_host(&board, s->head.version.id);
		w->dirs[i].is_first = s->head.version.id == 0 ||
		                      (s->head.n == 1 && !has_other_version(&board, 0));
		if (!w->dirs[i].is_first && is_bad(s))
			w->obstacle = WAS_REJECTED;
		n_up += s->n_up;
	}
	return n_up > 0 ? CTL_DONE
	                : rollout_fail_without_hosts(d->ctl,
	                                             all->n > 0 ? all->at[0].key : d->top->key);
}

int deploy_wait_prepare(struct deploy *d, bool is_dry)
{
	int status;

	if (!ctl_has_option(d->ctl, OPT_WAIT) && !ctl_has_option(d->ctl, OPT_URGENT) &&
	    !ctl_has_option(d->ctl, OPT_WAIT_TIMEOUT))
		return CTL_DONE;
	d->wait = mem_zalloc(sizeof(*d->wait));
	if ((status = rollout_wait_begin(&d->wait->rollout, d->ctl)) != CTL_DONE)
		return status;
	if ((status = rollout_find(d->ctl, d->top->key, true, &d->wait->rollout.all)) != CTL_DONE ||
	    (status = check_dirs(d)) != CTL_DONE)
		return ctl_error(d->ctl, (enum ctl_exit)status,
		                 "nothing was deployed, because --wait would not be able to follow "
		                 "the rollout on the hosts");
	return is_dry || d->wait->obstacle != NULL ? CTL_DONE : deploy_keep_old(d);
}

void deploy_wait_free(struct deploy *d)
{
	if (d->wait == NULL)
		return;
	sync_summaries_free(&d->wait->rollout.all);
	free(d->wait->dirs);
	free(d->wait);
}

/* ---- after the deployment ---- */

/* Whether the new version of the synced directory `s` failed on some host before this deployment, and on no host since.
 * A "new" version can have failed before, because a deployment that only removes files can recreate an earlier
 * version. */
static bool has_failed_earlier(const struct deploy *d, const struct sync_summary *s)
{
	const struct sync_order since = {SYNC_RETRY, s->head.version.id, d->index};
	bool has_failed = false;

	for (size_t i = 0; i < s->board.n; i++) {
		if (sync_host_failure(s->board.hosts[i], &since, since.id) != NULL)
			return false;
		has_failed |= sync_host_result(s, s->board.hosts[i]) == SYNC_HOST_FAILED;
	}
	return has_failed;
}

/* Record in `dir` the version that the synced directory `s` has after the deployment. With --urgent, mark that version
 * as urgent. Otherwise, if the version has failed before, ask the hosts to retry it. Returns -EAGAIN after either
 * request, because `s` is then outdated. */
static int begin_rollout(struct deploy *d, const struct sync_summary *s, struct followed *dir)
{
	const bool is_urgent = ctl_has_option(d->ctl, OPT_URGENT);
	int rc;

	dir->new_id = s->head.version.id;
	dir->has_begun = true;
	if (dir->new_id == 0 ||
	    (!is_urgent && (dir->new_id == dir->old_id || !has_failed_earlier(d, s))))
		return 0;
	rc = sync_tree_give_order(d->ctl->cluster, &s->head, is_urgent ? SYNC_URGENT : SYNC_RETRY);
	dir->has_begun = !cluster_is_unanswered(rc);
	if (rc == -EACCES && !is_urgent)
		return 0; /* this client may not request a retry, so the version still counts as failed */
	return rc == 0 ? -EAGAIN : rc;
}

/* Called when `deploy --wait` begins to wait, and whenever a synced directory gets a new version. Fails if another
 * client has changed the deployed files. A change to other files is no failure, because the resulting version still
 * contains the deployed files. */
static int check_versions(void *deploy)
{
	struct deploy *d = deploy;
	struct deploy_wait *w = d->wait;
	int rc = deploy_check_unchanged(d);

	for (size_t i = 0; rc == 0 && i < w->rollout.all.n; i++)
		if (!w->dirs[i].has_begun)
			rc = begin_rollout(d, &w->rollout.all.at[i], &w->dirs[i]);
	return rc;
}

static const char *find_reason_to_stay(const struct deploy_wait *w)
{
	for (size_t i = 0; w->obstacle == NULL && i < w->rollout.all.n; i++) {
		const struct sync_summary *s = &w->rollout.all.at[i];
		const struct followed *dir = &w->dirs[i];
		const struct sync_board board = sync_whole_board(s);

		if (s->head.version.id != dir->new_id)
			return WAS_CHANGED;
		if (dir->is_first)
			continue;
		if (sync_is_rejected(&board, &dir->old_order, dir->old_id))
			return WAS_REJECTED;
		if (!dir->old_has_passed && !is_on_a_host(&board, dir->old_id) &&
		    has_other_version(&board, dir->new_id))
			return WAS_UNTESTED;
	}
	return w->obstacle;
}

static int offer_status(const struct deploy *d, int status, const char *what, const char *why)
{
	(void)ctl_offer(d->ctl, CTL_NO,
	                ctl_on_same_cluster(d->ctl, rollout_command("status", d->top->key)).text,
	                "%s%s%s. To see the status of the hosts", what,
	                why != NULL ? ", because " : "", why != NULL ? why : "");
	return status;
}

static int await_return(struct deploy *d)
{
	struct rollout_wait *r = &d->wait->rollout;
	bool had_files = false;
	int rc;

	for (size_t i = 0; i < r->all.n; i++)
		had_files |= !d->wait->dirs[i].is_first;
	r->on_version = NULL;
	r->is_after_undo = true;
	rc = had_files ? rollout_wait(r) : 0;
	if (!d->ctl->args.json)
		(void)puts("the deployment was undone");
	if (fflush(stdout) != 0)
		ctl_note_stdout_error(d->ctl);
	if (!had_files)
		return CTL_NO;
	for (size_t i = 0; i < r->all.n; i++)
		if (sync_count_hosts(&r->all.at[i], SYNC_HOST_FAILED) +
		            sync_count_hosts(&r->all.at[i], SYNC_HOST_BROKEN) >
		    0)
			return offer_status(
			        d, CTL_NO,
			        "the files that the undo restored also failed on some hosts", NULL);
	if (rc != 0 || (r->state != SYNC_STATE_DONE && r->state != SYNC_STATE_MISSING))
		return offer_status(d, CTL_NO,
		                    "some hosts have not yet confirmed that they loaded the files "
		                    "that the undo restored",
		                    NULL);
	return CTL_NO;
}

static int undo_rejected(struct deploy *d)
{
	const char *reason = find_reason_to_stay(d->wait);
	const uint64_t timeout_ms = d->ctl->cluster->timeout_ms;
	int rc;

	if (d->index == 0)
		return offer_status(
		        d, CTL_NO,
		        "nothing was deployed: the cluster already has the same files, but the "
		        "hosts rejected that version",
		        NULL);
	if (reason != NULL)
		return offer_status(d, ROLLOUT_UNFINISHED,
		                    "the deployment was rejected, but not undone", reason);
	d->ctl->cluster->timeout_ms = MAX(timeout_ms, UNDO_TIMEOUT_MS);
	rc = deploy_go_back(d);
	/* The rollback may have failed only because an outage ended this client's session. So if the cluster did not
	 * respond, try once more. The rollback cannot be applied twice: the nodes refuse it if the directory has
	 * changed since the deployment. */
	if (cluster_is_unanswered(rc) && !interrupts_pending() && deploy_go_back(d) == 0)
		rc = 0;
	d->ctl->cluster->timeout_ms = timeout_ms;
	if (cluster_is_unanswered(rc))
		return offer_status(
		        d, CTL_NO_ANSWER,
		        "the deployment was rejected, and may or may not have been undone", NULL);
	if (rc != 0)
		return offer_status(d, ROLLOUT_UNFINISHED,
		                    "the deployment was rejected, but not undone",
		                    rc == RFS_EPRECONDITION ? WAS_CHANGED : "the undo failed");
	(void)json_object_set_new(d->rollout, "undone", json_true());
	return await_return(d);
}

static int follow_rollouts(struct deploy *d)
{
	struct rollout_wait *r = &d->wait->rollout;
	int rc, status;

	r->on_version = check_versions;
	r->ctx = d;
	rc = rollout_wait(r);
	if (rc == 0 && has_bad_version(&r->all))
		r->state = SYNC_STATE_REJECTED;
	d->rollout = json_pack("{s:s, s:b, s:o}", "state",
	                       rc == RFS_EPRECONDITION
	                               ? "superseded"
	                               : sync_state_name(rc == 0 ? r->state : SYNC_STATE_RUNNING),
	                       "undone", false, "directories",
	                       d->ctl->args.json && rollout_complete_results(d->ctl, &r->all, rc)
	                               ? rollout_json(&r->all)
	                               : json_array());
	if (rc == RFS_EPRECONDITION)
		return offer_status(d, ROLLOUT_UNFINISHED,
		                    "the result of the deployment is unknown", WAS_CHANGED);
	if (rc == 0 && r->state == SYNC_STATE_REJECTED)
		return undo_rejected(d);
	if ((status = rollout_print_end(r, rc)) == CTL_DONE)
		return status;
	return offer_status(d, status == CTL_NO_ANSWER ? status : ROLLOUT_UNFINISHED,
	                    "the deployed files remain in the cluster", NULL);
}

int deploy_wait(struct deploy *d)
{
	const bool catches = interrupts_catch();
	int status;

	rollout_catch_signals(d->ctl);
	if (!d->ctl->args.json)
		(void)deploy_report(d, false);
	if (fflush(stdout) != 0)
		ctl_note_stdout_error(d->ctl);
	status = follow_rollouts(d);
	rollout_point_to_log(&d->wait->rollout);
	if (d->ctl->args.json)
		(void)deploy_report(d, false);
	json_decref(d->rollout);
	if (catches)
		interrupts_release();
	return status;
}
