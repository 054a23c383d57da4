#include "syncers_promises.h"

#include "../../src/sync/summary.h"

/* How long a failing host may still be shown as ok. This allows for the interval between health checks, the wait for a
 * starting service, and one retry of the report's write. */
#define SHOWN_OK_US ((SYNCER_HEALTH_EVERY_MS + SYNCER_HEALTH_WAIT_MS + 500u) * 1000u)

void syncers_check_damage(const struct syncers_model *model)
{
	unsigned damaged = 0, exempt = 0;

	for (unsigned i = 0; i < model->n_hosts; i++) {
		const struct syncer *m = &model->hosts[i];

		if (m->turns > 0 &&
		    (m->is_disturbed || (m->is_in_doubt && !service_works(&m->service)) ||
		     service_is_damaged(&m->service)))
			damaged |= 1U << i;
		exempt |= (unsigned)m->is_exempt << i;
	}
	if ((unsigned)__builtin_popcount(damaged) > model->turns &&
	    EXCUSED(ROLLOUT_LIMIT_HAS_CONDITIONS))
		damaged &= ~exempt;
	if ((unsigned)__builtin_popcount(damaged) > model->turns)
		sim_fail(model->sim, "changes damage or risk the hosts %#x at once, with %u turns",
		         damaged, model->turns);
}

void syncers_check_start(const struct syncer *m, bool is_by_reload)
{
	const struct sync_report *r = &m->stored;
	const bool tries_fix = is_by_reload && r->testing.id != 0 && r->testing.id != r->good.id;

	if (m->service.is_stopped || (m->service.has_crashed && !tries_fix && r->good.id != 0))
		sim_fail(m->host->sim, "host %u starts a service that it has not ended", m->number);
}

void syncers_check_kept(const struct syncer *m, const struct synced_files *files)
{
	if (m->turns > 0 && service_has_flaw(&m->service, files, FLAW_LATE) &&
	    !(syncers_model_is_urgent(m->model, files) && EXCUSED(ROLLOUT_LIMIT_HAS_CONDITIONS)))
		sim_fail(m->host->sim,
		         "host %u keeps a version that fails within the canary's time", m->number);
}

static bool is_shown_ok(const struct syncer *m)
{
	struct sync_summary s = {.board = m->model->board, .head = m->model->head};
	const struct sync_host *h = syncers_model_find_host(m->model, m);

	sync_summary_judge(&s, 0);
	return h != NULL && sync_host_result(&s, h) == SYNC_HOST_OK;
}

void syncers_check_shown(struct syncer *m, uint64_t us)
{
	if ((service_works(&m->service) && !m->is_edited && !m->runs_edit) || !is_shown_ok(m) ||
	    (m->has_no_answer && EXCUSED(SYNCER_CANNOT_REPORT)))
		m->falsely_ok_us = 0;
	else if ((m->falsely_ok_us += us) > SHOWN_OK_US)
		sim_fail(m->host->sim,
		         "host %u fails or has a local edit, but is still shown as ok", m->number);
}
