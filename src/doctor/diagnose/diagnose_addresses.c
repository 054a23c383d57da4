/* Reports a node whose address is wrong: another member of the cluster responds at that address. */
#include "../../base/log.h"
#include "../../client/health/view.h"
#include "advice.h"

static void advise_move(struct diagnosis *d, const struct survey_node *n)
{
	struct report *r = d->report;

	report_elsewhere(r, SHELL_LITERAL("ip -brief address"), "on the host of node %llu",
	                 ull(n->at.id));
	if (!facts_is_managed(d->facts)) {
		report_task(
		        r,
		        "correct the address of node %llu in the cluster file on each host, and "
		        "restart that node",
		        ull(n->at.id));
	} else if (facts_own_node(d->facts, n->at.id) != NULL) {
		report_only_if(r, "this host is not behind NAT");
		advise_host_command(d, SHELL_LITERAL("raftctl move --advertise off"), NULL);
		report_only_if(r, "this host is behind NAT");
		advise_host_command(d, SHELL_LITERAL("raftctl move --advertise ADDRESS"),
		                    "ADDRESS is the public address of this host");
	} else {
		report_only_if(r, "the host of node %llu is not behind NAT", ull(n->at.id));
		report_elsewhere(r, SHELL_LITERAL("raftctl move --advertise off"), "on that host");
		report_only_if(r, "that host is behind NAT");
		report_elsewhere(r, SHELL_LITERAL("raftctl move --advertise ADDRESS"),
		                 "on that host; ADDRESS is its public address");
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
		report_only_if(d->report, "the host of node %llu is permanently lost",
		               ull(n->at.id));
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
