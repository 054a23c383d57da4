/* Implements struct cluster_shell and struct dialog for a simulated host. */
#include "blocking.h"

#include <stdio.h>
#include "../../src/base/fiber.h"

/* ---- waiting ---- */

static void on_event(void *blocking)
{
	struct blocking *b = blocking;

	b->has_event = true;
	if (b->is_waiting)
		(void)fiber_resume(b->fiber);
}

static void on_timer(void *blocking)
{
	struct blocking *b = blocking;

	/* An earlier timer may have replaced this one. The timer of a frozen host fires late. */
	if (b->timer_us == 0 || b->timer_us > b->host->sim->now_us)
		return;
	b->timer_us = 0;
	on_event(b);
}

static void pause_fiber(struct blocking *b, uint64_t until_us)
{
	if (b->timer_us == 0 || until_us < b->timer_us) {
		b->timer_us = until_us;
		host_after(b->host, until_us - b->host->sim->now_us, on_timer, b);
	}
	b->is_waiting = true;
	fiber_pause(b->fiber);
	b->is_waiting = false;
	if (b->is_killed)
		siglongjmp(b->killed, 1);
}

static void wait_for_event(void *blocking, uint64_t ms)
{
	struct blocking *b = blocking;
	struct sim *s = b->host->sim;
	const uint64_t until_us = s->now_us + ms * 1000000 / b->host->rate;

	if (b->fiber != NULL) {
		pause_fiber(b, until_us);
		return;
	}
	b->has_event = false;
	while (!b->has_event && s->heap[0].at_us < until_us)
		sim_step(s);
	if (!b->has_event)
		sim_run_until(s, until_us);
}

/* ---- the other callbacks ---- */

static uint64_t read_clock(void *blocking)
{
	return host_now_us(((struct blocking *)blocking)->host) / 1000;
}

static bool is_interrupted(void *blocking)
{
	const struct blocking *b = blocking;

	return b->interruption != NULL && *b->interruption;
}

static const struct roster *get_roster(void *blocking)
{
	return ((struct blocking *)blocking)->roster;
}

__attribute__((format(printf, 3, 0))) static bool trace_message(void *host, enum dialog_kind,
                                                                const char *fmt, va_list ap)
{
	const struct sim_host *h = host;
	char line[512];

	(void)vsnprintf(line, sizeof(line), fmt, ap);
	sim_trace(h->sim, "%s: %s", h->name, line);
	return true;
}

/* ---- beginning and ending ---- */

void blocking_attach(struct blocking *b)
{
	b->cluster.client = b->host->client;
	b->host->after_event = on_event;
	b->host->ctx = b;
}

void blocking_begin(struct blocking *b, struct sim_host *h, uint64_t timeout_ms)
{
	static const struct cluster_shell shell = {read_clock, wait_for_event, is_interrupted,
	                                           .roster = get_roster};

	*b = (struct blocking){.cluster = {&shell, b, .timeout_ms = timeout_ms},
	                       .dialog = {trace_message, h},
	                       .host = h};
	blocking_attach(b);
}

static void run_until_killed(void *blocking)
{
	struct blocking *b = blocking;

	if (sigsetjmp(b->killed, 0) == 0)
		b->run(b->ctx);
}

void blocking_spawn(struct blocking *b, void (*run)(void *ctx), void *ctx)
{
	b->fiber = fiber_new();
	b->run = run;
	b->ctx = ctx;
	(void)fiber_start(b->fiber, run_until_killed, b);
}

void blocking_interrupt(struct blocking *b)
{
	static const bool is_set = true;

	b->interruption = &is_set;
	while (b->is_waiting)
		(void)fiber_resume(b->fiber);
}

void blocking_disconnect(struct blocking *b)
{
	cluster_drop_replies(&b->cluster);
	host_switch_off(b->host);
	b->cluster.client = NULL;
	b->timer_us = 0;
}

void blocking_end(struct blocking *b)
{
	blocking_disconnect(b);
	b->host->after_event = NULL;
	b->is_killed = true;
	if (b->is_waiting)
		(void)fiber_resume(b->fiber);
	fiber_free(b->fiber);
	b->fiber = NULL;
}
