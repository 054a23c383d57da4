/* Checks that the majority is really lost before `raftctl recover` continues without it. */
#include <errno.h>
#include <string.h>
#include "../datadir/recover.h"
#include "sites.h"

#define AGAIN_MS 200u

/* Ask the nodes for their status, and treat those of other clusters as unreachable. Without a cluster file, the client
 * would accept a node of another cluster that has taken over the address of a lost member. */
static struct survey *ask_own_cluster(struct cluster *c, const char *cluster)
{
	struct survey *s = cluster_survey(c, RECOVERY_ASK_MS, RECOVERY_ASK_MS);

	for (struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!n->reachable || strcmp(n->status.cluster, cluster) == 0)
			continue;
		n->reachable = false;
		(void)rfs_err_set(&n->err, -ENXIO,
		                  "%s: the node at this address belongs to another cluster",
		                  n->address);
	}
	survey_choose_shown(s);
	return s;
}

int recovery_check_others(struct cluster *c, const struct survivor_plan *plan, bool is_forced,
                          const struct survey **s, struct failure *f)
{
	struct rfs_err why = {0};
	uint64_t deadline_ms;

	*s = ask_own_cluster(c, plan->cluster);
	deadline_ms = cluster_now_ms(c) + RECOVERY_ASK_MS;
	while (!is_forced &&
	       refusal_of_offline_recovery(*s, plan->node_id, plan->before.ids, plan->before.n,
	                                   &why) == -EAGAIN &&
	       cluster_pause(c, AGAIN_MS, deadline_ms)) {
		cluster_surveys_end(c);
		why = (struct rfs_err){0};
		*s = ask_own_cluster(c, plan->cluster);
	}
	if (cluster_is_interrupted(c))
		return failure_set(f, -EINTR, "interrupted; nothing was changed");
	if (why.code == 0)
		return 0;
	return failure_set(
	        f, -EBUSY,
	        "nothing was changed, because %s. Recovering would lock out the other "
	        "nodes and their mounts. Start this node, and run 'raftctl doctor'. To "
	        "abandon the other nodes' data, first stop them, or add --" RECOVER_SPLIT,
	        why.msg);
}
