/* Opens and closes the simulated connections between nodes. See connections.h. */
#include "connections.h"

#include "../../src/base/mem.h"
#include "../../src/raft/conf.h"
#include "certs.h"
#include "clones.h"
#include "lines.h"
#include "moves.h"
#include "rollbacks.h"
#include "splits.h"

#define TICK_US      10000u
#define RETRY_US_MAX 100000u
#define LATE_US_MAX  2000000u

struct connection {
	/* The restart counters (sim_node.life) of both nodes when they connected. from_life is 0 if the sender knows
	 * that it has no connection, and to_life is 0 if the connection was cut. */
	uint64_t from_life, to_life;
	uint64_t dial_at_us;
	/* The sender's restart counter if its last hello was refused, or else 0. */
	uint64_t refused_life;
};

struct sim_connections {
	struct rng rng;
	struct connection all[SIM_NODES_MAX][SIM_NODES_MAX];
};

static struct connection *connection_of(const struct sim_node *from, const struct sim_node *to)
{
	return &from->sim->connections->all[from->at][to->at];
}

static bool seems_open(const struct sim_node *from, const struct sim_node *to)
{
	return from->up && connection_of(from, to)->from_life == from->life;
}

bool connection_is_up(const struct sim_node *from, const struct sim_node *to)
{
	return seems_open(from, to) && to->up && connection_of(from, to)->to_life == to->life;
}

bool connection_was_refused(const struct sim_node *from, const struct sim_node *to)
{
	return connection_of(from, to)->refused_life == from->life;
}

bool connection_is_blocked(const struct sim_node *from, const struct sim_node *to)
{
	return from->sim->blocked[from->at][to->at] || clones_is_behind_firewall(from) ||
	       rollbacks_cuts_off(from->sim, from->at, to->at);
}

/* ---- closing ---- */

void connection_cut(const struct sim_node *from, const struct sim_node *to)
{
	connection_of(from, to)->to_life = 0;
}

void connection_reset(struct sim_node *from, const struct sim_node *to)
{
	connection_cut(from, to);
	if (!seems_open(from, to) || from->paused)
		return;
	*connection_of(from, to) = (struct connection){0};
	if (from->sim->lines != NULL)
		peers_hang_up(from, to->id);
	node_begin_turn(from);
	replica_lost_node(from->replica, to->id);
	node_end_turn(from);
}

/* Decide randomly whether `from` notices now that its connection is dead. If the peer's kernel is running and
 * reachable, it soon replies to a packet with a TCP reset. Otherwise the sender has to time out, which takes longer. */
static bool notices_end(const struct sim_node *from, const struct sim_node *to)
{
	struct sim *s = from->sim;
	const bool gets_reset = !connection_is_blocked(from, to) && (to->up || to->end == END_KILL);

	if (connection_of(from, to)->to_life == 0)
		return true;
	return s->lines == NULL && rng_permille(&s->connections->rng, gets_reset ? 300 : 10);
}

/* ---- opening ---- */

static bool accepts_hello(struct sim_node *to, struct sim_node *from)
{
	const struct sim_node *member = &from->sim->nodes[from->id - 1];
	struct rfs_err err = {0};

	if (replica_accept_node(to->replica, from->id, from->incarnation, &err) == RFS_EIDENTITY)
		connection_of(from, to)->refused_life = from->life;
	if (err.code != 0 || !clones_accept_hello(to, from))
		return false;
	to->connected[member->at] = from->incarnation;
	to->greeted[from->at] = from->dialed[to->at];
	watch_rollbacks_greeted(to, from);
	if (replica_take_hello(to->replica, from->id, from->incarnation, node_address(from)))
		connection_cut(to, member);
	connection_of(to, member)->dial_at_us = 0;
	return true;
}

/* If `from` cannot verify the certificate of `to`, it still sends its hello. `to` then learns the address of `from`,
 * and can connect back. See should_announce() in src/net/handshake.c. */
static void announce_address(const struct sim_node *from, struct sim_node *to)
{
	if (from->sim->certs == NULL || links_trusts(cert_host_of(from), cert_host_of(to)) ||
	    !links_accepts(cert_host_of(to), cert_host_of(from)))
		return;
	node_begin_turn(to);
	if (replica_accept_node(to->replica, from->id, from->incarnation, &(struct rfs_err){0}) ==
	            0 &&
	    !(from->is_clone && EXCUSED(CLONE_ANNOUNCES_NOTHING))) {
		sim_trace(from->sim, "node %u: announces itself to node %u", from->at + 1,
		          to->at + 1);
		(void)replica_take_hello(to->replica, from->id, from->incarnation,
		                         node_address(from));
	}
	node_end_turn(to);
}

bool connection_greet(struct sim_node *from, struct sim_node *to)
{
	bool is_accepted;

	connection_of(from, to)->refused_life = 0;
	if (!node_takes_part(from) || !node_takes_part(to) || connection_is_blocked(from, to))
		return false;
	if (!splits_take_hello_reply(from, to) || !links_may_connect(from, to)) {
		connection_of(from, to)->refused_life = from->life;
		announce_address(from, to);
		return false;
	}
	from->dialed[to->at] = ++from->sim->n_connections;
	node_begin_turn(to);
	is_accepted = accepts_hello(to, from);
	node_end_turn(to);
	if (!is_accepted || !to->up)
		return false;
	sim_trace(from->sim, "node %u: reaches node %u", from->at + 1, to->at + 1);
	*connection_of(from, to) =
	        (struct connection){.from_life = from->life, .to_life = to->life};
	node_begin_turn(from);
	clones_note_reached(from, to);
	replica_reached_node(from->replica, to->id);
	node_end_turn(from);
	return true;
}

static bool takes_for_member(const struct sim_node *v, raft_id id)
{
	raft_id ids[REPLICA_PRESUMED_MAX];

	for (size_t i = replica_presume_members(v->replica, ids); i-- > 0;)
		if (ids[i] == id)
			return true;
	return raft_conf_is_member(raft_get_conf(v->raft), id);
}

/* Whether `from` wants a connection to `to`. A node connects to the members, and to nodes that have connected to it. */
static bool is_wanted(const struct sim_node *from, const struct sim_node *to)
{
	return !replica_is_clone(from->replica) &&
	       (takes_for_member(from, to->id) || connection_is_up(to, from));
}

static void dial(struct sim_node *from, struct sim_node *to)
{
	struct sim *s = from->sim;
	struct connection *c = connection_of(from, to);

	if (s->now_us < c->dial_at_us || (s->lines != NULL && peers_have_pipe(from, to->id)) ||
	    !is_wanted(from, to))
		return;
	c->dial_at_us = s->now_us + rng_below(&s->connections->rng, RETRY_US_MAX);
	if (!moves_dials_right_address(from, to))
		return;
	if (s->lines != NULL)
		peers_dial(from, to);
	else
		(void)connection_greet(from, to);
}

static void tend_connections(void *sim)
{
	struct sim *s = sim;

	sim_after(s, TICK_US, tend_connections, s);
	for (struct sim_node *from = s->nodes; from < s->nodes + SIM_NODES_MAX; from++)
		for (struct sim_node *to = s->nodes;
		     to < s->nodes + s->plan.nodes && node_takes_part(from); to++) {
			if (to->id == from->id || connection_is_up(from, to))
				continue;
			if (!seems_open(from, to))
				dial(from, to);
			else if (notices_end(from, to))
				connection_reset(from, to);
		}
}

void connections_start(struct sim *s)
{
	s->connections = mem_zalloc(sizeof(*s->connections));
	s->connections->rng.s = rng_next(&s->rng);
	/* In some runs, delay the connections between the first node and the others, so that a disk can be lost before
	 * these nodes have ever connected. */
	for (unsigned i = 1;
	     s->plan.weights[FAULT_WIPE] != 0 && s->seed % 4 == 0 && i < s->plan.nodes; i++)
		s->connections->all[0][i].dial_at_us = s->connections->all[i][0].dial_at_us =
		        rng_below(&s->connections->rng, LATE_US_MAX);
	sim_after(s, 1, tend_connections, s);
}
