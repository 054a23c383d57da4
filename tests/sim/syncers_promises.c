#include "syncers_promises.h"

#include "../../src/sync/summary.h"

/* A regular check, the wait for a starting service, and one repeated write of the report. */
#define SHOWN_OK_US ((SYNCER_HEALTH_EVERY_MS + SYNCER_HEALTH_WAIT_MS + 500u) * 1000u)

void syncers_check_damage(const struct syncers_model *model)
{
	unsigned damaged = 0;

	for (unsigned i = 0; i < model->n_hosts; i++) {
		const struct syncer *m = &model->hosts[i];

		if (m->turns > 0 && !m->is_exempt && service_is_damaged(&m->service))
			damaged |= 1U << i;
	}
	if ((unsigned)__builtin_popcount(damaged) > model->turns)
		sim_fail(model->sim, "changes have damaged the hosts %#x at once, with %u turns",
		         damaged, model->turns);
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
	if (service_works(&m->service) || m->has_no_answer || !is_shown_ok(m))
		m->falsely_ok_us = 0;
	else if ((m->falsely_ok_us += us) > SHOWN_OK_US)
		sim_fail(m->host->sim, "the service of host %u fails, but is still shown as ok",
		         m->number);
}
