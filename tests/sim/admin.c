/* Makes the injected faults permanent, and lets the simulated administrator examine and repair the cluster. */
#include "admin.h"

#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/replica/disk/disk_health.h"
#include "../../src/replica/replica_priv.h"
#include "certs.h"
#include "host.h"
#include "machines.h"
#include "rollbacks.h"
#include "sites.h"
#include "splits.h"

#define ROUNDS 2

const struct load_kind admin_load = {.setting = PLAN_FIELD(admin)};

void admin_begin_beside_loads(struct sim *s)
{
	s->admin = mem_zalloc(sizeof(*s->admin));
	s->admin->rng.s = rng_next(&s->rng);
	if (s->plan.admin_seed != 0)
		s->admin->rng.s = s->plan.admin_seed;
	sim_trace(s, "the administrator begins with admin_seed=%llu", ull(s->admin->rng.s));
	s->admin->is_impatient = s->seed % 2 == 1;
	s->admin->raftctl = host_new(s, "raftctl", 0, 1000);
	s->admin->raftctl->right = FS_RIGHT_ADMIN;
}

void admin_begin(struct sim *s)
{
	admin_begin_beside_loads(s);
	s->admin->is_alone = true;
	s->calm = true;
	if (EXCUSED(CHECKS_KNOW_ONE_HISTORY)) {
		s->is_forked = s->lacks_reference = true;
		loads_stop(s, NULL);
		sites_stop(s);
	}
}

void admin_free(struct sim *s)
{
	if (s->admin != NULL)
		FOR_EACH_NODE (s, v)
			machines_forget(v);
	free(s->admin);
	s->admin = NULL;
}

bool admin_drops_event(const struct sim *s, const struct sim_event *e)
{
	if (s->admin == NULL || !s->admin->is_alone)
		return false;
	if (e->kind == SIM_CERTS_TIMER || e->kind == SIM_CERTS_TO_HOST)
		return EXCUSED(CHECKS_KNOW_ONE_HISTORY);
	return e->kind > SIM_RESTART && e->kind != SIM_CALL && e->kind != SIM_ON_HOST;
}

/* ---- faults ---- */

void admin_switch_off(struct sim_node *v, enum machine_state state)
{
	if (v->up)
		node_crash(v, END_POWER);
	v->absent = true;
	admin_host_of(v)->state = state;
	admin_host_of(v)->was_lost |= state == MACHINE_LOST;
	for (struct sim_backup *b = v->sim->backups; b != NULL; b = b->next)
		if (b->host == v && state == MACHINE_LOST)
			b->host = NULL;
}

static void freeze_node(struct sim_node *v)
{
	struct sim *s = v->sim;

	if (v->paused && EXCUSED(ADMIN_SEES_NO_HALF_DEAD_NODE))
		node_resume(v);
	/* Interrupt the raftctl command that is running on the node's host. */
	if (s->certs != NULL) {
		cert_host_of(v)->step = NULL;
		cert_host_of(v)->request = 0;
	}
	if (v->absent && !v->has_started)
		admin_switch_off(v, MACHINE_BLANK);
	else if (!v->up || ((v->dying || v->disk_faulty) && EXCUSED(ADMIN_SEES_NO_HALF_DEAD_NODE)))
		admin_switch_off(v, MACHINE_OFF);
	v->lost = false;
	if (!v->up || !(v->dying || v->disk_faulty))
		memfs_heal(v->disk);
	if (v->hung_until > s->now_us)
		v->hung_until = ADMIN_FOREVER_US;
	for (unsigned to = 0; to < s->plan.nodes; to++)
		if (s->blocked[v->at][to] || rollbacks_cuts_off(s, v->at, to))
			admin_host_of(v)->cuts |= (1u << to) & ~(1u << v->at);
}

/* Make the faults that are now in effect permanent. */
static void freeze_faults(struct sim *s)
{
	sim_trace(s, "the faults are frozen");
	load_note_success(&s->loads[LOAD_ADMIN]);
	if (s->lines != NULL)
		sim_note_fault(s, &s->plan.links);
	admin_begin(s);
	s->admin->cuts_stall = s->admin->rng.s % 4 == 0;
	FOR_EACH_NODE (s, v)
		freeze_node(v);
	rollbacks_free(s);
	s->rollbacks = NULL;
	s->plan.fork = s->plan.forge = 0;
}

static void cut_link(struct sim_node *from, struct sim_node *to, bool is_one_way)
{
	if (from == to)
		return;
	sim_trace(from->sim, "network: cut from %u to %u%s", from->at + 1, to->at + 1,
	          is_one_way ? "" : ", and back");
	admin_host_of(from)->cuts |= 1u << to->at;
	if (!is_one_way)
		admin_host_of(to)->cuts |= 1u << from->at;
}

static void destroy_data(struct sim_node *v, struct rng *r)
{
	const uint64_t kind = rng_below(r, 6);

	if (kind < 3) {
		sim_trace(v->sim, "node %u: its host is lost for good", v->at + 1);
		admin_switch_off(v, MACHINE_LOST);
	} else if (kind == 3) {
		sim_trace(v->sim, "node %u: its log is damaged", v->at + 1);
		node_crash(v, END_KILL);
		v->broken = true;
	} else if (kind == 4) {
		node_crash(v, END_KILL);
		node_wipe(v);
		v->joins = true;
		node_start(v);
	} else if (!v->spoiled) {
		sim_trace(v->sim, "node %u: its store is spoiled", v->at + 1);
		v->spoiled = place_spoil(v->place, true, r);
	}
}

/* Add a random fault. The data of the node `keeper` is never destroyed, because only a backup would help if all data
 * were lost. If `keeper` is NULL, no node's data is destroyed. */
static void add_fault(struct sim *s, const struct sim_node *keeper)
{
	struct rng *r = &s->admin->rng;
	struct sim_node *v = &s->nodes[rng_below(r, s->plan.nodes)];
	struct sim_node *other = &s->nodes[rng_below(r, s->plan.nodes)];
	const uint64_t kind = rng_below(r, 16);

	if (kind < 7) {
		cut_link(v, other, kind < 3);
	} else if (!v->up) {
		return;
	} else if (kind == 7) {
		admin_stop_node(v);
	} else if (kind == 8) {
		admin_switch_off(v, MACHINE_OFF);
	} else if (kind == 9) {
		sim_trace(s, "node %u: its disk hangs", v->at + 1);
		v->hung_until = ADMIN_FOREVER_US;
	} else if (kind < 12) {
		sim_trace(s, "node %u: its disk is full", v->at + 1);
		disk_fill(v, kind == 10 ? 0 : 1u << 20);
	} else if (!((keeper == NULL || v == keeper) && EXCUSED(ADMIN_HAS_NO_BACKUP))) {
		destroy_data(v, r);
	}
}

static bool has_unnoticed_damage(const struct sim_node *v)
{
	return v->up && v->spoiled && !replica_is_damaged(v->replica) &&
	       v->hung_until <= v->sim->now_us;
}

/* A check of a large store in small steps can take longer than ADMIN_SETTLE_US. The check that is in progress may have
 * begun before the damage, but the next one must find it. */
static void await_store_check(struct sim_node *v)
{
	unsigned n_ended = 0; /* a check that makes no progress counts too */

	while (has_unnoticed_damage(v) && n_ended < 2) {
		const uint64_t steps = checking_count_steps(v->replica->checking);

		sim_trace(v->sim, "node %u: has not found its damage in %llu steps", v->at + 1,
		          ull(steps));
		admin_wait(v->sim, ADMIN_SETTLE_US);
		if (has_unnoticed_damage(v))
			n_ended += checking_count_steps(v->replica->checking) <= steps;
		else
			admin_wait(v->sim, ADMIN_SETTLE_US);
	}
}

/* Add a random number of faults. Try a write after each, so that the nodes end up with different logs. */
static void add_faults(struct sim *s, const struct sim_node *keeper)
{
	struct rng *r = &s->admin->rng;

	for (uint64_t n = rng_below(r, keeper != NULL ? s->plan.nodes + 3 : 3); n > 0; n--) {
		add_fault(s, keeper);
		(void)admin_write(s, rng_below(r, 700000), true);
	}
	(void)admin_write(s, 500000, true);
	/* A node notices that its idle disk hangs only when it next probes the disk, so wait for that too. */
	admin_wait(s, ADMIN_SETTLE_US + s->plan.idle_disks * DISK_CHECK_MS * 1000);
	FOR_EACH_NODE (s, v)
		await_store_check(v);
}

static struct sim_node *choose_server(struct sim *s)
{
	struct sim_node *v;

	do
		v = &s->nodes[rng_below(&s->admin->rng, s->plan.nodes)];
	while (node_is_witness(v));
	return v;
}

/* ---- the rounds of faults and repairs ---- */

/* Each round adds faults, checks what raftctl says, and repairs the cluster. The first round destroys no data. Later
 * rounds destroy data, but spare one server; that server is sure to have data, because the previous round has repaired
 * the cluster. */
void admin_run(struct sim *s)
{
	freeze_faults(s);
	if (s->plan.old_message != 0 && EXCUSED(DELAYS_OUTLAST_FAULTS))
		admin_wait(s, sim_news_us(s));
	for (unsigned round = 0; round < ROUNDS + s->plan.idle_disks; round++) {
		if (round >= ROUNDS)
			admin_break_idle_disk(s);
		else
			add_faults(s, round > 0 ? choose_server(s) : NULL);
		if (s->lines != NULL)
			admin_spoil_links(s);
		admin_check_claims(s);
		if (s->lines != NULL && EXCUSED(ADMIN_CANNOT_REPAIR_LINES))
			admin_mend_links(s);
		admin_follow_advice(s);
		admin_check_writes(s);
	}
}
