/* `raftctl doctor` checks that no node of a restricted cluster lets clients evade the rules. */
#include "../../base/log.h"
#include "doctor.h"

void doctor_check_rights(struct doctor *d)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	size_t n = ctl_sort_nodes(d->survey, nodes), warnings_before = d->n_warnings;

	if (!ctl_is_restricted(d->survey))
		return;
	for (size_t i = 0; i < n; i++) {
		if (!nodes[i]->reachable || !nodes[i]->status.accepts_plain)
			continue;
		doctor_report(
		        d, DOCTOR_WARNING,
		        "the cluster is restricted, but node %llu accepts connections without "
		        "TLS, which may read and change everything",
		        ull(nodes[i]->at.id));
		doctor_advise(d,
		              "systemctl restart raftd@%llu  # on %s, after setting mode = "
		              "\"required\" in [tls] of its cluster file",
		              ull(nodes[i]->at.id), nodes[i]->at.host);
	}
	if (d->n_warnings == warnings_before)
		doctor_report(d, DOCTOR_OK,
		              "the cluster is restricted, and the nodes that answer require TLS");
}
