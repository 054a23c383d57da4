/* The steps of `raftctl move` that concern the cluster. */
#include "move.h"

#include <string.h>
#include "../../base/log.h"
#include "../../base/minmax.h"
#include "../addresses/host_clone.h"
#include "wait.h"

/* A short timeout for status requests, because nothing responds at an old address. */
#define ASK_MS   1500u
#define GRACE_MS 300u
#define POLL_MS  100u
/* How long to wait for the cluster after a move. This is long enough for the nodes to abandon an old address and elect
 * a leader. */
#define SETTLE_MS 6000u

bool move_keeps_listener(const struct move *m)
{
	return config_listen_port(&m->old) == config_listen_port(&m->node) &&
	       strcmp(config_listen_host(&m->old), config_listen_host(&m->node)) == 0;
}

static bool lists_addresses(const struct roster *r, const struct wire_status *st)
{
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++) {
		const struct roster_host *h = roster_find_node(r, m->id);

		if (h == NULL || strcmp(h->address, m->address) != 0)
			return false;
	}
	return true;
}

/* Ask the nodes for their status, and summarize the replies in m->outlook. Unless `old` is NULL, the node's old address is
 * queried too. If this host is a clone, the original machine responds there. */
static int ask_nodes(struct move *m, const struct config_node *old, struct rfs_err *err)
{
	const struct host *h = m->host;
	struct cluster *c = host_connect(h, err);
	struct move_outlook *out = &m->outlook;
	enum host_original original = HOST_ORIGINAL_NONE;
	const struct roster_host *listed;
	const struct survey_node *leading;
	const struct roster *roster;
	struct survey_leader leader;
	const struct survey *s;

	*out = (struct move_outlook){0};
	if (c == NULL)
		return err->code;
	/* nodes[0] is this host's node. If its announced address changes, ask it at the new one. Otherwise keep the
	 * address from the cluster file, which may be a local address instead of the announced one. */
	if (host_has_node(h) && !config_same_address(&c->nodes[0], &m->node))
		c->nodes[0] = m->node;
	if (old != NULL && !config_same_address(old, &m->node) && c->n_nodes < CONFIG_NODES_MAX)
		c->nodes[c->n_nodes++] = *old;
	s = cluster_survey(c, ASK_MS, GRACE_MS);
	if (old != NULL)
		original = host_find_original(h, s);
	out->has_node = host_has_node(h) && s->nodes[0].reachable;
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!n->reachable || n->at.id == h->id)
			continue;
		out->has_other = true;
	}
	survey_get_leader(s, &leader);
	leading = leader.known ? survey_answer_of(s, leader.id) : NULL;
	roster = cluster_own_roster(c);
	listed = roster != NULL ? roster_find_node(roster, h->id) : NULL;
	out->is_settled = leading != NULL && roster != NULL &&
	                  lists_addresses(roster, &leading->status) &&
	                  (listed == NULL || strcmp(listed->address, h->address) == 0);
	host_disconnect(h, c);
	out->has_original = host_confirm_original(h, original);
	return machine_check_interrupt(h, err);
}

int move_check(struct move *m, struct rfs_err *err)
{
	const struct host *h = m->host;

	if (ask_nodes(m, host_has_node(h) ? &m->old : NULL, err) != 0)
		return err->code;
	if (m->outlook.has_original)
		return host_refuse_clone(h, err);
	return 0;
}

/* Restart the node, unless it already listens and responds at its new address, and the cluster has recorded all
 * addresses. The mount needs no restart, because it notices the changed files. */
static int restart_node(const struct move *m, struct rfs_err *err)
{
	const struct host *h = m->host;
	const bool has_moved =
	        m->outlook.has_node && m->outlook.is_settled && move_keeps_listener(m);

	if (host_has_node(h) && !has_moved &&
	    (host_control(h, RUNNER_STOP, HOST_NODE, err) != 0 ||
	     host_start(h, HOST_NODE, err) != 0))
		return rfs_err_prefix(err, "the new address is saved, but the node is not running");
	return host_control(h, RUNNER_START, HOST_MOUNT, err);
}

int move_resume(struct move *m, struct rfs_err *err)
{
	const struct host *h = m->host;
	uint64_t deadline_ms;

	if (restart_node(m, err) != 0)
		return err->code;
	deadline_ms = machine_now_ms(h) + min_u64(h->timeout_ms, SETTLE_MS);
	do {
		(void)machine_pause(h, POLL_MS, CLUSTER_NO_DEADLINE);
		if (ask_nodes(m, NULL, err) != 0)
			return err->code;
	} while (!m->outlook.is_settled && machine_now_ms(h) < deadline_ms);
	return 0;
}
