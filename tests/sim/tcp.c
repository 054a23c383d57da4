/* Simulates the connections between hosts and nodes. As with TCP, frames arrive once and in order,
 * until the connection ends. They can be seconds late, and can arrive after their sender has given up
 * the connection. A node forwards a connection to its leader as src/node/forward.c does. */
#include <errno.h>
#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "api_clients.h"
#include "availability.h"
#include "certs.h"
#include "host.h"
#include "moves.h"
#include "pipe.h"
#include "programs.h"
#include "users.h"
#include "witness.h"

#define CONNECT_US 2000000u /* net_limits.connect_timeout_ms */

/* One direction of a connection. Each simulator event for it delivers the next item: first the handshake, then the
 * frames, and finally the end of the stream. */
struct stream {
	struct buf bytes;
	size_t delivered;   /* bytes */
	uint64_t latest_us; /* the time of the last delivery that is scheduled */
	bool greeted;       /* the handshake has arrived */
	bool shut;          /* the sender has closed its side */
	bool ended;         /* the receiver accepts nothing more */
};

struct client_conn {
	struct sim_host *host;
	/* The node that the client has connected to, and the node that answers. They differ if `dialed` forwards the
	 * connection to its leader. */
	struct sim_node *dialed, *node;
	uint64_t host_life, dialed_life, node_life;
	bool forward;
	struct buf with_hello; /* the frames that follow the hello */
	bool was_accepted;     /* by the kernel of `dialed`, even if the node is paused */
	struct pipe *pipe; /* in a run with lines, frames cross it before they enter `streams` */
	/* The state that the replica of `node` keeps for this client; NULL until the first frame arrives. */
	struct replica_client *client;
	struct stream streams[HOST_DIRECTIONS];
	uint64_t n_requests, n_replies; /* that the client has sent, and received */
	bool closed;                    /* the client has closed the connection */
	/* A copy of a reply that has allowed the client to cache data. repeat_grant() delivers it again later, to test
	 * duplicated messages. */
	struct buf grant;
	struct client_conn *next;
};

static void deliver_to_host(void *ctx);

/* ---- the two directions of a connection ---- */

static bool strikes_less_often(struct sim *s, const uint64_t *setting, uint64_t divisor)
{
	const bool strikes = sim_chance(s, *setting / divisor);

	if (strikes)
		sim_note_fault(s, setting);
	return strikes;
}

static void post_delivery(struct client_conn *c, enum host_direction d)
{
	struct sim *s = c->host->sim;
	struct stream *st = &c->streams[d];
	uint64_t at_us = c->host->cut_until_us[d][c->dialed->at];

	at_us = (at_us > s->now_us ? at_us : s->now_us) + net_delay(s);
	/* Delay frames less often than messages between nodes, because a late frame also delays all later ones. */
	if (strikes_less_often(s, &s->plan.slow_message, 2))
		at_us += rng_below(&s->rng, 500000);
	if (strikes_less_often(s, &s->plan.old_message, 4))
		at_us += rng_below(&s->rng, 5000000);
	if (at_us > st->latest_us)
		st->latest_us = at_us;
	if (st->latest_us > s->now_us + s->plan.delay_max_us)
		availability_interrupt(c->host, st->latest_us - s->now_us);
	if (d == TO_NODE)
		sim_post(s, st->latest_us - s->now_us, SIM_FROM_HOST, c->node->at)->conn = c;
	else
		host_after(c->host, st->latest_us - s->now_us, deliver_to_host, c);
}

static void shut_stream(struct client_conn *c, enum host_direction d)
{
	struct stream *st = &c->streams[d];

	if (c->pipe != NULL)
		pipe_end(c->pipe, 0);
	if (!st->shut && !st->ended)
		post_delivery(c, d);
	st->shut = true;
}

/* Take the next frame from the stream. Returns false if there is none. The frame is borrowed until more is added to the
 * stream. */
static bool take_frame(struct stream *st, struct frame *f)
{
	size_t used;

	if (st->delivered == st->bytes.len)
		return false;
	rfs_check(frame_parse(st->bytes.data + st->delivered, st->bytes.len - st->delivered, f,
	                      &used, NULL) == 1);
	st->delivered += used;
	return true;
}

/* Break a connection. The host notices at once. The frames that it has already sent are lost, or reach the
 * node later. */
static void break_conn(struct client_conn *c)
{
	struct sim *s = c->host->sim;

	availability_interrupt(c->host, 0);
	for (unsigned d = 0; d < HOST_DIRECTIONS; d++) {
		if (d == TO_HOST || rng_permille(&s->rng, 300))
			c->streams[d].bytes.len = c->streams[d].delivered;
		shut_stream(c, d);
	}
}

static void put_frame(struct client_conn *c, enum host_direction d, enum frame_type type,
                      const void *message)
{
	struct sim *s = c->host->sim;
	struct stream *st = &c->streams[d];
	/* Break connections more often if the simulation fills the disks. The bugs around full disks only show when
	 * duplicates of requests arrive late. */
	bool breaks = strikes_less_often(s, &s->plan.drop, s->plan.short_us != 0 ? 4 : 16);

	if (st->shut || st->ended)
		return;
	if (st->delivered == st->bytes.len)
		st->delivered = st->bytes.len = 0;
	if (c->pipe != NULL) {
		pipe_send(c->pipe, d, type, message);
	} else {
		if (breaks && d == TO_NODE && st->latest_us < s->now_us)
			st->latest_us = s->now_us + rng_below(&s->rng, 1500000);
		wire_put(&st->bytes, type, message);
		post_delivery(c, d);
	}
	if (breaks)
		break_conn(c);
}

/* ---- the host's side of a connection ---- */

static void report_end(struct client_conn *c, int code, const char *why)
{
	struct rfs_err err = {0};

	if (c->streams[TO_HOST].ended)
		return;
	c->streams[TO_HOST].ended = true;
	shut_stream(c, TO_NODE);
	if (!c->closed)
		(void)rfs_err_set(&err, code, "%s", why);
	err.is_stranger = code == RFS_EIDENTITY; /* as in a TLS handshake with the wrong node */
	sim_trace(c->host->sim, "%s: connection to node %llu: %s", c->host->name,
	          ull(c->dialed->id), why);
	client_disconnected(c->host->client, c, &err);
}

static void deliver_to_host(void *ctx)
{
	struct client_conn *c = ctx;
	struct stream *st = &c->streams[TO_HOST];
	struct frame f;

	if (st->ended || c->closed)
		return;
	if (!st->greeted && c->streams[TO_NODE].greeted) {
		st->greeted = true;
		client_connected(c->host->client, c, c->dialed->id);
	} else if (take_frame(st, &f)) {
		c->n_replies += f.type == FRAME_REPLY;
		client_receive(c->host->client, c, &f);
	} else {
		report_end(c, st->greeted ? -ECONNRESET : -ECONNREFUSED, "reset");
	}
}

static void time_out_hello(void *ctx)
{
	struct client_conn *c = ctx;

	if (!c->streams[TO_HOST].greeted)
		report_end(c, -ETIMEDOUT, "no hello");
}

static void refuse_address(void *ctx)
{
	report_end(ctx, -ECONNREFUSED, "no node has this address");
}

static void refuse_identity(void *ctx)
{
	report_end(ctx, RFS_EIDENTITY, "another node has this address");
}

static int check_machines(void *conn)
{
	const struct client_conn *c = conn;

	return c->streams[TO_HOST].ended ? -ETIMEDOUT : node_take_packet(c->dialed, c->dialed_life);
}

static void on_pipe_ready(void *conn)
{
	struct client_conn *c = conn;

	post_delivery(c, TO_NODE);
	host_after(c->host, CONNECT_US * 1000 / c->host->rate, time_out_hello, c);
}

static void on_pipe_frame(void *conn, unsigned from_end, const struct frame *f)
{
	struct client_conn *c = conn;

	buf_put(&c->streams[from_end].bytes, f->payload - FRAME_HEADER_BYTES,
	        FRAME_HEADER_BYTES + f->len);
	post_delivery(c, from_end);
}

static void on_pipe_end(void *conn, int)
{
	shut_stream(conn, TO_HOST);
}

static const struct pipe_handler pipe_handler = {check_machines, on_pipe_ready, on_pipe_frame,
                                                 on_pipe_end};

struct link_facts tcp_facts(const struct client_conn *c)
{
	struct link_facts facts = {.is_accepted = c->streams[TO_HOST].greeted};

	if (c->pipe != NULL)
		facts = pipe_facts(c->pipe);
	facts.run = c->dialed_life;
	return facts;
}

void tcp_probe(struct client_conn *c)
{
	if (c->pipe != NULL)
		pipe_probe(c->pipe, LINK_PROBE_BOTH_WAYS);
}

struct client_conn *tcp_dial(void *host, const struct client_dial *to)
{
	struct client_conn *c = mem_zalloc(sizeof(*c));
	struct sim_host *h = host;
	struct sim_node *v = moves_find_node(h->sim, to->port);

	c->host = h;
	c->host_life = h->life;
	c->dialed = c->node = v != NULL ? v : h->sim->nodes;
	c->forward = to->forward;
	if (to->status_id != 0)
		wire_put(&c->with_hello, FRAME_STATUS_REQUEST,
		         &(struct wire_status_request){.id = to->status_id});
	c->next = h->conns;
	h->conns = c;
	if (v == NULL || (to->node != 0 && to->node != v->id) ||
	    (node_is_witness(v) && !to->is_for_status)) {
		c->streams[TO_NODE].ended = true;
		host_after(h, net_delay(h->sim), v == NULL ? refuse_address : refuse_identity, c);
		return c;
	}
	c->dialed_life = v->life;
	if (h->sim->lines != NULL)
		c->pipe = pipe_dial(h->sim, h->line, v->at, &pipe_handler, c);
	else
		on_pipe_ready(c);
	return c;
}

void tcp_send(struct client_conn *c, enum frame_type type, const void *message)
{
	const struct wire_request *q = message;

	if (c->host->client == NULL)
		return; /* the client is being freed, so nothing is sent any more */
	rfs_check(c->streams[TO_HOST].greeted && !c->streams[TO_HOST].ended);
	if (type == FRAME_REQUEST)
		programs_check_sent(c->host, q);
	if (type == FRAME_REQUEST)
		sim_trace(c->host->sim,
		          "%s: sends request %llu (%s, session %llu, number %llu) to node %llu",
		          c->host->name, ull(q->id), fs_op_name(q->op.kind), ull(q->session),
		          ull(q->seq), ull(c->node->id));
	if (type == FRAME_REQUEST) {
		watch_rights_sent(c->host, q);
		availability_note_session(c->host, q->session);
		c->n_requests++;
	}
	put_frame(c, TO_NODE, type, message);
}

void tcp_send_with_hello(struct client_conn *c, enum frame_type type, const void *message)
{
	if (type == FRAME_REQUEST) {
		programs_check_sent(c->host, message);
		watch_rights_sent(c->host, message);
	}
	wire_put(&c->with_hello, type, message);
}

void tcp_forge(struct sim_host *h, bool to_leader, enum frame_type type, const void *message)
{
	struct client_conn *chosen = NULL;
	uint64_t n = 0;

	for (struct client_conn *c = h->conns; c != NULL; c = c->next)
		if (c->streams[TO_HOST].greeted && !c->streams[TO_HOST].ended && !c->closed &&
		    (!to_leader || node_leads(c->node)) && rng_below(&h->sim->rng, ++n) == 0)
			chosen = c;
	if (chosen != NULL)
		tcp_send(chosen, type, message);
}

static void finish_close(void *ctx)
{
	report_end(ctx, 0, "closed");
}

void tcp_close(struct client_conn *c)
{
	if (!c->closed)
		host_after(c->host, 1, finish_close, c);
	c->closed = true;
	shut_stream(c, TO_NODE);
}

bool tcp_was_accepted(const struct client_conn *c)
{
	return c->was_accepted;
}

bool tcp_is_connected(const struct sim_host *h, const struct sim_node *v)
{
	for (const struct client_conn *c = h->conns; c != NULL; c = c->next)
		if (c->dialed == v && c->dialed_life == v->life && c->streams[TO_HOST].greeted &&
		    !c->streams[TO_HOST].ended)
			return true;
	return false;
}

bool tcp_is_hindered(const struct sim_host *h, const struct sim_node *leader)
{
	for (const struct client_conn *c = h->conns; c != NULL; c = c->next)
		if ((c->node == leader || c->n_requests > c->n_replies) && c->pipe != NULL &&
		    pipe_is_hindered(c->pipe))
			return true;
	return false;
}

void tcp_break_all(struct sim_host *h)
{
	for (struct client_conn *c = h->conns; c != NULL; c = c->next)
		if (!c->streams[TO_HOST].ended)
			break_conn(c);
}

void tcp_end_all(struct sim_host *h, bool silently)
{
	for (struct client_conn *c = h->conns; c != NULL; c = c->next) {
		c->streams[TO_HOST].ended = true;
		if (!silently)
			shut_stream(c, TO_NODE);
	}
}

void tcp_free_all(struct sim_host *h)
{
	while (h->conns != NULL) {
		struct client_conn *c = h->conns;

		h->conns = c->next;
		for (unsigned d = 0; d < HOST_DIRECTIONS; d++)
			buf_free(&c->streams[d].bytes);
		buf_free(&c->with_hello);
		buf_free(&c->grant);
		free(c);
	}
}

/* ---- the node's side of a connection ---- */

static void reset_by_node(struct client_conn *c)
{
	c->streams[TO_NODE].ended = true;
	shut_stream(c, TO_HOST);
}

void tcp_node_killed(struct sim_node *v)
{
	for (const struct sim_host *h = v->sim->hosts; h != NULL; h = h->next)
		for (struct client_conn *c = h->conns; c != NULL; c = c->next)
			if (c->streams[TO_NODE].greeted && (c->node == v || c->dialed == v))
				shut_stream(c, TO_HOST);
}

void tcp_drop_clients(struct sim_node *v)
{
	for (const struct sim_host *h = v->sim->hosts; h != NULL; h = h->next)
		for (struct client_conn *c = h->conns; c != NULL; c = c->next) {
			if (c->node != v || c->node_life != v->life || c->client == NULL ||
			    c->streams[TO_NODE].ended)
				continue;
			reset_by_node(c);
			replica_lost_client(c->client);
		}
}

bool tcp_reaches_node(const struct sim_event *e)
{
	struct client_conn *c = e->conn;
	const struct stream *st = &c->streams[TO_NODE];
	const struct sim_node *v = c->node;

	if (st->ended || (c->host->firewall >> c->dialed->at & 1) != 0)
		return false;
	c->was_accepted |= v->up && c->host->cut_until_us[TO_HOST][v->at] <= v->sim->now_us;
	if (v->up && (!st->greeted || v->life == c->node_life))
		return true;
	/* A running kernel resets the connection; a machine without power does not answer. */
	if (v->up || v->end == END_KILL)
		reset_by_node(c);
	return false;
}

/* The node to which `v` forwards connections now; NULL: none. */
static struct sim_node *forwards_to(const struct sim_node *v)
{
	struct sim *s = v->sim;
	raft_id leader = node_takes_part(v) ? raft_get_status(v->raft).leader : 0;

	if (leader == 0 || s->blocked[v->at][leader - 1] || s->blocked[leader - 1][v->at])
		return NULL;
	if (s->lines != NULL && leader != v->id && !peers_are_connected(v, leader))
		return NULL;
	return s->nodes[leader - 1].up ? &s->nodes[leader - 1] : NULL;
}

static bool has_lost_forwarder(const struct client_conn *c)
{
	return c->node != c->dialed &&
	       (c->dialed->life != c->dialed_life || forwards_to(c->dialed) != c->node);
}

static void accept_conn(struct client_conn *c)
{
	struct sim_node *v = c->forward ? forwards_to(c->dialed) : c->dialed;
	struct frame f;

	if (v == NULL || c->streams[TO_NODE].shut ||
	    (c->host->files != NULL && !links_can_visit(c->host->files, c->dialed))) {
		reset_by_node(c);
		return;
	}
	c->host->sim->totals.forwarded += v != c->dialed;
	c->streams[TO_NODE].greeted = true;
	c->node = v;
	c->node_life = v->life;
	c->dialed_life = c->dialed->life;
	post_delivery(c, TO_HOST);
	for (struct stream first = {.bytes = c->with_hello}; take_frame(&first, &f);)
		on_pipe_frame(c, TO_NODE, &f);
}

static void receive_frame(struct sim_node *v, struct client_conn *c, const struct frame *f)
{
	struct rfs_err err = {0};
	void *m = wire_get(f, &err);

	if (c->client == NULL) {
		c->client = replica_add_client(v->replica, c, c->host->right, c->host->id,
		                               c->host->name);
		if (c->host->is_author)
			replica_identify_client(c->client, "", c->host->name, 0);
		if (c->host->files != NULL)
			replica_identify_client(c->client, c->host->files->cert.key, "", 0);
	}
	if (m != NULL && f->type == FRAME_REQUEST)
		watch_rights_received(v, c->host, c->host_life, m);
	if (m == NULL || replica_receive_request(
	                         c->client, &(struct wire_message){f->type, .any = m}, &err) != 0)
		sim_fail(v->sim, "node %u refuses a message of %s: %s", v->at + 1, c->host->name,
		         err.msg);
	watch_rights_received(v, c->host, c->host_life, NULL);
	free(m);
}

void tcp_take(struct sim_node *v, const struct sim_event *e)
{
	struct client_conn *c = e->conn;
	struct stream *st = &c->streams[TO_NODE];
	struct frame f;

	if (st->ended)
		return;
	if (!st->greeted) {
		accept_conn(c);
	} else if (!has_lost_forwarder(c) && take_frame(st, &f)) {
		receive_frame(v, c, &f);
	} else {
		reset_by_node(c);
		if (c->client != NULL)
			replica_lost_client(c->client);
	}
}

/* Cache leases must also work if messages are duplicated, although TCP never does that. So a reply that permits caching
 * sometimes arrives once more, at the worst moment: after the next revocation. */
static void repeat_grant(struct client_conn *c, const struct wire_message *m)
{
	struct sim *s = c->host->sim;
	struct stream *st = &c->streams[TO_HOST];

	if (m->type == FRAME_REPLY && m->reply->grant.inodes_len > 0 &&
	    sim_strikes(s, &s->plan.duplicate)) {
		buf_clear(&c->grant);
		wire_put(&c->grant, m->type, m->any);
	} else if (m->type == FRAME_REVOKE && c->grant.len > 0 && !st->shut && !st->ended) {
		buf_put(&st->bytes, c->grant.data, c->grant.len);
		buf_clear(&c->grant);
		post_delivery(c, TO_HOST);
	}
}

static bool is_without_store(const struct wire_message *m)
{
	const int err = m->type == FRAME_REPLY ? m->reply->result.err : 0;

	return err == RFS_ENOTLEADER || err == RFS_EUNKNOWN || err == RFS_ESHUTDOWN ||
	       m->type == FRAME_STATUS || m->type == FRAME_ADMIN_REPLY || m->type == FRAME_ROSTER;
}

void tcp_answer(void *node, void *conn, const struct wire_message *m)
{
	const struct sim_node *v = node;
	struct client_conn *c = conn;

	if (api_node_take_reply(v, conn, m))
		return;
	if (m->type == FRAME_REPLY)
		sim_trace(v->sim, "node %u: answers request %llu of %s with %d", v->at + 1,
		          ull(m->reply->id), c->host->name, m->reply->result.err);
	if (m->type == FRAME_REPLY)
		availability_note_reply(c->host, m->reply->result.err);
	if (v->up && replica_is_damaged(v->replica) && !is_without_store(m))
		sim_fail(v->sim, "node %u answers from its damaged store", v->at + 1);
	if (v->up && replica_is_diverged(v->replica) && !is_without_store(m))
		sim_fail(v->sim, "node %u answers, although it is diverged", v->at + 1);
	if (!watch_rights_answered(v, c->host, c->host_life, m))
		return;
	if (has_lost_forwarder(c))
		shut_stream(c, TO_HOST);
	put_frame(c, TO_HOST, m->type, m->any);
	repeat_grant(c, m);
}

/* NULL: the connection crosses no line. */
static struct pipe *find_pipe(const struct sim_node *v, void *conn)
{
	return v->sim->lines != NULL && !links_is_visit(v->sim, conn) && !api_node_is_link(v, conn)
	               ? ((struct client_conn *)conn)->pipe
	               : NULL;
}

size_t tcp_unsent_bytes(void *node, void *conn)
{
	struct pipe *pipe = find_pipe(node, conn);

	return pipe != NULL ? pipe_backlog(pipe, TO_HOST)->bytes : 0;
}

uint64_t tcp_moved_bytes(void *node, void *conn)
{
	const struct pipe *pipe = find_pipe(node, conn);

	return pipe != NULL ? pipe_moved_bytes(pipe) : 0;
}

void tcp_report_progress(void *node, void *conn)
{
	struct pipe *pipe = find_pipe(node, conn);

	if (pipe != NULL)
		pipe_report_progress(pipe);
}
