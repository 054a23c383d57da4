/* Keeps a pipe from each running node to each other one, as src/node/peer.c keeps connections. */
#include <errno.h>
#include <stdlib.h>
#include "../../src/base/check.h"
#include "host.h"
#include "pipe.h"

#define DIAL_EVERY_US 200000u

static struct sim_peer *peer_of(const struct sim_node *from, raft_id to)
{
	return &from->sim->lines->peers[from->at][to - 1];
}

static bool has_same_sender(const struct sim_peer *p)
{
	return p->from->up && p->from->life == p->from_life;
}

/* ---- events of a pipe ---- */

static int check_machines(void *peer)
{
	const struct sim_peer *p = peer;

	if (p->from->sim->blocked[p->from->at][p->to->at])
		return -ETIMEDOUT;
	return node_take_packet(p->to, p->to_life);
}

static void on_ready(void *peer)
{
	struct sim_peer *p = peer;

	if (!has_same_sender(p) || p->from->paused) {
		pipe_end(p->pipe, 0);
		return;
	}
	sim_trace(p->from->sim, "node %u: is connected to node %u", p->from->at + 1, p->to->at + 1);
	p->was_ready = true;
	net_reconnect(p->from, p->to->at);
	node_begin_turn(p->from);
	replica_reached_node(p->from->replica, p->to->id);
	node_end_turn(p->from);
}

static void on_frame(void *peer, unsigned from_end, const struct frame *f)
{
	const struct sim_peer *p = peer;
	void *m = wire_get(f, NULL);

	rfs_check(m != NULL && from_end == 0);
	if (has_same_sender(p))
		net_post(p->from, p->to->id, &(struct wire_message){f->type, .any = m}, 0);
	free(m);
}

static void on_end(void *peer, int code)
{
	struct sim_peer *p = peer;

	p->pipe = NULL;
	p->end_code = code;
	if (!p->was_ready || !has_same_sender(p) || p->from->paused)
		return;
	sim_trace(p->from->sim, "node %u: has lost its connection to node %u: %s", p->from->at + 1,
	          p->to->at + 1, rfs_strerror(code));
	node_begin_turn(p->from);
	replica_lost_node(p->from->replica, p->to->id);
	node_end_turn(p->from);
}

static void keep_connected(struct sim_node *from, struct sim_node *to)
{
	static const struct pipe_handler handler = {check_machines, on_ready, on_frame, on_end};
	struct sim_peer *p = peer_of(from, to->id);

	if (p->pipe != NULL && !has_same_sender(p))
		pipe_end(p->pipe, 0);
	if (p->pipe != NULL || !node_takes_part(from))
		return;
	*p = (struct sim_peer){from, to, from->life, to->life, .end_code = p->end_code};
	p->pipe = pipe_dial(from->sim, from->at, to->at, &handler, p);
}

static void dial_all(void *sim)
{
	struct sim *s = sim;

	for (unsigned from = 0; from < s->plan.nodes; from++)
		for (unsigned to = 0; to < s->plan.nodes; to++)
			if (from != to)
				keep_connected(&s->nodes[from], &s->nodes[to]);
	sim_after(s, DIAL_EVERY_US, dial_all, s);
}

void peers_start_dialing(struct sim *s)
{
	sim_after(s, 1, dial_all, s);
}

/* ---- what the replica asks for ---- */

bool peers_are_connected(const struct sim_node *from, raft_id to)
{
	const struct sim_peer *p = peer_of(from, to);

	return p->pipe != NULL && pipe_is_ready(p->pipe) && has_same_sender(p);
}

void peers_put(const struct sim_node *from, raft_id to, const struct wire_message *m)
{
	if (peers_are_connected(from, to))
		pipe_send(peer_of(from, to)->pipe, 0, m->type, m->any);
}

static struct link_facts get_facts(void *node, raft_id id)
{
	const struct sim_peer *p = peer_of(node, id);
	struct link_facts facts = {0};

	if (p->pipe != NULL && has_same_sender(p))
		facts = pipe_facts(p->pipe);
	facts.end_code = p->end_code;
	facts.run = p->to_life;
	return facts;
}

static struct backlog *get_backlog(void *node, raft_id id)
{
	return peers_are_connected(node, id) ? pipe_backlog(peer_of(node, id)->pipe, 0) : NULL;
}

static void send_probe(void *node, raft_id id)
{
	pipe_probe(peer_of(node, id)->pipe, false);
}

static void close_stuck_pipe(void *node, raft_id id)
{
	pipe_end(peer_of(node, id)->pipe, -ETIMEDOUT);
}

const struct replica_links peers_links = {
        .facts = get_facts,
        .backlog = get_backlog,
        .probe = send_probe,
        .reconnect = close_stuck_pipe,
        .report_progress = tcp_report_progress,
};
