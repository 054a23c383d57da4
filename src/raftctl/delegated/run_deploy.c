/* Runs 'raftctl deploy': checks its options, asks for confirmation, and calls the stages in ../deploy/. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../model/features.h"
#include "../core/failed.h"
#include "../../deploy/deploy.h"
#include "../../cluster/dirs.h"
#include "../keys/calls/modes.h"
#include "../keys/calls/point.h"
#include "../keys/calls/take_key.h"
#include "copy_files.h"
#include "run.h"

static int ask_cluster(struct deploy *d)
{
	const char *key = archive_key(d->x);
	int rc;

	cluster_send_ahead(d->ctl->cluster, &(struct fs_op){.kind = FS_OP_PAST_LIST});
	/* Prefetch each path that deploy_find_top() will look up. */
	for (size_t n = 0; n <= d->x->root_len; n++)
		if (n == 0 || key[n] == '/' || key[n] == '\0')
			cluster_resolve_ahead(d->ctl->cluster, key, n);
	rc = own_rights_get(d->ctl->cluster, &d->rights);
	if (rc == 0 && client_protocol_version(d->ctl->cluster->client) < FEATURE_DEPLOY)
		return ctl_old_protocol(
		        d->ctl,
		        "deploy needs protocol version %u, but the cluster uses an older one. "
		        "Until it is upgraded, use 'raftctl import'",
		        FEATURE_DEPLOY);
	if (rc == 0)
		rc = cluster_history_status(d->ctl->cluster, &d->history);
	return rc == 0 ? CTL_DONE : deploy_failed(d, d->trees.wanted.root, rc);
}

/* Set *most to the number of files that --max-remove allows to be removed. The option may give a percentage of `all`
 * files. Returns false if its value is invalid. */
static bool find_max_remove(const struct deploy *d, uint64_t all, uint64_t *most)
{
	const char *given = ctl_args_option(&d->ctl->args, OPT_MAX_REMOVE);
	const size_t len = given != NULL ? strlen(given) : 0;
	char *number;
	bool is_valid;

	*most = UINT64_MAX;
	if (len == 0 || given[len - 1] != '%')
		return given == NULL || text_to_number(given, most);
	number = mem_strndup(given, len - 1);
	is_valid = text_to_number(number, most) && *most <= 100;
	*most = all * *most / 100;
	free(number);
	return is_valid;
}

static int check_removals(const struct deploy *d, bool is_dry)
{
	const uint64_t all = d->x->plan.n_present, removed = d->x->plan.n_removed;
	uint64_t most;

	if (find_max_remove(d, all, &most) && removed > most)
		return ctl_error(d->ctl, CTL_NO,
		                 "this would remove %s in %s/, which is more than --max-remove "
		                 "allows. Nothing was changed",
		                 plan_count_removals(&d->x->plan).text, d->top->key);
	if (removed <= all / 2)
		return CTL_DONE;
	if (!is_dry && d->x->is_tar && d->x->directories + d->n_wanted == 0 &&
	    !ctl_has_option(d->ctl, OPT_YES) && !ctl_has_option(d->ctl, OPT_FORCE))
		return ctl_error(d->ctl, CTL_NO,
		                 "the tar file is empty, possibly because tar failed. To remove "
		                 "all files in %s/, add --yes",
		                 d->top->key);
	d->x->plan.asks_scripts = true;
	plan_warn_of_removals(&d->x->plan, d->top->key);
	return CTL_DONE;
}

static int deploy_stages(struct deploy *d, int fd)
{
	const bool is_dry = ctl_has_option(d->ctl, OPT_DRY_RUN);
	struct cluster_modes modes;
	int status = ctl_modes_take(d->ctl, &modes);

	d->owner = modes.more;
	if (!is_dry && ctl_has_option(d->ctl, OPT_NAMES_ONLY))
		return ctl_usage_error(d->ctl, "--names-only needs --dry-run", NULL);
	if (status == CTL_DONE && !find_max_remove(d, 0, &(uint64_t){0}))
		return ctl_usage_error(
		        d->ctl,
		        "--max-remove must be a number of files, or a percentage such as 20%",
		        ctl_args_option(&d->ctl->args, OPT_MAX_REMOVE));
	if (status != CTL_DONE || (status = deploy_take_patterns(d)) != CTL_DONE ||
	    (status = ask_cluster(d)) != CTL_DONE || (status = deploy_find_top(d)) != CTL_DONE ||
	    (status = deploy_choose_readings(d, fd)) != CTL_DONE ||
	    (status = deploy_read_target(d)) != CTL_DONE ||
	    (status = deploy_read_source(d, fd)) != CTL_DONE ||
	    (status = deploy_plan(d)) != CTL_DONE ||
	    (status = deploy_check_patterns(d)) != CTL_DONE)
		return status;
	if (d->x->missing > 0)
		return ctl_error(d->ctl, CTL_NO, "nothing was deployed");
	if (d->n_stripped > 0)
		ctl_warn(d->ctl,
		         "deploy does not copy ACLs or the set-ID bits of files; affected in the "
		         "source: %" PRIu64,
		         d->n_stripped);
	if ((status = check_removals(d, is_dry)) != CTL_DONE ||
	    (status = deploy_wait_prepare(d, is_dry)) != CTL_DONE ||
	    (status = plan_show(&d->x->plan)) != CTL_DONE)
		return status;
	if (!is_dry && d->n_changes > 0 && (status = plan_confirm(&d->x->plan, false)) == CTL_DONE)
		status = deploy_send(d);
	if (status != CTL_DONE)
		return status;
	return d->wait != NULL && !is_dry ? deploy_wait(d) : deploy_report(d, is_dry);
}

static int deploy_files(struct copying *x)
{
	struct spool spool = {.ctl = x->ctl};
	struct deploy d = {x->ctl, x, .spool = &spool,
	                   .source = x->is_tar ? NULL : realpath(x->path, NULL),
	                   .trees.file_bytes = sizeof(struct deploy_file)};
	int fd, status = archive_open_source(x, &fd);

	trees_begin(&d.trees);
	if (status == CTL_DONE) {
		status = deploy_stages(&d, fd);
		(void)close(fd);
	}
	for (const struct tree_file *f = d.trees.files; f != NULL; f = f->next) {
		buf_free(&deploy_file(f->names)->data.rest);
		buf_free(&deploy_file(f->names)->xattrs);
	}
	spool_free(&spool);
	buf_free(&d.piece);
	deploy_wait_free(&d);
	trees_free(&d.trees);
	own_rights_free(&d.rights);
	buf_free(&d.excluded);
	json_decref(d.unmatched);
	deploy_free_readings(&d);
	free(d.source);
	free(d.changes);
	plan_free(&x->plan);
	return status;
}

int run_deploy(struct ctl *ctl)
{
	struct copying x = {.ctl = ctl, .path = ctl->args.operands[0]};
	char key[FS_PATH_BYTES_MAX + 1];
	int status;

	if (ctl->args.operands[1][0] == '\0')
		return ctl_usage_error(ctl, "KEY is empty. For the top directory, use /", NULL);
	status = ctl_take_folder(ctl, 1, key);
	if (status == CTL_DONE && key[0] != '\0')
		status = ctl_check_new_key(ctl, key);
	return status == CTL_DONE ? copy_files(&x, key, deploy_files) : status;
}
