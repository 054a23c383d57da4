/* Moves nodes to new addresses. */
#include "moves.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/host/addresses/host_address.h"
#include "../../src/host/procedures/move.h"
#include "../../src/replica/replica_priv.h"
#include "machines.h"
#include "old_state.h"

#define CONTACT_CHECK_US 100000u

struct cluster_file {
	uint16_t ports[SIM_NODES_MAX];
	/* The port of the one node whose new address the others were told; 0: none. */
	uint16_t contact;
	const struct sim_node *contact_node; /* NULL also after the file has got all addresses */
};

/* `raftctl move` on the machine of a node, beside the loads and the faults. */
struct move_command {
	struct raftctl_run run;
	uint16_t
	        port; /* the new one; 0: the node keeps its address, and gets those of the others */
	bool is_running;
};

struct sim_moves {
	struct rng rng;
	uint16_t last_port;
	struct cluster_file files[SIM_NODES_MAX];
	struct move_command commands[SIM_NODES_MAX];
};

static const char *format_port(uint16_t port)
{
	static char address[NODE_ADDRESS_BYTES];

	(void)snprintf(address, sizeof(address), "node:%u", port);
	return address;
}

void moves_update_file(const struct sim_node *v)
{
	struct sim *s = v->sim;

	for (unsigned i = 0; s->moves != NULL && i < s->plan.nodes; i++)
		s->moves->files[v->at].ports[i] = s->nodes[i].port;
}

static void replace_useless_contacts(void *sim);

void moves_start(struct sim *s)
{
	if (s->plan.move_every_us + s->plan.disaster == 0)
		return;
	s->moves = mem_zalloc(sizeof(*s->moves));
	s->moves->rng.s = ~s->seed;
	s->moves->last_port = SIM_NODES_MAX;
	for (unsigned i = 0; i < s->plan.nodes; i++)
		moves_update_file(&s->nodes[i]);
	if (s->plan.move_every_us == 0)
		return;
	sim_post(s, s->plan.move_every_us, SIM_MOVES, 0);
	sim_after(s, CONTACT_CHECK_US, replace_useless_contacts, s);
}

static void kill_command(struct move_command *command)
{
	if (command->run.on != NULL)
		blocking_end(&command->run.blocking);
	command->is_running = false;
}

void moves_stop(struct sim *s)
{
	for (unsigned i = 0; s->moves != NULL && i < s->plan.nodes; i++)
		kill_command(&s->moves->commands[i]);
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
	if (!v->has_started && v->sim->certs != NULL) /* `raftctl join` has fetched the addresses */
		moves_update_file(v);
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

struct sim_node *moves_find_address(struct sim *s, const char *address)
{
	return moves_find_node(s, (uint16_t)strtoul(address + strlen("node:"), NULL, 10));
}

/* A founder that never starts cannot announce its new address. */
static bool has_old_address(const struct sim *s, const struct raft_conf *conf)
{
	for (const struct raft_member *m = conf->members; m < conf->members + conf->n_members; m++)
		if (!old_state_is_missing(&s->nodes[m->id - 1]) &&
		    strcmp(m->address, node_address(&s->nodes[m->id - 1])) != 0)
			return true;
	return false;
}

const char *moves_find_work(const struct sim_node *v)
{
	if (v->sim->moves != NULL && v->sim->moves->commands[v->at].is_running)
		return "still runs raftctl move";
	/* Skip the check while the log has no configuration entry, because the log then contains no addresses. */
	if (v->sim->moves == NULL || raft_get_status(v->raft).conf_index == 0)
		return NULL;
	return has_old_address(v->sim, raft_get_conf(v->raft))
	               ? "has an old address in its configuration"
	               : NULL;
}

bool moves_are_settled(const struct sim *s)
{
	for (unsigned i = 0; s->moves != NULL && i < s->plan.nodes; i++)
		if (has_old_address(s, &s->nodes[i].conf_now))
			return false;
	return true;
}

bool moves_dials_right_address(struct sim_node *from, const struct sim_node *to)
{
	node_begin_turn(from);
	return strcmp(replica_next_address(from->replica, to->id), node_address(to)) == 0 ||
	       from->sim->moves == NULL;
}

/* ---- moving nodes to new addresses ---- */

static void list_nodes(void *host)
{
	struct config_node nodes[SIM_NODES_MAX];
	struct sim_host *h = host;

	for (unsigned i = 0; i < h->sim->plan.nodes; i++)
		nodes[i] = host_node(h->sim, i);
	if (h->client != NULL)
		client_list_nodes(h->client, nodes, h->sim->plan.nodes);
}

static void tell_clients(struct sim *s)
{
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		if (EXCUSED(CLIENTS_ARE_TOLD_OF_MOVES))
			host_after(h, 1, list_nodes, h);
}

static bool may_move(struct sim *s)
{
	return sim_has_faults(s) && !(s->is_forked && EXCUSED(FORK_NEEDS_FIXED_MEMBERS));
}

static void change_port(struct sim_node *v, uint16_t port)
{
	struct sim *s = v->sim;

	if (v->has_started && v->conf_now.n_voters == 0)
		sim_trace(s, "node %u: moves before it knows any member", v->at + 1);
	if (v->up)
		node_crash(v, END_KILL);
	sim_trace(s, "node %u: moves from port %u to port %u", v->at + 1, v->port, port);
	node_set_port(v, port);
	s->totals.moves++;
	sim_note_fault(s, &s->plan.move_every_us);
}

/* A fault: the machine goes down, and boots at another address, with a cluster file that was edited by hand. */
static void move_node(struct sim_node *v, uint16_t port)
{
	kill_command(&v->sim->moves->commands[v->at]);
	change_port(v, port);
	sim_post(v->sim, rng_below(&v->sim->moves->rng, 500000), SIM_RESTART, v->at);
}

void moves_move_unchecked(struct sim_node *v)
{
	move_node(v, ++v->sim->moves->last_port);
	moves_update_file(v);
}

/* ---- raftctl move ---- */

/* Run the real procedure. The move to `port` is dropped if the faults end first. 0: the node keeps its address. */
static void run_move(struct raftctl_run *run, uint16_t port)
{
	struct sim_node *v = run->on;
	const bool is_fault = run->blocking.fiber != NULL;
	struct move m = {&run->host, .old = host_node(v->sim, v->at)};

	m.node = m.old;
	if (port != 0)
		m.node.port = port;
	host_set_node(&run->host, &m.node);
	if (move_check(&m, &run->err) != 0 || (port != 0 && is_fault && !may_move(v->sim)))
		return;
	if (port != 0)
		change_port(v, port);
	if (port != 0 && is_fault)
		tell_clients(v->sim);
	v->sim->moves->files[v->at].contact_node = NULL;
	moves_update_file(v);
	(void)move_resume(&m, &run->err);
}

void moves_move_node(struct sim_node *v)
{
	struct raftctl_run run;

	machines_begin(&run, v);
	run_move(&run, ++v->sim->moves->last_port);
	(void)machines_end(&run, run.err.code);
}

/* During the faults, there is no administrator with a model of the machines. So the next two functions replace those of
 * machines.c. */
static struct cluster *connect_as_listed(const struct host *h, struct rfs_err *)
{
	struct raftctl_run *run = h->machine_ctx;
	struct cluster *c = &run->blocking.cluster;
	const struct sim *s = run->on->sim;

	for (c->n_nodes = 0; c->n_nodes < s->plan.nodes; c->n_nodes++) {
		const unsigned at = (unsigned)((run->on->at + c->n_nodes) % s->plan.nodes);

		c->nodes[c->n_nodes] = host_node(s, at);
		c->nodes[c->n_nodes].port = s->moves->files[run->on->at].ports[at];
	}
	host_boot_at(run->blocking.host, run->on);
	blocking_attach(&run->blocking);
	return c;
}

static int restart_by_events(const struct host *h, enum runner_action action,
                             enum host_program program, struct rfs_err *err)
{
	struct sim_node *v = ((struct raftctl_run *)h->machine_ctx)->on;

	if (program != HOST_NODE)
		return 0;
	if (action == RUNNER_STOP && v->up)
		node_crash(v, END_KILL);
	if (action == RUNNER_START)
		sim_post(v->sim, 1, SIM_RESTART, v->at);
	return action == RUNNER_CHECK && !v->up ? rfs_err_set(err, -EIO, "the node has failed") : 0;
}

static void run_command(void *move_command)
{
	struct move_command *command = move_command;
	struct raftctl_run *run = &command->run;
	struct host_machine machine = *run->host.machine;

	machine.connect = connect_as_listed;
	run->host.machine = &machine;
	run->host.runner = restart_by_events;
	run->blocking.roster = &cert_host_of(run->on)->roster;
	sim_trace(run->on->sim, "host %u: runs raftctl move", run->on->at + 1);
	run_move(run, command->port);
	if (run->err.code == -ENOTUNIQ)
		sim_fail(run->on->sim, "raftctl move takes host %u for a clone", run->on->at + 1);
	if (run->err.code != 0)
		sim_trace(run->on->sim, "host %u: refuses: %s", run->on->at + 1, run->err.msg);
	command->is_running = false;
}

/* Only `raftctl init` and `raftctl join` set up a host for this command, and such hosts have certificates. */
static bool has_raftctl_move(const struct sim_node *v)
{
	return v->sim->certs != NULL && v->up;
}

static void start_command(struct sim_node *v, uint16_t port)
{
	struct move_command *command = &v->sim->moves->commands[v->at];
	struct sim_host *h = command->run.blocking.host;

	kill_command(command);
	machines_begin_on(&command->run, v,
	                  h != NULL ? h : host_new(v->sim, "move", v->at + 1, 1000));
	command->port = port;
	command->is_running = true;
	blocking_spawn(&command->run.blocking, run_command, command);
}

/* ---- the faults ---- */

/* Move all nodes at once. About half of them take over the old address of another node. */
static void move_all(struct sim *s, const struct sim_node *contact)
{
	struct sim_moves *ms = s->moves;
	uint16_t free_port = ++ms->last_port;

	sim_trace(s, "all nodes move, and node %u is their contact", contact->at + 1);
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		uint16_t old = s->nodes[i].port;

		move_node(&s->nodes[i], free_port);
		free_port = rng_permille(&ms->rng, 500) ? old : ++ms->last_port;
	}
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		ms->files[i].ports[i] = s->nodes[i].port;
		ms->files[i].contact = contact->port;
		ms->files[i].contact_node = contact;
	}
}

/* A running `raftctl move` has its new port, although its node may not listen there yet. */
static bool is_port_free(struct sim *s, uint16_t port)
{
	if (moves_find_node(s, port) != NULL)
		return false;
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		if (s->moves->commands[i].is_running && s->moves->commands[i].port == port) {
			sim_trace(s, "node %u: has reserved port %u", i + 1, port);
			return false;
		}
	}
	return true;
}

static void move_some(struct sim *s)
{
	struct sim_moves *ms = s->moves;
	struct sim_node *v = &s->nodes[rng_below(&ms->rng, s->plan.nodes)];
	uint16_t port = (uint16_t)rng_between(&ms->rng, 1, ms->last_port);

	if (rng_permille(&ms->rng, 400)) {
		move_all(s, v);
	} else if (has_raftctl_move(v) && rng_permille(&ms->rng, 500)) {
		start_command(v, ++ms->last_port);
	} else {
		move_node(v, is_port_free(s, port) ? port : ++ms->last_port);
		moves_update_file(v);
	}
	tell_clients(s);
}

static bool has_left(const struct cert_host *h)
{
	return !watch_is_member(h) ||
	       !roster_lists(&h->sim->certs->roster, &h->cert.name, h->cert.key);
}

/* A witness has no key of the authority and gets no introduction, so a node that has missed its join refuses it. */
static bool is_unknown_witness(const struct sim_node *v, const struct sim_node *contact)
{
	if (v->sim->certs == NULL || !v->sim->calm || !node_is_witness(contact) ||
	    !watch_is_member(cert_host_of(v)) ||
	    links_trusts(cert_host_of(v), cert_host_of(contact)))
		return false;
	sim_trace(v->sim, "node %u: does not know its contact, a witness", v->at + 1);
	return true;
}

static bool has_useless_contact(const struct sim_node *v)
{
	struct sim *s = v->sim;
	const struct sim_node *contact = s->moves->files[v->at].contact_node;

	if (contact == NULL || contact == v)
		return false;
	if (contact->port != s->moves->files[v->at].contact && v->conf_now.n_voters == 0)
		return EXCUSED(HOST_KNOWS_NO_ADDRESS);
	if (contact->lost || contact->absent || is_unknown_witness(v, contact) ||
	    (s->certs != NULL && has_left(cert_host_of(contact))) ||
	    (contact->up && members_is_removed(contact->replica->members)))
		return EXCUSED(HOST_KNOWS_NO_ADDRESS);
	return false;
}

/* Give each host whose contact cannot help the addresses of all nodes: with `raftctl move`, or else by hand. */
static void replace_useless_contacts(void *sim)
{
	struct sim *s = sim;

	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (s->moves->commands[v->at].is_running || !has_useless_contact(v))
			continue;
		if (has_raftctl_move(v)) {
			start_command(v, 0);
			continue;
		}
		s->moves->files[v->at].contact_node = NULL;
		moves_update_file(v);
		if (v->up)
			moves_node_started(v);
	}
	sim_after(s, CONTACT_CHECK_US, replace_useless_contacts, s);
}

void moves_work(struct sim *s)
{
	if (may_move(s))
		move_some(s);
	if (!s->calm)
		sim_post(s, rng_below(&s->moves->rng, 2 * s->plan.move_every_us), SIM_MOVES, 0);
}
