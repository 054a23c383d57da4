#include "syncers_service.h"

#include "../../src/base/minmax.h"

#define CUT_SLICE_US 100000u

bool service_has_flaw(const struct sim_service *v, const struct synced_files *files,
                      enum synced_flaw flaw)
{
	if (flaw == FLAW_CHECK && v->needs_module != 0 && files->at[0].serial >= v->needs_module)
		return true;
	return (files->at[0].fails_on >> v->kind & 1) != 0 && files->at[0].flaw == flaw;
}

static bool suffers(const struct sim_service *v, enum synced_flaw flaw)
{
	return service_has_flaw(v, &v->loaded, flaw) &&
	       host_now_us(v->host) >= v->loaded_us + v->loaded.at[0].late_ms * 1000ull;
}

/* Keep the host's network cut while the loaded version has FLAW_CUTS. A frame that is sent during a cut is delayed
 * until the planned end of that cut. So the cut is extended in short steps, which lets a rollback end it soon. */
static void cut_network(void *service)
{
	struct sim_service *v = service;
	struct sim_host *h = v->host;

	if (!suffers(v, FLAW_CUTS) || h->client == NULL)
		return;
	for (unsigned d = 0; d < HOST_DIRECTIONS; d++)
		for (unsigned i = 0; i < SIM_NODES_MAX; i++)
			h->cut_until_us[d][i] =
			        max_u64(h->cut_until_us[d][i], h->sim->now_us + 2 * CUT_SLICE_US);
	host_after(h, CUT_SLICE_US, cut_network, v);
}

bool service_start(struct sim_service *v, const struct synced_files *files)
{
	v->is_stopped = v->has_crashed = false;
	v->loaded = *files;
	v->loaded_us = host_now_us(v->host);
	if (files->at[0].cures != 0) {
		v->is_wrecked = false;
		v->sick_until_us = 0;
	}
	v->is_wrecked |= suffers(v, FLAW_WRECKS);
	v->is_down = v->is_wrecked || suffers(v, FLAW_DIES) || suffers(v, FLAW_RELOAD);
	cut_network(v);
	return !v->is_down;
}

bool service_reload(struct sim_service *v, const struct synced_files *files)
{
	if (v->is_restarted)
		return service_start(v, files);
	if (v->is_down || service_has_flaw(v, files, FLAW_RELOAD))
		return false;
	(void)service_start(v, files);
	return true;
}

bool service_works(const struct sim_service *v)
{
	return !v->is_down && !suffers(v, FLAW_HEALTH) && !suffers(v, FLAW_LATE) &&
	       !suffers(v, FLAW_VERY_LATE) && v->host->sim->now_us >= v->sick_until_us;
}

bool service_is_damaged(const struct sim_service *v)
{
	if (v->is_stopped || v->has_crashed)
		return false;
	return v->is_down || suffers(v, FLAW_HEALTH) || suffers(v, FLAW_LATE) ||
	       suffers(v, FLAW_CUTS) ||
	       (suffers(v, FLAW_VERY_LATE) && !EXCUSED(CANARY_MISSES_FLAW));
}
