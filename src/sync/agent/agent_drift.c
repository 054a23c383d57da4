/* Watches the local directory between tests, and reverts the changes that other programs make in it. */
#include <errno.h>
#include "../../base/minmax.h"
#include "agent_priv.h"

/* A *repair* reverts edits of the local files, and reloads the service. If the service rewrites its own files after
 * each reload, repairs would loop forever. So only the first FREE_REPAIRS repairs happen immediately. Later repairs are
 * delayed, and the delay doubles each time. The count of repairs is reset after CALM_PAUSES * inspect_ms without a
 * repair. */
#define FREE_REPAIRS 3u
#define CALM_PAUSES  30u
/* Checking a large local directory for edits is slow. So the pause between two checks is IDLE_FACTOR times the duration
 * of the last check. The pause is at least sync_settings.inspect_ms, and at most PAUSES_MAX times that. */
#define IDLE_FACTOR 100u
#define PAUSES_MAX  5u

static bool is_reload_pending(const struct agent *a)
{
	return a->local.report.is_edited == SYNC_RELOAD_IS_PENDING;
}

void agent_note_new_files(struct agent *a)
{
	(void)rfs_err_set(
	        &a->drift.finding, -ESTALE,
	        "the synced files were edited locally, and the service may have loaded that edit");
	if (is_reload_pending(a))
		(void)rfs_err_set(&a->drift.finding, -ESTALE, "the last reload did not succeed");
	a->drift.has_wrong_files = false;
	a->drift.repairs = 0;
	a->drift.due_ms =
	        a->s->mode == SYNC_FOREVER ? sync_now_ms(a->s) + a->s->inspect_ms : UINT64_MAX;
}

static bool has_working_service(const struct agent *a)
{
	return a->watch.is_new ? sync_service_works(a->watch.finding.service)
	                       : a->local.report.health == SYNC_HEALTHY;
}

static bool may_repair(const struct agent *a)
{
	if (is_reload_pending(a) && !has_working_service(a))
		return false;
	return a->drift.repairs < FREE_REPAIRS ||
	       sync_now_ms(a->s) - a->drift.repaired_ms >= a->s->inspect_ms
	                                                           << min_u64(a->drift.repairs, 16);
}

static void count_repair(struct agent *a)
{
	a->drift.repairs++;
	a->drift.repaired_ms = sync_now_ms(a->s);
}

bool agent_check_dir(struct agent *a)
{
	const struct sync_settings *s = a->s;
	const uint64_t begin_ms = sync_now_ms(s);
	const bool was_known = a->local.report.is_edited != 0;
	struct rfs_err finding = {0};

	if (begin_ms < a->drift.due_ms || a->local.report.testing.id != 0)
		return false;
	if (a->local.report.good_copy != 0 && s->shell->check_dir(s->ctx, &finding) != 0) {
		a->drift.finding = finding;
		a->drift.has_wrong_files = true;
		a->local.report.is_edited = 1;
	}
	if (!was_known && begin_ms - a->drift.repaired_ms >= CALM_PAUSES * s->inspect_ms)
		a->drift.repairs = 0;
	a->drift.due_ms =
	        sync_now_ms(s) + clamp_u64(s->inspect_ms, IDLE_FACTOR * (sync_now_ms(s) - begin_ms),
	                                   PAUSES_MAX * s->inspect_ms);
	return a->local.report.is_edited != 0 && (!was_known || may_repair(a));
}

void agent_restore_dir(struct agent *a)
{
	/* Save report.is_edited on disk before restoring the files. Otherwise, if the host crashed between restoring
	 * the files and reloading the service, nothing would show that the service still needs a reload. */
	if (!a->drift.has_wrong_files || !may_repair(a) ||
	    sync_local_save(&a->local, &(struct rfs_err){0}) != 0)
		return;
	sync_log(a->s, true, "restoring the synced files on this host: %s", a->drift.finding.msg);
	if (a->s->shell->repair_dir(a->s->ctx, &a->drift.finding) != 0) {
		count_repair(a);
		return;
	}
	a->drift.has_wrong_files = false;
}

bool agent_owes_reload(const struct agent *a)
{
	return a->local.report.is_edited != 0 && !a->drift.has_wrong_files && may_repair(a);
}

void agent_reload(struct agent *a)
{
	const char *failure = "reverted a local edit, but could not reload the service";

	if (is_reload_pending(a)) {
		sync_log(a->s, true, "reloading the service: the last reload did not succeed");
		failure = "the service still has not loaded the synced files";
	}
	if (sync_trial_reload(&a->local, &a->drift.finding) != 0)
		(void)rfs_err_prefix(&a->drift.finding, "%s", failure);
	count_repair(a);
	a->watch.is_new = false;
	agent_note_reload(a);
}
