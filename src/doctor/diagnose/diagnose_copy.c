/* Reports a second cluster that was recovered from a copy of a node that still runs
 * (src/replica/splits/cloned_sides.h). Both clusters serve, and only the user knows which one is wanted. */
#include "../../client/health/splits.h"
#include "advice.h"

static void advise_on_original(struct diagnosis *d, const char *host)
{
	report_task(d->report, STEP_FIX,
	            "stop raftfs on the copy at %s, or block its connections to this cluster",
	            host);
	ADVISE(d, STEP_DOCTOR_THERE, .on.name = host);
	report_remark(d->report, "shows what else you can do with the copy");
}

static void advise_on_copy(struct diagnosis *d)
{
	report_task(d->report, STEP_FIX,
	            "stop raftfs on this copy, or block its connections to the original cluster");
	ONLY_IF(d->report, IF_TEST_COPY_IS_WANTED);
	report_task(d->report, STEP_FIX,
	            "restore a backup of the original cluster on a new host, with 'raftctl init "
	            "--restore'. That makes a separate cluster");
	if (!facts_is_managed(d->facts))
		return;
	ONLY_IF(d->report, IF_COPY_REPLACES_CLUSTER);
	ADVISE(d, STEP_GET_TOKEN, .on.name = "a host of this copy", .role = AS_SERVER);
	ADVISE(d, STEP_REJOIN, .on.name = "each host of the original cluster");
}

bool diagnose_copy(struct diagnosis *d)
{
	const struct wire_copy *copy = splits_find_copy(d->survey);
	char host[CONFIG_HOST_MAX + 1];
	SCOPED(buf_free) struct buf text = {0};
	uint16_t port;

	if (copy == NULL)
		return false;
	splits_put_copy(copy, &text);
	report_add(d->report, copy->is_own_side ? FINDING_PROBLEM : FINDING_WARNING, "%s",
	           (const char *)text.data);
	if (copy->is_own_side)
		advise_on_copy(d);
	else if (config_parse_endpoint(copy->address, host, &port) == 0)
		advise_on_original(d, host);
	else
		advise_on_original(d, "its host");
	return copy->is_own_side;
}
