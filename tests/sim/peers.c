/* In a run with simulated lines (lines.h), carries each connection between two nodes (connections.h) over a pipe
 * (pipe.h). */
#include <errno.h>
#include <stdlib.h>
#include "../../src/base/check.h"
#include "connections.h"
#include "host.h"
#include "pipe.h"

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

	if (!has_same_sender(p) || p->to->life != p->to_life || !connection_greet(p->from, p->to))
		pipe_end(p->pipe, 0);
}

static void on_frame(void *peer, unsigned from_end, const struct frame *f)
{
	const struct sim_peer *p = peer;
	void *m = wire_get(f, NULL);

	rfs_check(m != NULL && from_end == 0);
	if (has_same_sender(p) && connection_is_up(p->from, p->to))
		net_post(p->from, p->to->id, &(struct wire_message){f->type, .any = m}, 0);
	free(m);
}

static void on_end(void *peer, int code)
{
	struct sim_peer *p = peer;

	p->pipe = NULL;
	p->end_code = code;
	if (has_same_sender(p))
		connection_reset(p->from, p->to);
}

void peers_hang_up(const struct sim_node *from, raft_id to)
{
	if (peer_of(from, to)->pipe != NULL)
		pipe_end(peer_of(from, to)->pipe, 0);
}

bool peers_have_pipe(const struct sim_node *from, raft_id to)
{
	if (peer_of(from, to)->from_life != from->life)
		peers_hang_up(from, to);
	return peer_of(from, to)->pipe != NULL;
}

void peers_dial(struct sim_node *from, struct sim_node *to)
{
	static const struct pipe_handler handler = {check_machines, on_ready, on_frame, on_end};
	struct sim_peer *p = peer_of(from, to->id);

	*p = (struct sim_peer){from, to, from->life, to->life, .end_code = p->end_code};
	p->pipe = pipe_dial(from->sim, from->at, to->at, &handler, p);
}

/* ---- sending, and the callbacks of struct replica_links ---- */

bool peers_are_connected(const struct sim_node *from, raft_id to)
{
	const struct sim_peer *p = peer_of(from, to);

	return p->pipe != NULL && pipe_is_ready(p->pipe) && has_same_sender(p);
}

bool peers_are_hindered(const struct sim_node *a, const struct sim_node *b)
{
	const struct pipe *there = peer_of(a, b->id)->pipe, *back = peer_of(b, a->id)->pipe;

	return (there != NULL && pipe_is_hindered(there)) ||
	       (back != NULL && pipe_is_hindered(back));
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

static void send_probe(void *node, raft_id id, enum link_probe kind)
{
	pipe_probe(peer_of(node, id)->pipe, kind);
}

static void close_stuck_pipe(void *node, raft_id id)
{
	pipe_end(peer_of(node, id)->pipe, -ETIMEDOUT);
}

static uint64_t get_arrived_bytes(void *node, raft_id id)
{
	const struct sim_node *v = node;
	const struct sim_peer *p = peer_of(&v->sim->nodes[id - 1], v->id);

	return p->pipe != NULL ? pipe_incomplete_bytes(p->pipe) : 0;
}

const struct replica_links peers_links = {
        .facts = get_facts,
        .backlog = get_backlog,
        .probe = send_probe,
        .reconnect = close_stuck_pipe,
        .report_progress = tcp_report_progress,
        .moved_bytes = tcp_moved_bytes,
        .arrived_bytes = get_arrived_bytes,
};
