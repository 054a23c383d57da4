/* Looks whether a node still runs that `raftctl recover` has left out on this host. */
#include <string.h>
#include "../../datadir/left_out.h"
#include "../core/probe.h"
#include "gather.h"

static int probe_list(const void *dir, void *list)
{
	left_out_read(dir, list);
	return 0;
}

/* The host may have joined again. */
static bool belongs_to_member(const struct facts *f, const struct config_node *at)
{
	const struct wire_status *members = survey_membership(f->survey);

	for (const struct survey_node *n = f->survey->nodes; n < f->survey->nodes + f->survey->n;
	     n++)
		if (config_same_address(&n->at, at) && survey_member_of(members, n->at.id) != NULL)
			return true;
	return false;
}

/* With TLS, the two sides refuse each other, so a refusal is all that can be seen of the other one. */
static void take_answer(struct facts *f, const struct config_node *at, const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (config_same_address(&n->at, at) &&
		    (n->reachable || n->err.code == RFS_EIDENTITY))
			f->outsider = *at;
}

void gather_left_out(struct facts *f, struct ctl *connection, uint64_t timeout_ms)
{
	struct left_out list = {0};
	struct rfs_err ignored = {0};
	const struct survey *s;
	struct ctl *ask;

	if (f->survey == NULL || !f->survey->answered || f->n_nodes == 0 ||
	    probe_run(f->nodes[0].data_dir, &list, sizeof(list), timeout_ms, probe_list) != 0)
		return;
	ask = ctl_new_second(connection);
	ask->args.cluster = f->config_path;
	for (size_t i = 0; i < list.n; i++)
		if (!belongs_to_member(f, &list.nodes[i]))
			ask->args.endpoints[ask->args.n_endpoints++] = list.nodes[i];
	if (ask->args.n_endpoints > 0 && ctl_open(ask, &ignored) == 0) {
		s = ctl_survey(ask, timeout_ms, timeout_ms);
		for (size_t i = ask->args.n_endpoints; i-- > 0;)
			take_answer(f, &ask->args.endpoints[i], s);
	}
	ctl_free_second(connection, ask);
}
