/* Causes faults of nodes, disks and the network. All random choices of a fault follow from the
 * run's seed and the fault's number. So if a fault is skipped (`without` in struct sim_plan), the
 * others stay the same. */
#include <errno.h>
#include <string.h>
#include "../../src/raft/conf.h"
#include "certs.h"
#include "connections.h"
#include "majority.h"
#include "node.h"
#include "programs.h"
#include "rollbacks.h"
#include "sites.h"
#include "witness.h"

/* Choose how long a fault lasts, in µs. */
static uint64_t draw_us(struct rng *r)
{
	return rng_between(r, 10000, 1500000);
}

/* ---- processes and machines ---- */

static void crash_later_restart(struct sim_node *v, struct rng *r)
{
	static const enum node_end ends[] = {END_KILL, END_KILL, END_POWER, END_POWER,
	                                     END_POWER_ALL};

	if (v->up)
		node_crash(v, ends[rng_below(r, 5)]);
	sim_post(v->sim, draw_us(r), SIM_RESTART, v->at);
}

static void crash(struct sim *, struct sim_node *v, struct rng *r)
{
	crash_later_restart(v, r);
}

static void crash_all(struct sim *s, struct sim_node *, struct rng *r)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		crash_later_restart(&s->nodes[i], r);
}

static void disk_crash(struct sim *s, struct sim_node *v, struct rng *r)
{
	v->dying = v->up;
	sim_post(s, rng_between(r, 50000, 1500000), SIM_RESTART, v->at);
}

static void pause_node(struct sim *s, struct sim_node *v, struct rng *r)
{
	sim_trace(s, "node %u: pauses", v->at + 1);
	v->paused = v->up;
	sim_post(s, draw_us(r), SIM_RESUME, v->at);
}

/* ---- the network ---- */

/* Divide the nodes into two groups that cannot reach each other. With `one_way`, messages in one
 * direction still arrive. The node with the index `bridge`, if it exists, can reach both groups. */
static void partition(struct sim *s, struct rng *r, bool one_way, unsigned bridge)
{
	uint64_t side = rng_next(r);

	/* If there is a leader, separate only the leader in half of the cases. It then appends
	 * entries that no other node gets. */
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (node_leads(&s->nodes[i]) && rng_permille(r, 500))
			side = 1u << i;
	for (unsigned a = 0; a < s->plan.nodes; a++)
		for (unsigned b = 0; b < s->plan.nodes; b++)
			if ((side >> a & 1) != (side >> b & 1) && a != bridge && b != bridge &&
			    (!one_way || (side >> a & 1)))
				s->blocked[a][b] = true;
	sim_trace(s, "network: partition %llx%s", ull(side & ((1u << s->plan.nodes) - 1)),
	          one_way ? ", one way" : "");
	sim_post(s, draw_us(r), SIM_HEAL, 0);
}

static void full_partition(struct sim *s, struct sim_node *, struct rng *r)
{
	partition(s, r, false, SIM_NODES_MAX);
}

static void one_way_partition(struct sim *s, struct sim_node *, struct rng *r)
{
	partition(s, r, true, SIM_NODES_MAX);
}

static void bridged_partition(struct sim *s, struct sim_node *v, struct rng *r)
{
	partition(s, r, false, v->at);
}

/* Break random connections of node `v`. Sometimes only one end notices this. */
static void break_links(struct sim *s, struct sim_node *v, struct rng *r)
{
	sim_trace(s, "network: node %u's connections break", v->at + 1);
	majority_note_upset(v);
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		if (i == v->at || rng_permille(r, 400))
			continue;
		majority_note_upset(&s->nodes[i]);
		connection_reset(v, &s->nodes[i]);
		if (rng_permille(r, 700))
			connection_reset(&s->nodes[i], v);
	}
}

/* ---- operators ---- */

static void transfer(struct sim *s, struct sim_node *v, struct rng *r)
{
	raft_id to = rng_below(r, 2) * v->id;

	for (unsigned i = 0; i < s->plan.nodes; i++) {
		struct sim_node *leader = &s->nodes[i];

		if (!node_leads(leader))
			continue;
		majority_note_upset(leader);
		node_begin_turn(leader);
		(void)replica_transfer(leader->replica, to);
		node_end_turn(leader);
	}
}

static bool can_change(struct sim *s, const struct sim_node *)
{
	return !(s->is_forked && EXCUSED(FORK_NEEDS_FIXED_MEMBERS));
}

static void change(struct sim *s, struct sim_node *, struct rng *r)
{
	operator_shuffle(s, r);
}

void propose_at_leaders(struct sim *s, const struct fs_op *op)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (node_leads(&s->nodes[i]))
			node_propose(&s->nodes[i], op);
}

/* ---- clients, of any load ---- */

static bool has_client(struct sim *s, const struct sim_node *)
{
	for (const struct sim_host *h = s->hosts; h != NULL; h = h->next)
		if (h->client != NULL)
			return true;
	return false;
}

static struct sim_host *choose_client(struct sim *s, struct rng *r)
{
	struct sim_host *chosen = NULL;
	uint64_t n = 0;

	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		if (h->client != NULL && rng_below(r, ++n) == 0)
			chosen = h;
	return chosen;
}

static void disturb_client(struct sim *s, struct sim_node *, struct rng *r)
{
	host_cause_fault(choose_client(s, r), 2000000);
}

static void expire(struct sim *s, struct sim_node *, struct rng *r)
{
	host_end_session(choose_client(s, r));
}

static bool has_locks(struct sim *s, const struct sim_node *)
{
	for (const struct sim_load *l = s->loads; l < s->loads + SIM_LOADS; l++)
		if (l->state == LOAD_RUNS && l->kind->n_locked > 0)
			return true;
	return false;
}

static void break_locks(struct sim *s, struct sim_node *, struct rng *r)
{
	for (const struct sim_load *l = s->loads; l < s->loads + SIM_LOADS; l++) {
		struct fs_op op = {.kind = FS_OP_LOCK_BREAK};

		if (l->state != LOAD_RUNS || l->kind->n_locked == 0)
			continue;
		op.path = fs_str_of(l->kind->locked[rng_below(r, l->kind->n_locked)]);
		propose_at_leaders(s, &op);
	}
}

/* The limit leaves room for one number in each key, so a put always succeeds in the end. */
static void set_quotas(struct sim *s, struct sim_node *, struct rng *r)
{
	uint64_t bytes = rng_permille(r, 700) ? 8 * rng_between(r, SIM_KEYS, 2 * SIM_NUMBERS) : 0;

	if (bytes != 0 && !EXCUSED(QUOTA_OUTLASTS_FAULTS))
		bytes = 1;
	for (const struct sim_load *l = s->loads; l < s->loads + SIM_LOADS; l++)
		if (l->state == LOAD_RUNS && l->dir != NULL && !(l->dir[0] == '\0' && EXCUSED(QUOTA_OUTLASTS_FAULTS)))
			propose_at_leaders(s, &(struct fs_op){FS_OP_QUOTA_SET, .quota = {fs_str_of(l->dir), bytes}});
}

/* ---- clocks ---- */

static void clock_jump(struct sim *s, struct sim_node *v, struct rng *r)
{
	uint64_t us = rng_below(r, 3) == 0 ? rng_below(r, 5000000) : 0;

	v->clock.date_us += (int64_t)rng_below(r, 20000000) - 10000000;
	sim_trace(s, "node %u: its clock jumps %llu ms, the date is off by %lld ms", v->at + 1,
	          ull(us) / 1000, (long long)v->clock.date_us / 1000);
	s->skipped_us += us;
	node_set_clock(v, us, v->clock.rate);
	/* A monotonic clock jumps only if this time has really passed, for example in a suspend.
	 * Leases rely on that, so the time passes for the hosts, too. */
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		host_jump(h, us != 0 && EXCUSED(CLOCKS_KEEP_PACE) ? us : 0);
}

static void clock_drift(struct sim *s, struct sim_node *v, struct rng *r)
{
	unsigned rate = (unsigned)rng_between(r, 700, EXCUSED(CLOCKS_KEEP_PACE) ? 1100 : 5000);

	sim_trace(s, "node %u: its clock runs at %u permille of the normal speed", v->at + 1, rate);
	node_set_clock(v, 0, rate);
}

/* ---- disks ---- */

static void fail_call(struct sim_node *v, enum memfs_call call, struct rng *r)
{
	if (!v->up)
		return;
	sim_trace(v->sim, "node %u: the system call %s will fail", v->at + 1,
	          memfs_call_name(call));
	v->disk_faulty = true;
	memfs_fail(v->disk, call, rng_between(r, 1, 3), -EIO);
}

static void io_error(struct sim *, struct sim_node *v, struct rng *r)
{
	static const enum memfs_call calls[] = {MEMFS_PWRITE, MEMFS_PWRITE,   MEMFS_RENAME,
	                                        MEMFS_UNLINK, MEMFS_SYNC_DIR, MEMFS_OPEN};

	fail_call(v, calls[rng_below(r, 6)], r);
}

static void sync_error(struct sim *, struct sim_node *v, struct rng *r)
{
	fail_call(v, MEMFS_FDATASYNC, r);
}

static void short_write(struct sim *, struct sim_node *v, struct rng *r)
{
	disk_note_shortage(v); /* the log takes it for a full disk */
	memfs_short_write(v->disk, rng_between(r, 1, 3), rng_between(r, 1, 600));
}

static void full_disk(struct sim *s, struct sim_node *v, struct rng *r)
{
	if (v->full)
		return;
	sim_trace(s, "node %u: its disk is full", v->at + 1);
	disk_fill(v, rng_below(r, 8192));
	sim_post(s, draw_us(r), SIM_ROOM, v->at);
}

/* Nodes store the same data, so their disks often fill up together. */
static void full_disks(struct sim *s, struct sim_node *v, struct rng *r)
{
	bool all = rng_permille(r, 400);

	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (all || i == v->at)
			full_disk(s, &s->nodes[i], r);
}

static void hanging_disk(struct sim *s, struct sim_node *v, struct rng *r)
{
	uint64_t us = rng_between(r, 300000, 3000000);

	sim_trace(s, "node %u: its disk hangs for %llu ms", v->at + 1, ull(us) / 1000);
	v->hung_until = s->now_us + us;
}

static bool can_lose_data(struct sim *s, const struct sim_node *v)
{
	if (!v->has_started) /* it has no data yet */
		return false;
	if (!node_has_sound_data(v) && EXCUSED(ONE_DAMAGE_PER_DISK))
		return false;
	return operator_may_lose(s, v);
}

static void rot(struct sim *, struct sim_node *v, struct rng *r)
{
	crash_later_restart(v, r);
	v->rot = rng_next(r) | 1;
}

static void wipe(struct sim *, struct sim_node *v, struct rng *r)
{
	crash_later_restart(v, r);
	node_wipe(v);
}

static void spoil_store(struct sim *s, struct sim_node *v, struct rng *r)
{
	if (rng_permille(r, 500))
		crash_later_restart(v, r);
	v->spoiled |= place_spoil(v->place, v->up, r);
	s->totals.spoiled += v->spoiled;
	sim_trace(s, "node %u: its store is %s", v->at + 1, v->spoiled ? "spoiled" : "empty");
}

/* ---- which, and when ---- */

static const struct {
	void (*happen)(struct sim *s, struct sim_node *v, struct rng *r);
	bool (*is_possible)(struct sim *s, const struct sim_node *v); /* NULL: always */
} kinds[SIM_FAULTS] = {
        [FAULT_CRASH] = {crash, NULL},
        [FAULT_CRASH_ALL] = {crash_all, NULL},
        [FAULT_DISK_CRASH] = {disk_crash, NULL},
        [FAULT_PARTITION] = {full_partition, NULL},
        [FAULT_ONE_WAY] = {one_way_partition, NULL},
        [FAULT_BRIDGE] = {bridged_partition, NULL},
        [FAULT_LINK] = {break_links, NULL},
        [FAULT_PAUSE] = {pause_node, NULL},
        [FAULT_TRANSFER] = {transfer, NULL},
        [FAULT_CHANGE] = {change, can_change},
        [FAULT_CLOCK_JUMP] = {clock_jump, NULL},
        [FAULT_CLOCK_DRIFT] = {clock_drift, NULL},
        [FAULT_EIO] = {io_error, NULL},
        [FAULT_FSYNC] = {sync_error, NULL},
        [FAULT_SHORT_WRITE] = {short_write, NULL},
        [FAULT_FULL] = {full_disks, NULL},
        [FAULT_HANG] = {hanging_disk, NULL},
        [FAULT_ROT] = {rot, can_lose_data},
        [FAULT_WIPE] = {wipe, can_lose_data},
        [FAULT_EXPIRE] = {expire, has_client},
        [FAULT_BREAK] = {break_locks, has_locks},
        [FAULT_QUOTA] = {set_quotas, NULL},
        [FAULT_SPOIL] = {spoil_store, can_lose_data},
        [FAULT_HOST] = {disturb_client, has_client},
};

void faults_cause(struct sim *s, enum sim_fault fault, struct sim_node *v, struct rng *r)
{
	if (!sim_has_faults(s) || (kinds[fault].is_possible != NULL && !kinds[fault].is_possible(s, v)))
		return;
	sim_trace(s, "fault: %s", sim_settings[PLAN_FIELD(weights) + fault].name);
	sim_note_fault(s, &s->plan.weights[fault]);
	kinds[fault].happen(s, v, r);
}

/* Returns SIM_FAULTS if the run has none of these faults. */
static enum sim_fault draw_fault(const struct sim_plan *p, struct rng *r)
{
	uint64_t sum = 0, pick;
	unsigned i = 0;

	if (p->pool != 0 && rng_permille(r, 300))
		return FAULT_FULL;
	for (unsigned k = 0; k < SIM_FAULTS; k++)
		sum += p->weights[k];
	for (pick = rng_below(r, sum); i < SIM_FAULTS && pick >= p->weights[i]; i++)
		pick -= p->weights[i];
	return i;
}

void faults_next(struct sim *s)
{
	uint64_t number = s->n_faults++;
	struct rng r = {s->seed * 0x2545f4914f6cdd1du + number};
	const enum sim_fault fault = draw_fault(&s->plan, &r);
	struct sim_node *v = &s->nodes[rng_below(&r, s->plan.nodes)];

	if (s->calm)
		return;
	sim_post(s, rng_between(&r, 1, 2 * s->plan.fault_every_us), SIM_FAULT, 0);
	if ((s->plan.without >> (number % 64) & 1) != 0 || !sim_has_faults(s))
		return;
	/* Keep a server off, so that a leader needs the witness for long. */
	if (witness_is_full(s) && s->nodes[0].up)
		node_crash(&s->nodes[0], END_POWER);
	if (fault != SIM_FAULTS)
		faults_cause(s, fault, v, &r);
}

void faults_end(struct sim *s)
{
	memset(s->blocked, 0, sizeof(s->blocked));
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		struct sim_node *v = &s->nodes[i];

		/* The node cannot continue, because its disk may have lost power already (see
		 * replace_store() in node.c). */
		if (v->dying && v->up)
			node_crash(v, END_POWER);
		v->dying = false;
		if (v->up && v->hung_until > s->last_hang_ends_us)
			s->last_hang_ends_us = v->hung_until;
		v->hung_until = 0;
		memfs_heal(v->disk);
		disk_empty(v);
		node_resume(v);
		if (!v->up)
			node_start(v);
	}
	if (s->totals.changes > 0 || s->operated || s->plan.nodes > s->plan.founders)
		operator_start(s);
}
