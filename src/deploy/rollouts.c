/* Judges the rollouts that a deployment starts on the hosts that sync its directory (sync/summary.h). */
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include "../base/mem.h"
#include "../model/key_table.h"
#include "../sync/removed.h"
#include "deploy.h"

#define WAS_REJECTED                                                                               \
	"the previous version was rejected too, and an undo would make the hosts test it again"
#define WAS_UNTESTED                                                                               \
	"the previous version never passed on any host. The hosts keep their last good version"

/* Whether the current version of the synced directory `s` is rejected, or failed on at least half of the hosts that
 * tried it. The second test is needed because s->state never becomes SYNC_STATE_REJECTED for a version that was marked
 * as urgent, or if the hosts do not use a rolling update. */
static bool is_bad(const struct sync_summary *s)
{
	return s->state == SYNC_STATE_REJECTED ||
	       sync_count_hosts(s, SYNC_HOST_FAILED) >= MAX(sync_count_hosts(s, SYNC_HOST_OK), 1);
}

bool deploy_has_bad_version(const struct sync_summaries *all)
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
	struct sync_summaries *all = d->rollouts.all;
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

int deploy_follow_rollouts(struct deploy *d)
{
	struct deploy_rollouts *w = &d->rollouts;
	const struct sync_summaries *all = w->all;

	choose_dirs(d);
	w->dirs = mem_calloc(all->n + 1, sizeof(*w->dirs));
	w->obstacle = deploy_find_obstacle(d);
	if (w->obstacle != NULL)
		plan_warn(&d->x->plan, "--wait cannot undo this deployment, because %s",
		          w->obstacle);
	for (size_t i = 0; i < all->n; i++) {
		const struct sync_summary *s = &all->at[i];
		const struct sync_board board = sync_whole_board(s);

		if (d->rollouts.is_urgent &&
		    access_level_of_path(d->rights.view, fs_str_of(s->key)) < ACCESS_WRITE)
			return cluster_refuse_right(d->cluster, "--urgent", ACCESS_WRITE, s->key,
			                            &d->x->failure);
		w->dirs[i] =
		        (struct deploy_rollout){s->head.version.id, .old_order = s->head.order};
		w->dirs[i].old_has_passed = is_on_a_host(&board, s->head.version.id);
		w->dirs[i].is_first = s->head.version.id == 0 ||
		                      (s->head.n == 1 && !has_other_version(&board, 0));
		if (!w->dirs[i].is_first && is_bad(s))
			w->obstacle = WAS_REJECTED;
		w->n_up += s->n_up;
	}
	return 0;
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
static int begin_rollout(struct deploy *d, const struct sync_summary *s, struct deploy_rollout *dir)
{
	const bool is_urgent = d->rollouts.is_urgent;
	int rc;

	dir->new_id = s->head.version.id;
	dir->has_begun = true;
	if (dir->new_id == 0 ||
	    (!is_urgent && (dir->new_id == dir->old_id || !has_failed_earlier(d, s))))
		return 0;
	rc = sync_tree_give_order(d->cluster, &s->head, is_urgent ? SYNC_URGENT : SYNC_RETRY);
	dir->has_begun = !cluster_is_unanswered(rc);
	if (rc == -EACCES && !is_urgent)
		return 0; /* this client may not request a retry, so the version still counts as failed */
	return rc == 0 ? -EAGAIN : rc;
}

int deploy_check_rollouts(struct deploy *d)
{
	struct deploy_rollouts *w = &d->rollouts;
	int rc = deploy_check_unchanged(d);

	for (size_t i = 0; rc == 0 && i < w->all->n; i++)
		if (!w->dirs[i].has_begun)
			rc = begin_rollout(d, &w->all->at[i], &w->dirs[i]);
	return rc;
}

const char *deploy_find_reason_to_stay(const struct deploy_rollouts *w)
{
	for (size_t i = 0; w->obstacle == NULL && i < w->all->n; i++) {
		const struct sync_summary *s = &w->all->at[i];
		const struct deploy_rollout *dir = &w->dirs[i];
		const struct sync_board board = sync_whole_board(s);

		if (s->head.version.id != dir->new_id)
			return DEPLOY_WAS_CHANGED;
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
