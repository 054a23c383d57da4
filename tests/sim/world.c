/* Runs a simulation: virtual time, the queue of events, and the end of the run, when all nodes must
 * have the same log. */
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "admin.h"
#include "certs.h"
#include "clones.h"
#include "deployer.h"
#include "holders.h"
#include "lines.h"
#include "lockers.h"
#include "mappers.h"
#include "sharers.h"
#include "slices.h"
#include "editors.h"
#include "mount.h"
#include "node.h"
#include "programs.h"
#include "rollbacks.h"
#include "users.h"
#include "moves.h"
#include "walkers.h"
#include "watch.h"
#include "watch_past.h"
#include "witness.h"
#include "workstation.h"

/* Time after the last fault within which all clients must have their answers, and all nodes the
 * same log. */
#define CALM_US 30000000u

void sim_trace(const struct sim *s, const char *fmt, ...)
{
	va_list ap;

	if (!s->verbose)
		return;
	(void)printf("%10.3f ", (double)s->now_us / 1000);
	va_start(ap, fmt);
	(void)vprintf(fmt, ap);
	va_end(ap);
	(void)printf("\n");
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

bool sim_chance(struct sim *s, uint64_t permille)
{
	return !s->calm && !rollbacks_pauses_faults(s) && rng_below(&s->rng, 1000) < permille;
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

/* ---- life ---- */

struct sim *sim_new(uint64_t seed)
{
	struct sim *s = mem_zalloc(sizeof(*s));

	s->seed = s->rng.s = seed;
	s->keys = mem_calloc(SIM_KEYS, sizeof(*s->keys));
	s->programs = mem_calloc(SIM_CLIENTS_MAX, sizeof(*s->programs));
	s->nodes = mem_calloc(SIM_NODES_MAX, sizeof(*s->nodes));
	s->watch = watch_new();
	plan_draw(&s->plan, &s->rng);
	return s;
}

void sim_free(struct sim *s)
{
	while (s->n_heap > 0)
		sim_event_free(s->heap[--s->n_heap].event);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		node_free(&s->nodes[i]);
	workstations_free(s);
	walkers_free(s);
	users_free(s);
	editors_free(s);
	deployer_free(s);
	lockers_free(s);
	holders_free(s);
	mappers_free(s);
	sharers_free(s);
	slices_free(s);
	watch_past_free(s);
	mounts_free(s);
	hosts_free(s);
	certs_free(s);
	moves_free(s);
	rollbacks_free(s);
	clones_free(s);
	lines_free(s);
	watch_free(s->watch);
	free(s->admin);
	free(s->nodes);
	free(s->heap);
	free(s->keys);
	free(s->programs);
	free(s->fates);
	free(s);
}

/* ---- the run ---- */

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

/* Why node `v` is not ready for the end of the run, or NULL if it is. `last` is the last index that
 * all logs must have. */
static const char *find_work(const struct sim_node *v, raft_index last)
{
	struct raft_status st;

	if (!v->up)
		return "is down";
	if (v->spoiled)
		return "has not replaced its damaged store";
	st = raft_get_status(v->raft);
	if (st.last.index != last)
		return "has a shorter or longer log";
	if (store_applied(v->store).index != last)
		return "has not applied all log entries";
	if (st.leader == 0)
		return "knows no leader";
	if (st.transfer != 0)
		return "is still transferring the leadership";
	if (st.conf_index > st.commit || raft_get_conf(v->raft)->n_voters != v->sim->plan.nodes ||
	    raft_get_conf(v->raft)->n_old > 0)
		return "does not know all nodes as voters";
	if (moves_find_work(v) != NULL)
		return moves_find_work(v);
	if (!node_is_witness(v) && deployer_find_work(v) != NULL)
		return deployer_find_work(v);
	if (v->lost)
		return "lost its disk and is not a member again";
	return !node_is_witness(v) && secret_find_work(v) != NULL ? secret_find_work(v)
	                                                          : watch_rollbacks_find_work(v);
}

/* Why the cluster is not ready for the end of the run, or NULL if it is. `who` becomes the node
 * that is not ready. */
static const char *find_any_work(const struct sim *s, unsigned *who)
{
	struct raft_status st = {0};
	const char *work = NULL;

	for (*who = 0; *who < s->plan.nodes; ++*who) /* the last checks read the stores */
		if (s->nodes[*who].up && replica_is_mid_entry(s->nodes[*who].replica))
			return "is in the middle of an entry";
	*who = 0;
	if (s->certs != NULL)
		return watch_roster_find_work(s, who);
	if (s->is_forked && s->rollbacks->is_split)
		return NULL;
	if (!s->calm || !programs_done(s))
		return "is in a cluster that has not answered all clients";
	if (s->is_forked && !s->rollbacks->is_judged)
		return "is in a cluster that neither agrees nor reports its difference";
	if (s->nodes[0].up)
		st = raft_get_status(s->nodes[0].raft);
	for (unsigned i = 0; work == NULL && i < s->plan.nodes; i++) {
		work = find_work(&s->nodes[i], st.last.index);
		*who = i;
	}
	if (work == NULL)
		work = clones_find_work(s);
	return work != NULL ? work : watch_points_find_work(s);
}

static void begin(struct sim *s)
{
	s->given = s->plan;
	s->rng.s += s->plan.variant << 32;
	if (s->plan.admin != 0)
		admin_adjust_plan(&s->plan, s->seed);
	if (s->plan.links != LINKS_NONE)
		lines_adjust_plan(&s->plan, s->seed);
	plan_settle(&s->plan);
	lines_start(s);
	for (unsigned i = 0; i < s->plan.nodes; i++) /* before any host boots */
		node_set_port(&s->nodes[i], (uint16_t)(i + 1));
	mounts_start(s);
	watch_past_start(s);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		node_init(&s->nodes[i], s, i);
	certs_start(s);
	moves_start(s);
	rollbacks_start(s);
	clones_start(s);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		node_start(&s->nodes[i]);
	programs_start(s);
	workstations_start(s);
	walkers_start(s);
	users_start(s);
	editors_start(s);
	deployer_start(s);
	lockers_start(s);
	holders_start(s);
	mappers_start(s);
	sharers_start(s);
	slices_start(s);
	if (s->plan.fault_every_us > 0)
		sim_post(s, rng_below(&s->rng, s->plan.fault_every_us), SIM_FAULT, 0);
}

static void run(struct sim *s)
{
	const char *work;
	unsigned who;

	begin(s);
	if (s->plan.admin != 0) {
		admin_run(s);
		return;
	}
	if (s->plan.links == LINKS_TRANSFERS) {
		transfers_run(s);
		return;
	}
	while ((work = find_any_work(s, &who)) != NULL || workstations_find_work(s) != NULL) {
		uint64_t next_us = s->heap[0].at_us;

		if (!s->calm && next_us >= s->plan.run_us) {
			s->now_us = s->plan.run_us;
			s->calm = true;
			sim_trace(s, "the faults are over");
			mounts_end(s);
			walkers_end(s);
			users_end(s);
			editors_end(s);
			deployer_end(s);
			lockers_end(s);
			holders_end(s);
			mappers_end(s);
			sharers_end(s);
			slices_end(s);
			lines_mend_all(s);
			faults_end(s);
			continue;
		}
		if (next_us > s->plan.run_us + CALM_US && programs_done(s) &&
		    workstations_find_work(s) != NULL)
			sim_fail(s, "%u s after the last fault, %s", CALM_US / 1000000,
			         workstations_find_work(s));
		if (next_us > s->plan.run_us + CALM_US)
			sim_fail(s, "%u s after the last fault, node %u %s", CALM_US / 1000000,
			         who + 1, work);
		s->now_us = next_us;
		take(s, take_first(s));
	}
	watch_rollbacks_end(s);
	if (s->is_forked) {
		watch_forks_end(s);
		return;
	}
	watch_end(s);
	watch_past_end(s);
	history_judge(s);
	if (s->plan.witness != 0)
		witness_try_failure(s);
}

void sim_run_until(struct sim *s, uint64_t until_us)
{
	while (s->heap[0].at_us < until_us) {
		s->now_us = s->heap[0].at_us;
		take(s, take_first(s));
	}
	s->now_us = until_us;
}

struct sim *sim_replay(struct sim *s, uint64_t until_us)
{
	struct sim *past = sim_new(s->seed);

	past->plan = s->given;
	past->present = s;
	log_set_level(LOG_LEVEL_OFF);
	begin(past);
	sim_run_until(past, until_us);
	log_set_level(s->verbose ? LOG_LEVEL_INFO : LOG_LEVEL_OFF);
	return past;
}

void sim_abandon(struct sim *s)
{
	hosts_kill_all(s);
	sim_free(s);
}

static struct sim *running;

/* Called when the code under test has crashed, or has failed an assertion (rfs_check()). */
static void on_signal(int sig)
{
	sim_fail(running, sig == SIGABRT ? "an assertion in the code under test has failed"
	                                 : "the code under test has crashed");
}

bool sim_run(struct sim *s)
{
	running = s;
	(void)signal(SIGABRT, on_signal);
	(void)signal(SIGSEGV, on_signal);
	if (sigsetjmp(s->failed, 1) != 0)
		return false;
	run(s);
	return true;
}
