/* Collects the warnings and risks of a plan, and passes them to the user. */
#include "plan.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include "../base/check.h"
#include "../cluster/explain.h"

void plan_warn(struct plan *plan, const char *fmt, ...)
{
	char *text;
	va_list ap;

	va_start(ap, fmt);
	rfs_check(vasprintf(&text, fmt, ap) >= 0);
	va_end(ap);
	dialog_warn(plan->user.dialog, "%s", text);
	text_list_add(&plan->warnings, "%s", text);
	plan->must_ask = true;
	free(text);
}

struct plan_count plan_count_removals(const struct plan *plan)
{
	struct plan_count count;

	rfs_check(plan->n_removed > 0);
	if (plan->n_removed < plan->n_present)
		(void)snprintf(count.text, sizeof(count.text),
		               "%" PRIu64 " of the %" PRIu64 " files", plan->n_removed,
		               plan->n_present);
	else if (plan->n_removed > 1)
		(void)snprintf(count.text, sizeof(count.text), "all %" PRIu64 " files",
		               plan->n_removed);
	else
		(void)snprintf(count.text, sizeof(count.text), "the only file");
	return count;
}

void plan_warn_of_removals(struct plan *plan, const char *dir)
{
	if (plan->n_removed > plan->n_present / 2)
		plan_warn(plan, "this removes %s in %s/", plan_count_removals(plan).text, dir);
}

static void warn_of_unguarded(struct plan *plan)
{
	size_t n = 0;

	for (size_t i = 0; plan->waits_for_locks && i < plan->n; i++)
		n += plan_is_guarded(&plan->files[i]);
	if (n > PLAN_GUARDED_MAX)
		plan_warn(plan,
		          "%s can lock only %u of the %zu files that it overwrites. Stop the "
		          "programs that may lock these files meanwhile",
		          plan->user.command, PLAN_GUARDED_MAX, n);
}

int plan_review(struct plan *plan, struct failure *f)
{
	const struct plan_user *user = &plan->user;
	const bool will_wait = plan->waits_for_locks && !user->is_dry;
	int rc = 0;

	if (plan->n > 0) {
		if (!user->is_dry && !user->can_ask && plan->cluster->client != NULL)
			client_prepare_session(plan->cluster->client);
		lock_list_send_ahead(plan->cluster);
		rc = plan_find_losses(plan);
	}
	if (rc == 0)
		rc = plan_find_locks(plan);
	warn_of_unguarded(plan);
	for (struct plan_file *file = plan->files; file < plan->files + plan->n; file++) {
		if (file->is_locked || (file->is_blocked && !will_wait))
			file->hazard =
			        file->is_unmerged_log ? PLAN_HAZARD_UNMERGED_LOG : PLAN_HAZARD_LOCK;
		plan->must_ask |= file->loss != NULL || file->hazard == PLAN_HAZARD_LOCK;
	}
	if (user->show != NULL)
		user->show(user->ctx, plan);
	return rc == 0 ? 0 : cluster_explain(plan->cluster, user->command, rc, false, f);
}

int plan_confirm(const struct plan *plan, struct failure *f)
{
	return plan->user.confirm != NULL ? plan->user.confirm(plan->user.ctx, plan, f) : 0;
}

void plan_free(struct plan *plan)
{
	for (size_t i = 0; i < plan->n; i++)
		free(plan->files[i].key);
	free(plan->files);
	text_list_free(&plan->warnings);
}
