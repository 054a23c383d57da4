/* Reports a node whose address is wrong: another member of the cluster responds at that address. */
#include "../../base/log.h"
#include "../../client/health/view.h"
#include "advice.h"

static void advise_move(struct diagnosis *d, const struct survey_node *n)
{
	struct report *r = d->report;

	report_elsewhere(r, STEP_FIX, SHELL_LITERAL("ip -brief address"),
	                 "on the host of node %llu", ull(n->at.id));
	if (!facts_is_managed(d->facts)) {
		report_task(
		        r, STEP_FIX,
		        "correct the address of node %llu in the cluster file on each host, and "
		        "restart that node",
		        ull(n->at.id));
	} else if (facts_own_node(d->facts, n->at.id) != NULL) {
		ONLY_IF(r, IF_HOST_HAS_NO_NAT);
		advise_host_command(d, SHELL_LITERAL("raftctl move --advertise off"), NULL);
		ONLY_IF(r, IF_HOST_HAS_NAT);
		advise_host_command(d, SHELL_LITERAL("raftctl move --advertise ADDRESS"),
		                    "ADDRESS is the public address of this host");
	} else {
		ONLY_IF(r, IF_OTHER_HAS_NO_NAT, .node = n->at.id);
		report_elsewhere(r, STEP_FIX, SHELL_LITERAL("raftctl move --advertise off"),
		                 "on that host");
		ONLY_IF(r, IF_OTHER_HAS_NAT);
		report_elsewhere(r, STEP_FIX, SHELL_LITERAL("raftctl move --advertise ADDRESS"),
		                 "on that host");
		report_remark(r, "ADDRESS is its public address");
	}
}

bool diagnose_wrong_address(struct diagnosis *d, const struct survey_node *n)
{
	const raft_id other = d->facts->answers_instead[n - d->survey->nodes];

	if (other == 0)
		return false;
	report_add(d->report, FINDING_PROBLEM,
	           "node %llu is configured with the address %s, but node %llu responds at that "
	           "address",
	           ull(n->at.id), n->address, ull(other));
	advise_move(d, n);
	if (d->has_quorum && !view_node_runs(d->survey, n->at.id)) {
		ONLY_IF(d->report, IF_MISADDRESSED_HOST_IS_LOST, .node = n->at.id);
		advise_replacing_host(d, n->at.id);
	}
	return true;
}

bool diagnose_announced_address(struct diagnosis *d)
{
	for (size_t i = 0; i < d->n_sorted; i++)
		if (d->sorted[i]->at.is_local && diagnose_wrong_address(d, d->sorted[i]))
			return true;
	return false;
}
