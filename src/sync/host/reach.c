#include "reach.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/clock.h"
#include "../../base/minmax.h"
#include "../../base/network/local_address.h"
#include "../../base/network/resolver.h"
#include "../../client/survey.h"

#define ANSWER_MS 5000u
#define LOOKUP_MS 1000u
/* On a slow link, the timeout of the probes is long enough for this many connection attempts. */
#define ATTEMPTS 3u

/* ---- choosing the nodes to probe ---- */

static bool is_local_host(struct connection *c, const char *host)
{
	const uint64_t end_ms = clock_mono_ms() + LOOKUP_MS;
	struct lookup *lookup = lookup_begin(host);
	struct host_addresses found = {0};
	bool is_local = false;

	while (lookup_result(lookup, &found, &(struct rfs_err){0}) == -EINPROGRESS &&
	       clock_mono_ms() < end_ms)
		cluster_turn(&c->cluster, 1);
	for (size_t i = 0; i < found.n; i++)
		is_local |= !local_address_is_foreign((const struct sockaddr *)&found.at[i]);
	free(found.at);
	lookup_end(lookup);
	return is_local;
}

/* Returns the entry of node `id` in the cluster file, if that node runs on this host behind NAT. Otherwise returns
 * NULL. */
static const struct config_node *find_behind_nat(const struct connection *c, raft_id id)
{
	for (size_t i = 0; i < c->cluster.n_nodes; i++)
		if (c->cluster.nodes[i].id == id && c->cluster.nodes[i].is_local)
			return &c->cluster.nodes[i];
	return NULL;
}

/* Plan the probes (probes.h) for a host that runs a node. Returns false if this host has no node, or if there is no
 * node on another host to probe. */
static bool plan_for_node(struct probe_plan *plan, struct connection *c,
                          const struct wire_status *st)
{
	struct probe_target remote[WIRE_MEMBERS_MAX] = {0};
	unsigned voters = 0, own_votes = 0;
	bool needs_votes;

	for (size_t i = 0; i < st->n_members; i++) {
		const struct wire_member *m = &st->members[i];
		struct probe_target t = {m->id, .was_up = m->up || m->id == st->node_id};

		voters += !m->learner;
		if (config_parse_endpoint(m->address, t.host, &t.port) != 0)
			continue;
		if (m->id == c->cluster.own_id || find_behind_nat(c, m->id) != NULL ||
		    is_local_host(c, t.host)) {
			plan->own_node = m->id;
			own_votes += !m->learner;
		} else {
			remote[i] = t;
		}
	}
	/* Normally this host must reach enough voters on other hosts to form a majority together with its own voters.
	 * There are two exceptions. If its own voters are a majority by themselves, it must reach any one node on
	 * another host. If it runs no voter, it must reach one voter. */
	needs_votes = own_votes <= voters / 2;
	for (size_t i = 0; i < st->n_members; i++)
		if (remote[i].id != 0 && (needs_votes ? !st->members[i].learner : remote[i].was_up))
			plan->targets[plan->n_targets++] = remote[i];
	plan->needed.outgoing = needs_votes && own_votes > 0 ? voters / 2 + 1 - own_votes : 1;
	plan->needed.incoming = plan->needed.outgoing;
	return plan->own_node != 0 && plan->n_targets > 0;
}

/* Plan the probes for a host without a node. Probe the addresses at which raftctl itself connects to the nodes. They
 * can differ from the addresses in the cluster's member list, for example if a tunnel is used. */
static void plan_for_client(struct probe_plan *plan, const struct connection *c,
                            const struct client_info *info)
{
	*plan = (struct probe_plan){.n_targets = info->n_nodes, .needed.outgoing = 1};
	for (size_t i = 0; i < info->n_nodes; i++) {
		const struct config_node *n = &info->nodes[i], *own = find_behind_nat(c, n->id);
		struct probe_target *t = &plan->targets[i];

		t->id = n->is_contact ? 0 : n->id;
		(void)snprintf(t->host, sizeof(t->host), "%s",
		               own != NULL ? config_local_host(own->listen_host) : n->host);
		t->port = own != NULL ? own->listen_port : n->port;
		t->was_up = info->node_up[i];
	}
}

/* Choose the nodes to probe. Returns false if no node returns the member list. */
static bool make_plan(struct probe_plan *plan, struct connection *c)
{
	const uint64_t limit_ms = ANSWER_MS + ATTEMPTS * client_slack_ms(c->cluster.client);
	const struct wire_status *st;
	struct client_info info;
	struct survey *s;
	bool has_members;

	client_get_info(c->cluster.client, &info);
	s = survey_start(c->cluster.client, info.nodes, info.n_nodes, limit_ms, limit_ms, NULL,
	                 NULL);
	while ((st = survey_membership(s)) == NULL && s->pending > 0)
		cluster_turn(&c->cluster, limit_ms);
	has_members = st != NULL;
	*plan = (struct probe_plan){0};
	if (has_members && !plan_for_node(plan, c, st))
		plan_for_client(plan, c, &info);
	plan->limit_ms = limit_ms;
	survey_end(s);
	return has_members;
}

/* ---- comparing this host's connectivity before and after the service is reloaded ---- */

/* Whether the cluster answers a read that needs a quorum. The read may use an established connection. It has a timeout
 * of its own, and no signal interrupts it, because the answer decides a test. */
static bool quorum_answers(struct connection *c)
{
	const struct fs_op op = {FS_OP_GETATTR, .ino = FS_ROOT_INO};
	struct cluster_call call = {0};

	client_ask_leader(
	        client_submit(c->cluster.client, &op, ANSWER_MS, cluster_call_finish, &call));
	while (!call.done)
		cluster_turn(&c->cluster, ANSWER_MS);
	buf_free(&call.data);
	return call.result.err != RFS_ENOQUORUM;
}

/* Whether something on the network, such as a firewall, blocks new connections while the cluster itself works. An
 * outage of the cluster would also make the probes fail. To rule out an outage, the probes must fail twice, and after
 * each failure a quorum must answer a read over the established connection. */
static bool is_blocked(struct connection *c, const struct probe_plan *plan,
                       struct probe_result *found)
{
	for (int round = 0; round < 2; round++)
		if (probes_run(c, plan, found, &(struct rfs_err){0}) == 0 || !quorum_answers(c))
			return false;
	return true;
}

void reach_note(struct reach *r, struct connection *c)
{
	struct probe_counts *needed = &r->plan.needed;
	struct probe_result found;

	r->has_plan = make_plan(&r->plan, c);
	if (!r->has_plan)
		return;
	r->plan.may_be_stopped = true;
	if (is_blocked(c, &r->plan, &found)) {
		needed->outgoing = (unsigned)min_u64(needed->outgoing, found.reached.outgoing);
		needed->incoming = (unsigned)min_u64(needed->incoming, found.reached.incoming);
	}
	r->plan.may_be_stopped = found.is_stopped;
	/* Derive the timeout from how long the probes just took. Do not use client_slack_ms(), the extra time that the
	 * client allows on a slow link, because that value can be too high. For example, a bad version of the synced
	 * files may have made the firewall drop packets earlier, which raises the value too. */
	r->plan.limit_ms = max_u64(ANSWER_MS, ATTEMPTS * found.slowest_ms);
}

int reach_check(const struct reach *r, struct connection *c, struct rfs_err *err)
{
	struct probe_plan plan = r->plan;

	/* needed.outgoing is 0 if this host already could not open new connections before the service was reloaded. In
	 * that case, check that the established connections still reach a quorum. */
	if ((!r->has_plan && !make_plan(&plan, c)) ||
	    (plan.needed.outgoing == 0 && !quorum_answers(c)))
		return rfs_err_set(err, RFS_ENOQUORUM, "this host can no longer reach the cluster");
	return probes_run(c, &plan, &(struct probe_result){0}, err);
}
