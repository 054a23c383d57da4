/* Moves nodes to new addresses, and connects them again. */
#include "moves.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "host.h"

#define TICK_US 20000u
/* Once the faults are over, a node notices a dead connection after this time at the latest. A real one does so when it
 * sends something, because the other host answers with a reset. */
#define NOTICE_US_MAX 1000000u

/* The connection that one node has opened to another. */
struct connection {
	bool is_up;
	/* The other node's restart counter (sim_node.life) when the connection was opened. The connection is dead if
	 * that node has restarted since. */
	uint64_t life;
	uint64_t dial_at_us; /* when the node next tries to connect */
	uint64_t dead_us;    /* how long the connection has been dead since the faults were over */
};

struct cluster_file {
	uint16_t ports[SIM_NODES_MAX];
	/* The port of the one node whose new address the others were told; 0: none. */
	uint16_t contact;
};

struct sim_moves {
	struct rng rng;
	uint16_t last_port;
	uint64_t move_at_us;
	struct cluster_file files[SIM_NODES_MAX];
	struct connection connections[SIM_NODES_MAX][SIM_NODES_MAX];
};

static const char *format_port(uint16_t port)
{
	static char address[NODE_ADDRESS_BYTES];

	(void)snprintf(address, sizeof(address), "node:%u", port);
	return address;
}

static void update_file(struct sim *s, const struct sim_node *v)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		s->moves->files[v->at].ports[i] = s->nodes[i].port;
}

void moves_start(struct sim *s)
{
	if (s->plan.move_every_us == 0)
		return;
	s->moves = mem_zalloc(sizeof(*s->moves));
	s->moves->rng.s = ~s->seed;
	s->moves->last_port = SIM_NODES_MAX;
	s->moves->move_at_us = s->plan.move_every_us;
	for (unsigned i = 0; i < s->plan.nodes; i++)
		update_file(s, &s->nodes[i]);
	sim_post(s, 1, SIM_MOVES, 0);
}

void moves_free(struct sim *s)
{
	free(s->moves);
}

/* ---- addresses ---- */

const char *moves_listed_address(const struct sim_node *v, unsigned at)
{
	const struct sim *s = v->sim;

	return format_port(s->moves != NULL ? s->moves->files[v->at].ports[at] : s->nodes[at].port);
}

void moves_node_started(struct sim_node *v)
{
	struct sim_moves *ms = v->sim->moves;

	if (ms == NULL)
		return;
	memset(ms->connections[v->at], 0, sizeof(ms->connections[v->at]));
	for (unsigned i = 0; i < v->sim->plan.nodes; i++)
		replica_add_listed_address(v->replica, i + 1, moves_listed_address(v, i));
	if (ms->files[v->at].contact != 0)
		replica_add_listed_address(v->replica, 0, format_port(ms->files[v->at].contact));
}

struct sim_node *moves_find_node(struct sim *s, uint16_t port)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (s->nodes[i].port == port)
			return &s->nodes[i];
	return NULL;
}

const char *moves_find_work(const struct sim_node *v)
{
	const struct raft_conf *conf = raft_get_conf(v->raft);

	/* Skip the check while the log has no configuration entry, because the log then contains no addresses. */
	if (v->sim->moves == NULL || raft_get_status(v->raft).conf_index == 0)
		return NULL;
	for (const struct raft_member *m = conf->members; m < conf->members + conf->n_members; m++)
		if (strcmp(m->address, node_address(&v->sim->nodes[m->id - 1])) != 0)
			return "has an old address in its configuration";
	return NULL;
}

/* ---- connections ---- */

bool moves_is_connected(const struct sim_node *from, unsigned to)
{
	const struct sim *s = from->sim;
	const struct connection *c = s->moves != NULL ? &s->moves->connections[from->at][to] : NULL;

	return c == NULL || (c->is_up && s->nodes[to].up && c->life == s->nodes[to].life);
}

void moves_close_connection(const struct sim_node *from, unsigned to)
{
	if (from->sim->moves != NULL)
		from->sim->moves->connections[from->at][to] = (struct connection){0};
}

/* Close the connection from `v` to `to`, and notify the replica of `v`. Call this between node_begin_turn() and
 * node_end_turn(). */
static void lose_connection(struct sim_node *v, const struct sim_node *to)
{
	struct connection *c = &v->sim->moves->connections[v->at][to->at];

	if (c->is_up)
		replica_lost_node(v->replica, to->id);
	*c = (struct connection){0};
}

/* Simulate the handshake of a new connection from `v` to `to`. Returns whether `to` accepts it. */
static bool send_hello(const struct sim_node *v, struct sim_node *to)
{
	struct rfs_err err = {0};
	bool accepts;

	node_begin_turn(to);
	accepts = replica_accept_node(to->replica, v->id, v->incarnation, &err) == 0;
	if (accepts && replica_take_hello(to->replica, v->id, v->incarnation, node_address(v)))
		lose_connection(to, v);
	node_end_turn(to);
	return accepts && to->up;
}

static void dial_node(struct sim_node *v, struct sim_node *to)
{
	struct sim *s = v->sim;
	struct connection *c = &s->moves->connections[v->at][to->at];

	c->dial_at_us = s->now_us + rng_below(&s->moves->rng, 100000);
	if (strcmp(replica_next_address(v->replica, to->id), node_address(to)) != 0 ||
	    !node_takes_part(to) || s->blocked[v->at][to->at] || s->blocked[to->at][v->at] ||
	    !send_hello(v, to))
		return;
	sim_trace(s, "node %u: reaches node %u at %s", v->at + 1, to->at + 1, node_address(to));
	*c = (struct connection){.is_up = true, .life = to->life};
	replica_reached_node(v->replica, to->id);
}

/* Call this once in each tick while `c` is dead. */
static bool notices_dead_connection(struct sim *s, struct connection *c)
{
	c->dead_us += s->calm ? TICK_US : 0;
	return rng_permille(&s->moves->rng, 50) || c->dead_us >= NOTICE_US_MAX;
}

/* As in src/node/peer.c, a node connects to the members, and to nodes that have connected to it. It
 * notices a dead connection only after some time. */
static void maintain_connection(struct sim_node *v, struct sim_node *to)
{
	struct sim *s = v->sim;
	struct connection *c = &s->moves->connections[v->at][to->at];
	bool is_lost = c->is_up && !moves_is_connected(v, to->at) && notices_dead_connection(s, c);
	bool is_wanted = raft_conf_is_member(raft_get_conf(v->raft), to->id) ||
	                 (to->up && moves_is_connected(to, v->at));

	if (!is_lost && (c->is_up || !is_wanted || s->now_us < c->dial_at_us))
		return;
	node_begin_turn(v);
	if (is_lost)
		lose_connection(v, to);
	else
		dial_node(v, to);
	node_end_turn(v);
}

/* ---- moving nodes to new addresses ---- */

static void move_node(struct sim_node *v, uint16_t port)
{
	struct sim *s = v->sim;

	if (v->up)
		node_crash(v, END_KILL);
	sim_trace(s, "node %u: moves from port %u to port %u", v->at + 1, v->port, port);
	node_set_port(v, port);
	s->totals.moves++;
	sim_post(s, rng_below(&s->moves->rng, 500000), SIM_RESTART, v->at);
}

/* Move all nodes at once. About half of them take over the old address of another node. */
static void move_all(struct sim *s, const struct sim_node *contact)
{
	struct sim_moves *ms = s->moves;
	uint16_t free_port = ++ms->last_port;

	for (unsigned i = 0; i < s->plan.nodes; i++) {
		uint16_t old = s->nodes[i].port;

		move_node(&s->nodes[i], free_port);
		free_port = rng_permille(&ms->rng, 500) ? old : ++ms->last_port;
	}
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		ms->files[i].ports[i] = s->nodes[i].port;
		ms->files[i].contact = contact->port;
	}
}

static bool has_fixed_members(const struct sim_plan *p)
{
	return p->nodes == p->founders &&
	       p->weights[FAULT_CHANGE] + p->weights[FAULT_WIPE] + p->weights[FAULT_ROT] == 0;
}

/* Whether `v` runs, and its committed configuration has all nodes. After a move, a node connects only to
 * the nodes that it knows as members. */
static bool knows_all_nodes(const struct sim_node *v)
{
	for (unsigned i = 0; i < v->sim->plan.nodes; i++)
		if (!v->up || !raft_conf_is_member(raft_get_conf(v->raft), i + 1))
			return false;
	return raft_get_status(v->raft).conf_index <= raft_get_status(v->raft).commit;
}

static void list_nodes(void *host)
{
	struct config_node nodes[SIM_NODES_MAX];
	struct sim_host *h = host;

	for (unsigned i = 0; i < h->sim->plan.nodes; i++)
		nodes[i] = host_node(h->sim, i);
	if (h->client != NULL)
		client_list_nodes(h->client, nodes, h->sim->plan.nodes);
}

static void move_some(struct sim *s)
{
	struct sim_moves *ms = s->moves;
	struct sim_node *v = &s->nodes[rng_below(&ms->rng, s->plan.nodes)];
	uint16_t port = (uint16_t)rng_between(&ms->rng, 1, ms->last_port);

	if (has_fixed_members(&s->plan) && rng_permille(&ms->rng, 400)) {
		move_all(s, v);
	} else if (knows_all_nodes(v)) {
		move_node(v, moves_find_node(s, port) == NULL ? port : ++ms->last_port);
		update_file(s, v);
	}
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		host_after(h, 1, list_nodes, h);
}

void moves_work(struct sim *s)
{
	if (!s->calm && s->now_us >= s->moves->move_at_us) {
		s->moves->move_at_us =
		        s->now_us + rng_below(&s->moves->rng, 2 * s->plan.move_every_us);
		move_some(s);
	}
	for (unsigned i = 0; i < s->plan.nodes; i++)
		for (unsigned k = 0; k < s->plan.nodes; k++)
			if (k != i && node_takes_part(&s->nodes[i]))
				maintain_connection(&s->nodes[i], &s->nodes[k]);
	sim_post(s, TICK_US, SIM_MOVES, 0);
}
