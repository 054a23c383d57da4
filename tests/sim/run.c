/* The phases of a run. First the cluster is set up. Then loads and faults run together. After the last fault, each load
 * must succeed once more, and all nodes must reach the same state. */
#include <signal.h>
#include <stdlib.h>
#include <sys/time.h>
#include "../../src/base/mem.h"
#include "admin.h"
#include "availability.h"
#include "certs.h"
#include "clones.h"
#include "connections.h"
#include "deployer.h"
#include "disaster.h"
#include "lines.h"
#include "majority.h"
#include "moves.h"
#include "old_state.h"
#include "programs.h"
#include "rollbacks.h"
#include "secrets.h"
#include "sites.h"
#include "splits.h"
#include "watch.h"
#include "watch_past.h"
#include "watch_sessions.h"
#include "witness.h"

/* The timeout for each of these phases: the setup, the last operations of the loads, and the convergence of the
 * nodes. */
#define PHASE_US        30000000u
#define CHECK_US        37000u
#define PROCESSOR_S_MAX 600 /* the CPU time limit of one run; enough for sanitizers and emulators */

struct sim *sim_new(uint64_t seed, const struct sim_plan *plan)
{
	struct sim *s = mem_zalloc(sizeof(*s));

	s->seed = seed;
	s->plan = *plan;
	s->rng.s = seed + (plan->variant << 44);
	s->jobs.rng.s = seed << 20;
	s->began_us = s->ends_us = UINT64_MAX;
	s->keys = mem_calloc(SIM_KEYS, sizeof(*s->keys));
	s->nodes = mem_calloc(SIM_NODES_MAX, sizeof(*s->nodes));
	s->loads = mem_calloc(SIM_LOADS, sizeof(*s->loads));
	s->watch = watch_new();
	s->sessions = watch_sessions_new();
	s->majority = majority_new();
	s->availability = availability_new();
	return s;
}

void sim_free(struct sim *s)
{
	sites_stop(s);
	moves_stop(s);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		node_free(&s->nodes[i]);
	clones_free(s);
	while (s->n_heap > 0)
		sim_event_free(s->heap[--s->n_heap].event);
	loads_free(s);
	watch_past_free(s);
	store_close(s->newest);
	availability_free(s);
	hosts_free(s);
	certs_free(s);
	moves_free(s);
	rollbacks_free(s);
	sites_free(s);
	splits_free_backups(s);
	lines_free(s);
	watch_free(s->watch);
	watch_sessions_free(s->sessions);
	free(s->connections);
	admin_free(s);
	free(s->disaster);
	free(s->nodes);
	free(s->heap);
	free(s->keys);
	free(s->fates);
	free(s);
}

/* ---- the setup ---- */

void sim_start_nodes(struct sim *s)
{
	lines_start(s);
	reference_start(s);
	watch_past_start(s);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		node_init(&s->nodes[i], s, i);
	connections_start(s);
	certs_start(s);
	moves_start(s);
	rollbacks_start(s);
	clones_start(s);
	sites_prepare(s);
	old_state_write(s);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		node_start(&s->nodes[i]);
	old_state_introduce_founders(s);
}

/* Whether the loads and faults wait until all founders have joined the node that `raftctl init` created. Most runs
 * wait, so that even a short run tests a complete cluster. */
static bool awaits_founders(const struct sim_plan *p)
{
	return p->untuned == 0 || (p->transfers != 0 && EXCUSED(TRANSFERS_RUN_ALONE)) ||
	       (p->disaster != 0 && EXCUSED(DISASTERS_RUN_ALONE)) ||
	       (p->slow_entries != 0 && EXCUSED(SLOW_ENTRIES_RUN_ALONE));
}

static void begin(struct sim *s)
{
	loads_prepare(s);
	sim_start_nodes(s);
	if (s->plan.admin + s->plan.disaster != 0 && s->plan.untuned == 0)
		sim_run_until(s, ADMIN_FIRST_FAULT_US);
	while (!certs_have_founders_joined(s) && awaits_founders(&s->plan)) {
		if (s->now_us > PHASE_US)
			sim_fail(s, "the first hosts cannot join, although there is no fault");
		sim_run_until(s, s->now_us + CHECK_US);
	}
	sim_trace(s, "the loads and the faults begin");
	s->began_us = s->now_us;
	s->ends_us = s->now_us + s->plan.run_us;
	s->totals.as_init = s->plan.certs != 0 && s->plan.history != 0 && s->plan.copies != 0;
	loads_start(s);
	sites_start(s);
	calendar_start(s);
	if (s->plan.fault_every_us > 0)
		sim_post(s, rng_below(&s->rng, s->plan.fault_every_us), SIM_FAULT, 0);
}

/* ---- the end ---- */

/* Returns why node `v` is not ready for the end of the run, or NULL if it is ready. Its log must end at the same index
 * as the log of `first`. */
static const char *find_work(const struct sim_node *v, const struct sim_node *first)
{
	const char *work;
	struct raft_status st;

	if (!v->up)
		return "is down";
	if (v->spoiled)
		return "has not replaced its damaged store";
	st = raft_get_status(v->raft);
	if (st.last.index != raft_get_status(first->raft).last.index)
		return "has a shorter or longer log";
	if (store_applied(v->store).index != st.last.index)
		return "has not applied all log entries";
	if (st.leader == 0)
		return "knows no leader";
	if (st.transfer != 0)
		return "is still transferring the leadership";
	if (st.conf_index > st.commit || raft_get_conf(v->raft)->n_old > 0 ||
	    (v->sim->certs == NULL && raft_get_conf(v->raft)->n_voters != v->sim->plan.nodes))
		return "does not know all nodes as voters";
	if (v->lost)
		return "lost its disk and is not a member again";
	work = old_state_find_work(v);
	if (work == NULL)
		work = moves_find_work(v);
	if (work == NULL && !node_is_witness(v))
		work = secret_find_work(v);
	return work != NULL ? work : watch_rollbacks_find_work(v);
}

static bool is_split(const struct sim *s)
{
	return s->is_forked && s->rollbacks != NULL && s->rollbacks->is_split &&
	       EXCUSED(FORK_LEAVES_NO_MAJORITY);
}

/* Returns why the cluster is not ready for the end of the run, or NULL if it is ready. Sets *who to the node that is
 * not ready. */
static const char *find_any_work(struct sim *s, unsigned *who)
{
	const struct sim_node *first = NULL;
	const char *work = NULL;

	/* The final checks need stores without a half-applied entry. */
	for (*who = 0; *who < s->plan.nodes; ++*who)
		if (s->nodes[*who].up && replica_is_mid_entry(s->nodes[*who].replica))
			return "is in the middle of an entry";
	*who = 0;
	if (s->is_forked && s->rollbacks != NULL && !s->rollbacks->is_judged)
		return "is in a cluster that neither agrees nor reports its difference";
	for (unsigned i = 0; work == NULL && i < s->plan.nodes; i++) {
		if (certs_is_outside(&s->nodes[i]) || old_state_is_missing(&s->nodes[i]))
			continue;
		first = first != NULL ? first : &s->nodes[i];
		work = find_work(&s->nodes[i], first);
		*who = i;
	}
	if (work != NULL || (s->is_forked && EXCUSED(CHECKS_KNOW_ONE_HISTORY)))
		return work;
	if (s->certs != NULL)
		work = watch_roster_find_work(s, who);
	if (work != NULL)
		return work;
	*who = 0;
	work = clones_find_work(s);
	if (work == NULL)
		work = deployer_find_work(s);
	return work != NULL ? work : watch_points_find_work(s);
}

static void await_sites(struct sim *s)
{
	const char *work;

	while ((work = sites_find_work(s)) != NULL) {
		if (s->now_us > s->ends_us + PHASE_US)
			sim_fail(s, "%u s after the last fault, the administrator of the sites %s",
			         PHASE_US / 1000000, work);
		if (takeovers_have_split(s))
			takeovers_rejoin(s);
		sim_run_until(s, s->now_us + CHECK_US);
	}
	sites_stop(s);
}

static void await_loads(struct sim *s)
{
	const uint64_t deadline_us = s->ends_us + PHASE_US;
	const struct sim_load *load;

	while (!is_split(s) && (load = loads_find_unfinished(s)) != NULL) {
		if (s->now_us > deadline_us)
			sim_fail(s, "%u s after the last fault, the load '%s' is not done: %s",
			         PHASE_US / 1000000, sim_settings[load->kind->setting].name,
			         load_find_work(load));
		sim_run_until(s, s->now_us + CHECK_US);
	}
	loads_stop(s, NULL);
}

static void await_nodes(struct sim *s)
{
	const uint64_t deadline_us = s->now_us + PHASE_US;
	const char *work;
	unsigned who;

	while (!is_split(s) && (work = find_any_work(s, &who)) != NULL) {
		if (s->now_us > deadline_us + watch_sessions_keep_files_us(s))
			sim_fail(s, "%u s after the last load, node %u %s", PHASE_US / 1000000,
			         who + 1, work);
		sim_run_until(s, s->now_us + CHECK_US);
	}
}

static void verify_running_stores(struct sim *s)
{
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++)
		if (v->up && !((v->spoiled || replica_is_mid_entry(v->replica)) &&
		               EXCUSED(SCENARIO_ENDS_UNSETTLED)))
			watch_verify_store(v);
}

static void check_end(struct sim *s)
{
	watch_rollbacks_end(s);
	if (s->is_forked && EXCUSED(CHECKS_KNOW_ONE_HISTORY)) {
		verify_running_stores(s);
		return;
	}
	watch_end(s);
	watch_past_end(s);
	if (s->plan.witness != 0)
		witness_try_failure(s);
}

static void check_after_advice(struct sim *s)
{
	if (!EXCUSED(SCENARIO_ENDS_UNSETTLED))
		await_nodes(s);
	check_end(s);
}

static void run(struct sim *s)
{
	begin(s);
	if (s->plan.disaster != 0) {
		disaster_run(s);
		check_after_advice(s);
		return;
	}
	if (s->plan.transfers != 0) {
		transfers_run(s);
		s->ends_us = s->now_us;
	}
	sim_run_until(s, s->ends_us);
	sim_trace(s, "the faults are over");
	lines_mend_all(s);
	if (s->plan.admin != 0) {
		history_judge(s);
		admin_run(s);
		check_after_advice(s);
		return;
	}
	s->calm = true;
	faults_end(s);
	await_sites(s);
	await_loads(s);
	await_nodes(s);
	history_judge(s);
	if (s->is_forked && s->plan.takeover == 0)
		watch_forks_end(s);
	check_end(s);
}

/* ---- replaying a run, and catching crashes and hangs ---- */

struct sim *sim_replay(struct sim *s, uint64_t until_us)
{
	struct sim *past = sim_new(s->seed, &s->plan);

	past->present = s;
	log_set_level(LOG_LEVEL_OFF);
	begin(past);
	sim_run_until(past, until_us);
	loads_stop(past, NULL);
	sites_stop(past);
	log_set_level(s->verbose ? LOG_LEVEL_INFO : LOG_LEVEL_OFF);
	return past;
}

static struct sim *running;

/* NOLINTBEGIN(bugprone-signal-handler,cert-sig30-c): the run never continues */
static void on_signal(int sig)
{
	if (sig == SIGVTALRM)
		sim_fail(running, "the run hangs");
	if (sig == SIGABRT)
		sim_fail(running, "an assertion in the code under test has failed");
	sim_fail(running, "the code under test has crashed");
}
/* NOLINTEND(bugprone-signal-handler,cert-sig30-c) */

bool sim_run(struct sim *s)
{
	running = s;
	(void)signal(SIGABRT, on_signal);
	(void)signal(SIGSEGV, on_signal);
	(void)signal(SIGVTALRM, on_signal);
	(void)setitimer(ITIMER_VIRTUAL, &(struct itimerval){.it_value.tv_sec = PROCESSOR_S_MAX},
	                NULL);
	if (sigsetjmp(s->failed, 1) != 0)
		return false;
	run(s);
	return true;
}
