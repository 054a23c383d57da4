/* Delays and drops each packet according to the lines of its sender and receiver, and injects faults into the lines. */
#include "lines.h"

#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "pipe.h"

#define HEADER_BYTES    88u /* Ethernet, IP, TCP and TLS */
#define SMALL_BYTES_MAX 1360u
#define NETWORK_US      100u
#define CHANGE_EVERY_US 1500000u

/* ---- packets ---- */

bool line_is_down(const struct sim *s, const struct sim_line *l)
{
	return l->down_us != 0 && s->now_us % (l->up_us + l->down_us) >= l->up_us;
}

bool line_is_poor(const struct sim_line *l)
{
	return l->kbit_s + l->delay_us + l->loss + l->down_us + l->dropped_pipes != 0 ||
	       l->drops_large;
}

static bool lets_pass(struct sim *s, const struct sim_line *l, uint64_t pipe, size_t bytes)
{
	return !line_is_down(s, l) && pipe > l->dropped_pipes &&
	       (bytes <= SMALL_BYTES_MAX || !l->drops_large) &&
	       !rng_permille(&s->lines->rng, l->loss);
}

/* Add a packet to a line's queue, which is busy until *until_us. Returns the time until the packet has left the
 * queue. */
static uint64_t occupy(const struct sim *s, uint64_t kbit_s, uint64_t *until_us, size_t bytes)
{
	if (kbit_s == 0)
		return 0;
	*until_us = max_u64(*until_us, s->now_us) + (bytes + HEADER_BYTES) * 8000 / kbit_s;
	return *until_us - s->now_us;
}

bool lines_carry(struct sim *s, struct sim_line *from, struct sim_line *to, uint64_t pipe,
                 size_t bytes, uint64_t *us)
{
	*us = NETWORK_US + from->delay_us + to->delay_us +
	      max_u64(occupy(s, from->kbit_s, &from->out_until_us, bytes),
	              occupy(s, to->kbit_s, &to->in_until_us, bytes));
	return lets_pass(s, from, pipe, bytes) && lets_pass(s, to, pipe, bytes);
}

/* ---- faults ---- */

static void trace_line(const struct sim *s, unsigned at)
{
	const struct sim_line *l = &s->lines->at[at];

	sim_trace(s, "line %u: %llu kbit/s, %llu ms, loses %u permille, up %llu and down %llu ms%s",
	          at + 1, ull(l->kbit_s), ull(l->delay_us / 1000), l->loss, ull(l->up_us / 1000),
	          ull(l->down_us / 1000), l->drops_large ? ", drops large packets" : "");
}

void line_mend(struct sim *s, unsigned at)
{
	s->lines->at[at] = (struct sim_line){.dropped_pipes = s->lines->at[at].dropped_pipes};
}

void lines_mend_all(struct sim *s)
{
	for (unsigned at = 0; s->lines != NULL && at < LINES; at++)
		line_mend(s, at);
}

/* A link consists of two lines, so its delay can reach 200 ms, and its packet loss 3 %. */
void line_weaken(struct sim *s, unsigned at)
{
	struct sim_line *l = &s->lines->at[at];
	struct rng *r = &s->lines->rng;

	l->kbit_s = LINE_KBIT_S_MIN << (rng_permille(r, 400) ? 0 : rng_below(r, 5));
	l->delay_us = rng_permille(r, 600) ? rng_between(r, 0, 100000) : 0;
	l->loss = rng_permille(r, 500) ? (unsigned)rng_between(r, 0, 15) : 0;
	s->totals.poor_lines++;
	trace_line(s, at);
}

void line_spoil(struct sim *s, unsigned at, enum wire_link_fault fault)
{
	struct sim_line *l = &s->lines->at[at];
	struct rng *r = &s->lines->rng;

	if (fault == WIRE_LINK_DROPS_LARGE) {
		l->drops_large = true;
	} else if (fault == WIRE_LINK_BREAKS) {
		l->up_us = rng_between(r, 3000000, 5000000);
		l->down_us = rng_between(r, 2000000, 3000000);
	} else if (fault == WIRE_LINK_LOSES) {
		l->loss = (unsigned)rng_between(r, 200, 300);
	} else {
		l->kbit_s = LINE_KBIT_S_MIN / 2;
	}
	s->totals.poor_lines++;
	trace_line(s, at);
}

void line_drop_connections(struct sim *s, unsigned at)
{
	sim_trace(s, "line %u: drops its open connections", at + 1);
	s->lines->at[at].dropped_pipes = s->lines->n_pipes;
}

static void change_a_line(void *sim)
{
	struct sim *s = sim;
	struct rng *r = &s->lines->rng;
	const uint64_t kind = rng_below(r, 12);
	const unsigned at =
	        (unsigned)(rng_permille(r, 500) ? rng_below(r, s->plan.nodes)
	                                        : SIM_NODES_MAX + rng_below(r, LINES_OF_HOSTS));

	if (s->calm)
		return;
	sim_after(s, rng_below(r, CHANGE_EVERY_US), change_a_line, s);
	if (!sim_has_faults(s))
		return;
	sim_note_fault(s, &s->plan.links);
	line_mend(s, at);
	if (kind == WIRE_LINK_GOOD)
		line_drop_connections(s, at);
	else if (kind < WIRE_LINK_FAULTS)
		line_spoil(s, at, (enum wire_link_fault)kind);
	else
		line_weaken(s, at);
}

/* ---- the run ---- */

void lines_start(struct sim *s)
{
	if (s->plan.links + s->plan.transfers == 0)
		return;
	s->lines = mem_zalloc(sizeof(*s->lines));
	s->lines->rng.s = rng_next(&s->rng);
	if (s->plan.links != 0 && (s->plan.admin == 0 || s->plan.untuned != 0))
		sim_after(s, CHANGE_EVERY_US, change_a_line, s);
}

void lines_free(struct sim *s)
{
	if (s->lines != NULL)
		pipes_free(s->lines->pipes);
	free(s->lines);
}
