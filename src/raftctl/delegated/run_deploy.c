/* Runs 'raftctl deploy': takes its options, and calls the stages of deploy/deploy.h. */
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../deploy/deploying.h"
#include "../history/review.h"
#include "../keys/calls/modes.h"
#include "../keys/calls/take_key.h"
#include "copy_files.h"
#include "run.h"

/* Parse the value of --max-remove, which may be NULL. Returns false if it is invalid. */
static bool take_max_remove(struct deploy *d, const char *given)
{
	const size_t len = given != NULL ? strlen(given) : 0;
	char *number;
	bool is_valid;

	d->max_is_percent = len > 0 && given[len - 1] == '%';
	if (!d->max_is_percent)
		return given == NULL || text_to_number(given, &d->max_removed);
	number = mem_strndup(given, len - 1);
	is_valid = text_to_number(number, &d->max_removed) && d->max_removed <= 100;
	free(number);
	return is_valid;
}

static int take_options(struct ctl *ctl, struct deploy *d)
{
	const char *max_remove = ctl_args_option(&ctl->args, OPT_MAX_REMOVE);
	struct cluster_modes modes;
	const int status = ctl_modes_take(ctl, &modes);

	if (!ctl_has_option(ctl, OPT_DRY_RUN) && ctl_has_option(ctl, OPT_NAMES_ONLY))
		return ctl_usage_error(ctl, "--names-only needs --dry-run", NULL);
	if (status != CTL_DONE)
		return status;
	if (!take_max_remove(d, max_remove))
		return ctl_usage_error(
		        ctl, "--max-remove must be a number of files, or a percentage such as 20%",
		        max_remove);
	d->owner = modes.more;
	d->allows_empty = ctl_has_option(ctl, OPT_ALLOW_EMPTY);
	(void)deploying_take_patterns(ctl, d);
	return ctl_report(ctl, &d->x->failure);
}

static int send_changes(struct deploying *g)
{
	const bool catches = interrupts_catch();

	if (g->waits)
		rollout_catch_signals(g->ctl);
	(void)deploy_send(&g->d);
	if (catches)
		interrupts_release();
	return deploying_report_failure(g);
}

static int run_stages(struct deploying *g)
{
	struct copying *x = g->d.x;
	const bool is_dry = x->plan.user.is_dry;
	int status = take_options(g->ctl, &g->d);

	if (status != CTL_DONE)
		return status;
	if (deploy_prepare(&g->d) != 0)
		return deploying_report_failure(g);
	if ((status = deploying_prepare_wait(g)) != CTL_DONE)
		return status;
	if (plan_review(&x->plan, &x->failure) != 0)
		return deploying_report_failure(g);
	if (!is_dry && g->d.n_changes > 0)
		status = plan_confirm(&x->plan, &x->failure) == 0 ? send_changes(g)
		                                                  : deploying_report_failure(g);
	if (status != CTL_DONE)
		return status;
	return g->waits && !is_dry ? deploying_wait(g) : deploying_report(g);
}

int run_deploy(struct ctl *ctl)
{
	struct deploying g = {.ctl = ctl};
	struct copying x = copy_of_command(ctl, ctl->args.operands[0], &g.progress);
	char key[FS_PATH_BYTES_MAX + 1];
	int status;

	status = ctl_take_folder(ctl, 1, key);
	if (status == CTL_DONE)
		status =
		        key[0] != '\0' ? ctl_check_new_key(ctl, key) : ctl_check_replacing_top(ctl);
	if (status != CTL_DONE)
		return status;
	status = deploy_begin(&g.d, &x, key) == 0 ? run_stages(&g) : deploying_report_failure(&g);
	sync_summaries_free(&g.wait.all);
	deploy_end(&g.d);
	return status;
}
