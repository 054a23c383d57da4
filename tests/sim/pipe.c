/* Splits a byte stream into packets, and retransmits lost packets with exponential backoff. The model has no congestion
 * control, so everything that a sender writes goes straight into the line's queue. */
#include "pipe.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/wire/link/quality.h"

#define RETRY_US     200000u /* Linux retransmits after this time plus one round trip */
#define SYN_RETRY_US 1000000u
#define CONNECT_US   2000000u /* net_limits.connect_timeout_ms */

/* The sizes in bytes of the messages that the two ends send alternately to set up a connection: SYN, SYN-ACK, the TLS
 * handshake if any, and the hellos. 0 ends each list. */
static const size_t plain_greetings[] = {1, 1, 100, 100, 0};
static const size_t tls_greetings[] = {1, 1, 300, 1500, 1400, 100, 0};

struct packet {
	struct flow *flow;
	size_t bytes;
	enum { PACKET_TRAVELS, PACKET_LOST, PACKET_ARRIVED } state;
	bool will_arrive;
	bool was_hindered; /* a poor line has queued, delayed or dropped it */
	struct packet *prev, *next;
};

/* One end of a pipe, and the bytes that this end sends. */
struct flow {
	struct pipe *pipe;
	struct sim_line *line;
	struct pacer pacer;
	struct buf frames;
	bool will_flush;
	struct buf stream; /* the bytes that the other end has not consumed yet */
	/* How many bytes of `stream` were put into packets, and how many arrived in order. */
	size_t cut, arrived;
	struct packet *packets; /* a list that begins with the oldest packet that has not arrived */
	unsigned retries;       /* how often that oldest packet was retransmitted */
	uint64_t missing_us;    /* when that packet was first lost; 0: it is not lost */
	uint64_t way_us;        /* a moving average of the one-way delay */
	struct link_facts facts;
};

struct pipe {
	struct sim *sim;
	const struct pipe_handler *handler;
	void *ctx;
	uint64_t number, heard_us;
	const size_t *greetings;
	unsigned n_greeted;
	bool has_ended;
	int code;
	struct flow flows[2];
	/* On a host without a node, each pipe has its own uplink state. */
	struct uplink client_uplink;
	struct pipe *next;
};

static void take_packet(void *packet);

static struct flow *other_of(const struct flow *f)
{
	return &f->pipe->flows[f == f->pipe->flows];
}

static uint64_t round_trip_us(const struct pipe *p)
{
	return p->flows[0].way_us + p->flows[1].way_us;
}

static uint64_t now_ms(const struct pipe *p)
{
	return p->sim->now_us / 1000;
}

/* ---- sending ---- */

static void send_packet(void *packet)
{
	struct packet *k = packet;
	struct flow *f = k->flow;
	struct pipe *p = f->pipe;
	uint64_t us;

	if (p->has_ended)
		return;
	f->facts.packets++;
	f->facts.lost_packets += k->state == PACKET_LOST;
	k->state = PACKET_TRAVELS;
	k->will_arrive = lines_carry(p->sim, f->line, other_of(f)->line, p->number, k->bytes, &us);
	k->was_hindered |= line_is_poor(f->line) || line_is_poor(other_of(f)->line);
	if (k->will_arrive)
		f->way_us = f->way_us != 0 ? (7 * f->way_us + us) / 8 : us;
	sim_after(p->sim, us, take_packet, k);
}

static void flush_flow(void *flow)
{
	struct flow *f = flow;

	f->will_flush = false;
	while (pacer_send(&f->pacer, &f->frames, &f->stream, now_ms(f->pipe)))
		continue;
	while (f->cut < f->stream.len) {
		struct packet *k = mem_alloc(sizeof(*k));

		*k = (struct packet){.flow = f,
		                     .bytes = min_u64(f->stream.len - f->cut, LINE_PACKET_BYTES)};
		f->cut += k->bytes;
		DL_APPEND(f->packets, k);
		send_packet(k);
	}
}

/* Send the queued frames in a later event, so that all frames of one event loop turn can share packets. */
static void flush_soon(struct flow *f)
{
	if (!f->will_flush && !f->pipe->has_ended)
		sim_after(f->pipe->sim, 1, flush_flow, f);
	f->will_flush = true;
}

static void send_greeting(struct pipe *p)
{
	struct flow *f = &p->flows[p->n_greeted % 2];
	const size_t start = frame_begin(&f->stream), bytes = p->greetings[p->n_greeted];

	memset(buf_reserve(&f->stream, bytes), 0, bytes);
	f->stream.len += bytes;
	frame_end(&f->stream, start, FRAME_HELLO);
	flush_soon(f);
}

/* Retransmit the lost packets. Once a retransmission has failed, send only the first lost packet, as TCP does. */
static void retransmit(void *flow)
{
	const struct flow *f = flow;
	struct packet *k;

	DL_FOREACH (f->packets, k)
		if (k->state == PACKET_LOST && (k == f->packets || f->retries <= 1))
			send_packet(k);
}

static void plan_retransmission(struct flow *f, bool was_just_lost)
{
	struct pipe *p = f->pipe;
	const uint64_t first_us = p->n_greeted < 2 ? SYN_RETRY_US : RETRY_US + round_trip_us(p);
	const uint64_t pause_us = (first_us << f->retries++) - min_u64(f->way_us, first_us);

	if (f->missing_us == 0)
		f->missing_us = p->sim->now_us;
	if (f->retries > 1 && pipe_is_ready(p))
		p->sim->lines->lost_twice_us = p->sim->now_us;
	if (p->sim->now_us - f->missing_us > LINE_UNACKED_US)
		pipe_end(p, -ETIMEDOUT);
	/* If the packet was lost earlier, the ACK of its predecessor triggers the retransmission. */
	else
		sim_after(p->sim, was_just_lost ? pause_us : other_of(f)->way_us, retransmit, f);
}

/* ---- receiving ---- */

static void take_frame(struct flow *f, struct frame frame)
{
	struct pipe *p = f->pipe;
	struct flow *back = other_of(f);
	struct buf whole = {0};
	int rc;

	if (frame.type == FRAME_HELLO) {
		p->heard_us = p->sim->now_us;
		window_expect_round_trip(&f->pacer.window, round_trip_us(p) / 1000);
		window_expect_round_trip(&back->pacer.window, round_trip_us(p) / 1000);
		if (p->greetings[++p->n_greeted] != 0)
			send_greeting(p);
		else
			p->handler->on_ready(p->ctx);
		return;
	}
	p->sim->totals.pieces += frame.type == FRAME_PIECE;
	rc = pacer_receive(&back->pacer, &frame, &whole, &back->stream, now_ms(p), NULL);
	rfs_check(rc >= 0);
	if (rc > 0)
		p->handler->on_frame(p->ctx, f != p->flows, &frame);
	else if (window_is_clogged(&back->pacer.window))
		pipe_end(p, -ECONNABORTED);
	else
		flush_soon(back);
	buf_free(&whole);
}

static void trace_late_packet(const struct flow *f, const struct packet *k)
{
	const struct sim_line *lines = f->pipe->sim->lines->at, *to = other_of(f)->line;

	if (k->was_hindered && !line_is_poor(f->line) && !line_is_poor(to))
		sim_trace(f->pipe->sim, "line %td: is mended, and delivers a %s packet to line %td",
		          f->line - lines + 1, f->retries > 0 ? "retransmitted" : "queued",
		          to - lines + 1);
}

static void deliver_in_order(struct flow *f)
{
	struct packet *k;
	struct frame frame;
	size_t used;

	trace_late_packet(f, f->packets);
	while ((k = f->packets) != NULL && k->state == PACKET_ARRIVED) {
		f->arrived += k->bytes;
		f->facts.acked_bytes += k->bytes;
		DL_DELETE(f->packets, k);
		free(k);
	}
	f->missing_us = f->retries = 0;
	while (frame_parse(f->stream.data, f->arrived, &frame, &used, NULL) == 1) {
		take_frame(f, frame);
		buf_consume(&f->stream, used);
		f->arrived -= used;
		f->cut -= used;
	}
	if (f->packets != NULL && f->packets->state == PACKET_LOST)
		plan_retransmission(f, false);
}

static void take_packet(void *packet)
{
	struct packet *k = packet;
	struct flow *f = k->flow;
	struct pipe *p = f->pipe;
	const int rc = k->will_arrive && !p->has_ended ? p->handler->check(p->ctx) : -ETIMEDOUT;

	if (rc != 0 && rc != -ETIMEDOUT)
		pipe_end(p, rc);
	if (p->has_ended)
		return;
	k->state = rc == 0 ? PACKET_ARRIVED : PACKET_LOST;
	if (k != f->packets)
		other_of(f)->facts.has_had_gap |= rc == 0;
	else if (rc == 0)
		deliver_in_order(f);
	else
		plan_retransmission(f, true);
}

/* ---- opening and closing ---- */

static void check_greetings(void *pipe)
{
	struct pipe *p = pipe;
	const uint64_t slack_ms = quality_slack_of_distance_ms(pipe_facts(p).round_trip_ms);
	const uint64_t until_us = p->heard_us + CONNECT_US + QUALITY_SLACKS * slack_ms * 1000;

	if (p->has_ended || pipe_is_ready(p))
		return;
	if (p->sim->now_us < until_us)
		sim_after(p->sim, until_us - p->sim->now_us, check_greetings, p);
	else
		pipe_end(p, -ETIMEDOUT);
}

struct pipe *pipe_dial(struct sim *s, unsigned from_line, unsigned to_line,
                       const struct pipe_handler *handler, void *ctx)
{
	struct pipe *p = mem_alloc(sizeof(*p));

	*p = (struct pipe){.sim = s,
	                   .handler = handler,
	                   .ctx = ctx,
	                   .number = ++s->lines->n_pipes,
	                   .heard_us = s->now_us,
	                   .greetings = s->seed % 2 == 0 ? tls_greetings : plain_greetings,
	                   .flows = {{.pipe = p, .line = &s->lines->at[from_line]},
	                             {.pipe = p, .line = &s->lines->at[to_line]}}};
	p->flows[0].pacer.window.uplink =
	        from_line < SIM_NODES_MAX ? &s->lines->uplinks[from_line] : &p->client_uplink;
	p->flows[1].pacer.window.uplink = &s->lines->uplinks[to_line];
	LL_PREPEND(s->lines->pipes, p);
	send_greeting(p);
	check_greetings(p);
	return p;
}

static void report_end(void *pipe)
{
	const struct pipe *p = pipe;

	p->handler->on_end(p->ctx, p->code);
}

void pipe_end(struct pipe *p, int code)
{
	if (p->has_ended)
		return;
	p->has_ended = true;
	p->code = code;
	sim_after(p->sim, 1, report_end, p);
}

static void free_flow(struct flow *f)
{
	struct packet *k, *next;

	DL_FOREACH_SAFE (f->packets, k, next)
		free(k);
	pacer_free(&f->pacer);
	buf_free(&f->frames);
	buf_free(&f->stream);
}

void pipes_free(struct pipe *first)
{
	while (first != NULL) {
		struct pipe *p = first;

		first = p->next;
		free_flow(&p->flows[0]);
		free_flow(&p->flows[1]);
		free(p);
	}
}

/* ---- functions that the nodes and clients call ---- */

bool pipe_is_ready(const struct pipe *p)
{
	return !p->has_ended && p->greetings[p->n_greeted] == 0;
}

bool pipe_is_hindered(const struct pipe *p)
{
	const struct packet *k;

	for (unsigned end = 0; end < 2 && !p->has_ended; end++)
		DL_FOREACH (p->flows[end].packets, k)
			if (k->was_hindered)
				return true;
	return false;
}

void pipe_send(struct pipe *p, unsigned from_end, enum frame_type type, const void *message)
{
	wire_put(&p->flows[from_end].frames, type, message);
	flush_soon(&p->flows[from_end]);
}

void pipe_probe(struct pipe *p, enum link_probe kind)
{
	pacer_probe(&p->flows[0].pacer, kind, LINE_PACKET_BYTES, &p->flows[0].stream, now_ms(p));
	flush_soon(&p->flows[0]);
}

void pipe_report_progress(struct pipe *p)
{
	pacer_report_progress(&p->flows[1].stream);
	flush_soon(&p->flows[1]);
}

uint64_t pipe_moved_bytes(const struct pipe *p)
{
	return p->flows[1].pacer.moved_bytes;
}

size_t pipe_incomplete_bytes(const struct pipe *p)
{
	return pacer_incomplete_bytes(&p->flows[1].pacer);
}

struct backlog *pipe_backlog(struct pipe *p, unsigned end)
{
	return &p->flows[end].pacer.backlog;
}

struct link_facts pipe_facts(const struct pipe *p)
{
	const struct flow *f = &p->flows[0];
	struct link_facts facts = f->facts;

	if (p->has_ended || p->n_greeted < 2)
		return (struct link_facts){.connection = p->has_ended ? 0 : p->number};
	facts.connection = p->number;
	facts.is_accepted = true;
	facts.is_retransmitting = f->missing_us != 0 && p->sim->now_us - f->missing_us >= RETRY_US;
	facts.round_trip_ms = (uint32_t)(round_trip_us(p) / 1000);
	if (pipe_is_ready(p))
		pacer_get_facts(&f->pacer, &facts);
	return facts;
}
