/* Checks that no node of a restricted cluster lets clients evade the rules. */
#include "../../base/log.h"
#include "diagnose.h"

void diagnose_rights(struct diagnosis *d)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	size_t n = ctl_sort_nodes(d->facts->survey, nodes), warnings_before = d->report->n_warnings;

	if (!ctl_is_restricted(d->facts->survey))
		return;
	for (size_t i = 0; i < n; i++) {
		if (!nodes[i]->reachable || !nodes[i]->status.accepts_plain)
			continue;
		report_add(d->report, FINDING_WARNING,
		           "the cluster is restricted, but node %llu accepts connections without "
		           "TLS, which may read and change everything",
		           ull(nodes[i]->at.id));
		report_step(d->report,
		            "systemctl restart raftd@%llu  # on %s, after setting mode = "
		            "\"required\" in [tls] of its cluster file",
		            ull(nodes[i]->at.id), nodes[i]->at.host);
	}
	if (d->report->n_warnings == warnings_before)
		report_add(d->report, FINDING_OK,
		           "the cluster is restricted, and the nodes that answer require TLS");
}
