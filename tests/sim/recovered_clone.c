/* Runs `recover` on a cloned disk behind a firewall, and then opens the firewall. See clones.h. */
#include "../../src/raft/conf.h"
#include "../../src/replica/replica_priv.h"
#include "certs.h"
#include "clones.h"
#include "connections.h"
#include "rollbacks.h"

static bool is_member_everywhere(const struct sim_node *original)
{
	const struct sim *s = original->sim;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (v->conf_now.n_voters > 0 && !raft_conf_is_member(&v->conf_now, original->id))
			return false;
	return true;
}

/* Whether `v` warns of the other side. If the cluster has removed the original, that is an ordinary split brain. */
static bool warns(const struct sim_node *v, const struct sim_node *original)
{
	static struct wire_status st;

	st = (struct wire_status){0};
	replica_get_status(v->replica, &st);
	if (st.split.copy.original == original->id && st.split.copy.is_own_side == v->is_clone)
		return true;
	return st.split.n_items > 0 && st.split.items[0].serves && !is_member_everywhere(original);
}

/* Whether `original` works in its cluster, and each other member hears it. */
static bool is_healthy(const struct sim_node *original)
{
	const struct sim *s = original->sim;

	if (!node_takes_part(original) || !node_has_sound_data(original) ||
	    certs_is_outside(original) || raft_get_status(original->raft).leader == 0)
		return false;
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (v == original || !raft_conf_is_member(&original->conf_now, v->id))
			continue;
		if (!node_takes_part(v) || connection_is_blocked(v, original) ||
		    peer_health_of(v->replica->peer_health, original->id) == NULL)
			return false;
	}
	return true;
}

/* Whether a node that has not heard of the copy may meet it, although the original will not expose it any more. */
static bool has_lost_original(const struct recovered_clone *c, const struct sim_node *original)
{
	const struct sim *s = original->sim;
	bool is_known = true;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		is_known &= c->is_ignored_by[v->at] || !raft_conf_is_member(&v->conf_now, v->id);
	if (is_known)
		return false;
	return original->incarnation != c->node->incarnation || !node_has_sound_data(original) ||
	       (s->calm && !original->up) || (s->certs == NULL && !is_member_everywhere(original));
}

static void note_peers(struct recovered_clone *c, const struct sim_node *original)
{
	const struct sim *s = original->sim;

	c->has_noted_peers = true;
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (v != original && raft_conf_is_member(&original->conf_now, v->id))
			c->peers[v->at] = v->incarnation;
}

/* Whether the copy still knows a member that it can talk to. It cannot reach the original, whose address it had. */
static bool has_peer(const struct recovered_clone *c)
{
	const struct sim *s = c->node->sim;

	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (c->peers[v->at] == v->incarnation && is_member_everywhere(v))
			return true;
	return false;
}

void recovered_clone_work(struct recovered_clone *c)
{
	struct sim *s = c->node->sim;
	const struct sim_node *original = &s->nodes[c->node->id - 1];

	if (!c->has_noted_peers)
		note_peers(c, original);
	if (c->is_open && has_lost_original(c, original) && EXCUSED(CLONE_MEETS_NO_ORIGINAL)) {
		sim_trace(s, "node %u: its firewall closes", c->node->at + 1);
		c->is_open = false;
	}
	if (!c->is_open && is_healthy(original) && original->incarnation == c->node->incarnation) {
		sim_trace(s, "node %u: its firewall opens", c->node->at + 1);
		c->is_open = true;
		s->totals.recovered_clones++;
	}
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (!v->up || replica_is_mid_entry(v->replica))
			continue;
		/* A node that has never heard of the copy may stop while it does not hear the original. */
		if (!fencing_has_winner(v->replica->fencing))
			c->is_ignored_by[v->at] = fencing_report(v->replica->fencing)->n_copies > 0;
		else if (c->is_ignored_by[v->at] && c->lives[v->at] == v->life)
			sim_fail(s, "node %u stops for a side that it knows as a copy", v->at + 1);
		else if (v == original && v->incarnation == c->node->incarnation)
			sim_fail(s, "node %u stops for its own copy", v->at + 1);
		c->lives[v->at] = v->life;
		c->has_warned |= c->is_open && warns(v, original);
		if (ledger_record(v->replica->ledger)->n_changes > 0)
			sim_fail(s, "node %u awaits a merge of the copy", v->at + 1);
	}
}

const char *recovered_clone_find_work(const struct recovered_clone *c)
{
	const struct sim *s = c->node->sim;

	if (!c->is_open)
		return NULL;
	for (const struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (v->up && !certs_is_outside(v) && fencing_has_winner(v->replica->fencing))
			return "is in a cluster in which a node has stopped for a copy";
	if (!has_peer(c))
		return NULL;
	if (!c->has_warned)
		return "is in a cluster that has not warned of its copy";
	if (!c->node->up || !warns(c->node, &s->nodes[c->node->id - 1]))
		return "has a copy that does not warn";
	return NULL;
}
