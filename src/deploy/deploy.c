/* Runs the stages of a deployment up to its plan, and finds out afterwards whether it can be undone. */
#include "deploy.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>
#include "../base/check.h"
#include "../history/history.h"
#include "../model/sync_boards.h"

int deploy_begin(struct deploy *d, struct copying *x, const char *key)
{
	*d = (struct deploy){x->cluster,
	                     x,
	                     .max_removed = UINT64_MAX,
	                     .fd = -1,
	                     .spool = &d->own_spool,
	                     .own_spool.dialog = x->plan.user.dialog,
	                     .trees.file_bytes = sizeof(struct deploy_file)};
	trees_begin(&d->trees);
	if (archive_begin(x, key, true) != 0)
		return x->failure.code;
	d->source = x->is_tar ? NULL : realpath(x->path, NULL);
	buf_put(&d->excluded, ".git", sizeof(".git"));
	if (x->root_len == 0)
		buf_put(&d->excluded, "/" SYNC_BOARDS "/", sizeof("/" SYNC_BOARDS "/"));
	d->builtin_bytes = d->excluded.len;
	return archive_open_source(x, &d->fd);
}

void deploy_end(struct deploy *d)
{
	if (d->fd >= 0)
		(void)close(d->fd);
	for (const struct tree_file *f = d->trees.files; f != NULL; f = f->next) {
		buf_free(&deploy_file(f->names)->data.rest);
		buf_free(&deploy_file(f->names)->xattrs);
	}
	spool_free(d->spool);
	buf_free(&d->piece);
	trees_free(&d->trees);
	own_rights_free(&d->rights);
	buf_free(&d->excluded);
	text_list_free(&d->unmatched);
	deploy_free_readings(d);
	free(d->source);
	free(d->changes);
	free(d->rollouts.dirs);
	(void)archive_end(d->x);
	plan_free(&d->x->plan);
	failure_free(&d->x->failure);
}

static int ask_cluster(struct deploy *d)
{
	const char *key = archive_key(d->x);
	int rc;

	cluster_send_ahead(d->cluster, &(struct fs_op){.kind = FS_OP_PAST_LIST});
	/* Prefetch each path that deploy_find_top() will look up. */
	for (size_t n = 0; n <= d->x->root_len; n++)
		if (n == 0 || key[n] == '/' || key[n] == '\0')
			cluster_resolve_ahead(d->cluster, key, n);
	rc = own_rights_get(d->cluster, &d->rights);
	if (rc == 0)
		rc = cluster_history_status(d->cluster, &d->history);
	return rc == 0 ? 0 : deploy_failed(d, d->trees.wanted.root, rc);
}

static bool has_files(const struct tree_name *dir)
{
	TREES_EACH_CHILD (child, dir)
		if (!trees_is_dir(child) || has_files(child))
			return true;
	return false;
}

static int check_removals(const struct deploy *d)
{
	struct plan *plan = &d->x->plan;
	const uint64_t most =
	        d->max_is_percent ? plan->n_present * d->max_removed / 100 : d->max_removed;
	const bool is_empty = d->n_wanted == 0 || (plan->n_removed > 0 && !has_files(d->top));

	if (is_empty && !d->allows_empty)
		return failure_set(&d->x->failure, -ENODATA,
		                   "%s has no files to deploy, so nothing was changed. To leave no "
		                   "files in %s/, add --allow-empty",
		                   d->x->path, d->top->key);
	if (plan->n_removed > most)
		return failure_set(&d->x->failure, -ERANGE,
		                   "this would remove %s in %s/, which is more than --max-remove "
		                   "allows. Nothing was changed",
		                   plan_count_removals(plan).text, d->top->key);
	/* With --max-remove or --allow-empty, the user has said how many removals are fine. */
	if (d->max_removed == UINT64_MAX && !is_empty)
		plan_warn_of_removals(plan, d->top->key);
	return 0;
}

int deploy_prepare(struct deploy *d)
{
	int rc;

	rfs_check(d->fd >= 0 && d->top == NULL);
	if ((rc = ask_cluster(d)) != 0 || (rc = deploy_find_top(d)) != 0 ||
	    (rc = deploy_choose_readings(d, d->fd)) != 0 || (rc = deploy_read_target(d)) != 0 ||
	    (rc = deploy_read_source(d, d->fd)) != 0 || (rc = deploy_plan(d)) != 0 ||
	    (rc = deploy_check_patterns(d)) != 0)
		return rc;
	if (d->x->missing > 0)
		return failure_set(&d->x->failure, -EIO, "nothing was deployed");
	if (d->n_stripped > 0)
		dialog_warn(
		        d->x->plan.user.dialog,
		        "deploy does not copy ACLs or the set-ID bits of files; affected in the "
		        "source: %" PRIu64,
		        d->n_stripped);
	return check_removals(d);
}

/* ---- undoing the deployment from the history ---- */

/* Whether the history has points directly before and directly after the deployment. That is the normal case, and
 * deploy_can_be_undone() then does not have to read thousands of changes. */
static bool lies_between_points(const struct deploy *d)
{
	struct past_point p;

	return cluster_ask_point(d->cluster, &(struct when){PAST_BY_INDEX, .value = d->index - 1},
	                         &p) == 0 &&
	       p.stamp.index < d->index && p.until_index == d->index &&
	       cluster_ask_point(d->cluster, &(struct when){PAST_BY_INDEX, .value = d->index},
	                         &p) == 0 &&
	       p.stamp.index == d->index;
}

int deploy_can_be_undone(const struct deploy *d, struct change_source own)
{
	const struct history_found command = {.span = {d->index, .last = d->index},
	                                      .choice = {own.job, &own.command, 1}};
	struct own_rights rights;
	struct history_gap gap;
	bool is_kept;
	int rc;

	cluster_ask_point_ahead(d->cluster, &(struct when){PAST_BY_INDEX, .value = d->index - 1});
	cluster_ask_point_ahead(d->cluster, &(struct when){PAST_BY_INDEX, .value = d->index});
	rc = own_rights_get(d->cluster, &rights);
	is_kept = rc == 0;
	for (size_t i = 0; is_kept && i < d->x->plan.n; i++)
		is_kept = d->x->plan.files[i].loss == NULL;
	for (size_t i = 0; is_kept && i < d->n_changes; i++)
		is_kept = history_find_off_dir(rights.table, d->changes[i].name->key) == NULL;
	own_rights_free(&rights);
	if (is_kept && lies_between_points(d))
		return 1;
	if (!is_kept || (rc = history_find_gap(d->cluster, &command, false, "", &gap)) != 0)
		return rc;
	return gap.from == 0;
}
