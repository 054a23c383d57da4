/* Virtual time, and the queue of events. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "admin.h"
#include "availability.h"
#include "certs.h"
#include "clones.h"
#include "host.h"
#include "kept.h"
#include "moves.h"
#include "node.h"
#include "rollbacks.h"

void sim_trace(const struct sim *s, const char *fmt, ...)
{
	char line[PLAN_TEXT_BYTES];
	va_list ap;

	if (!s->verbose && s->situation == NULL)
		return;
	va_start(ap, fmt);
	(void)vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	if (s->situation != NULL)
		kept_take_line(line);
	if (s->verbose)
		(void)printf("%10.3f %s\n", (double)s->now_us / 1000, line);
}

void sim_fail(struct sim *s, const char *fmt, ...)
{
	va_list ap;

	while (s->present != NULL)
		s = s->present;
	va_start(ap, fmt);
	(void)vsnprintf(s->message, sizeof(s->message), fmt, ap);
	va_end(ap);
	s->failure = fmt;
	sim_trace(s, "FAILED: %s", s->message);
	siglongjmp(s->failed, 1);
}

uint64_t sim_news_us(const struct sim *s)
{
	const bool has_delays = s->plan.old_message + s->plan.slow_disk + s->plan.links != 0;

	return has_delays && EXCUSED(DELAYS_OUTLAST_FAULTS) ? 8000000 : 3000000;
}

bool sim_has_faults(const struct sim *s)
{
	return s->now_us >= s->began_us && !s->calm && !rollbacks_pauses_faults(s);
}

bool sim_chance(struct sim *s, uint64_t permille)
{
	return permille != 0 && sim_has_faults(s) && rng_below(&s->rng, 1000) < permille;
}

void sim_note_fault(struct sim *s, const uint64_t *setting)
{
	s->struck[setting - (const uint64_t *)&s->plan] |= s->running_loads;
	s->struck_loads |= s->running_loads;
}

bool sim_strikes(struct sim *s, const uint64_t *setting)
{
	const bool strikes = sim_chance(s, *setting);

	if (strikes)
		sim_note_fault(s, setting);
	return strikes;
}

/* ---- the event queue: a binary heap by (time, order of posting) ---- */

static bool before(const struct sim_slot *a, const struct sim_slot *b)
{
	return a->at_us != b->at_us ? a->at_us < b->at_us : a->order < b->order;
}

struct sim_event *sim_post(struct sim *s, uint64_t after_us, enum sim_event_kind kind, unsigned who)
{
	struct sim_event *e = mem_zalloc(sizeof(*e));
	struct sim_slot slot = {s->now_us + after_us, ++s->order, e};
	size_t i = s->n_heap++;

	e->kind = kind;
	e->who = who;
	s->heap = mem_grow(s->heap, &s->cap_heap, s->n_heap, sizeof(*s->heap));
	for (; i > 0 && before(&slot, &s->heap[(i - 1) / 2]); i = (i - 1) / 2)
		s->heap[i] = s->heap[(i - 1) / 2];
	s->heap[i] = slot;
	return e;
}

void sim_after(struct sim *s, uint64_t us, void (*run)(void *ctx), void *ctx)
{
	sim_post(s, us, SIM_CALL, 0)->call = (struct sim_call){NULL, run, ctx};
}

static struct sim_event *take_first(struct sim *s)
{
	struct sim_event *e = s->heap[0].event;
	struct sim_slot last = s->heap[--s->n_heap];
	size_t i = 0, least;

	while ((least = 2 * i + 1) < s->n_heap) {
		if (least + 1 < s->n_heap && before(&s->heap[least + 1], &s->heap[least]))
			least++;
		if (!before(&s->heap[least], &last))
			break;
		s->heap[i] = s->heap[least];
		i = least;
	}
	s->heap[i] = last;
	return e;
}

void sim_event_free(struct sim_event *e)
{
	if (e->kind == SIM_MESSAGE)
		free(e->message);
	free(e->bytes);
	free(e);
}

static void take(struct sim *s, struct sim_event *e)
{
	if (admin_drops_event(s, e)) {
		sim_event_free(e);
		return;
	}
	if (e->kind <= SIM_ROOM) {
		node_take(&s->nodes[e->who], e);
		return;
	}
	if (e->kind == SIM_ON_HOST) {
		host_take(e);
		return;
	}
	if (e->kind == SIM_FAULT)
		faults_next(s);
	else if (e->kind == SIM_CERTS_TO_HOST || e->kind == SIM_CERTS_TIMER)
		certs_take(s, e);
	else if (e->kind == SIM_HEAL)
		memset(s->blocked, 0, sizeof(s->blocked));
	else if (e->kind == SIM_MOVES)
		moves_work(s);
	else if (e->kind == SIM_ROLLBACKS)
		rollbacks_work(s);
	else if (e->kind == SIM_CLONES)
		clones_work(s);
	else if (e->kind == SIM_CALL)
		e->call.run(e->call.ctx);
	else
		operator_work(s);
	sim_event_free(e);
}

void sim_step(struct sim *s)
{
	s->now_us = s->heap[0].at_us;
	availability_tick(s);
	if (s->situation != NULL)
		kept_take_state();
	take(s, take_first(s));
}

void sim_run_until(struct sim *s, uint64_t until_us)
{
	while (s->heap[0].at_us < until_us)
		sim_step(s);
	s->now_us = until_us;
}
