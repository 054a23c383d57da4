/* Causes faults of nodes, disks and the network. All random choices of a fault follow from the
 * run's seed and the fault's number. So if a fault is skipped (`without` in struct sim_plan), the
 * others stay the same. */
#include <errno.h>
#include <string.h>
#include "../../src/raft/conf.h"
#include "clones.h"
#include "mount.h"
#include "moves.h"
#include "node.h"
#include "programs.h"
#include "rollbacks.h"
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

static void crash(struct sim *s, struct sim_node *v, struct rng *r)
{
	(void)s;
	crash_later_restart(v, r);
}

static void crash_all(struct sim *s, struct sim_node *v, struct rng *r)
{
	(void)v;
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

static void full_partition(struct sim *s, struct sim_node *v, struct rng *r)
{
	(void)v;
	partition(s, r, false, SIM_NODES_MAX);
}

static void one_way_partition(struct sim *s, struct sim_node *v, struct rng *r)
{
	(void)v;
	partition(s, r, true, SIM_NODES_MAX);
}

static void bridged_partition(struct sim *s, struct sim_node *v, struct rng *r)
{
	partition(s, r, false, v->at);
}

static void lose_link(struct sim_node *v, raft_id peer)
{
	if (!node_takes_part(v))
		return;
	node_begin_turn(v);
	replica_lost_node(v->replica, peer);
	moves_close_connection(v, (unsigned)peer - 1);
	clones_link_lost(v, (unsigned)peer - 1);
	net_reconnect(v, (unsigned)peer - 1);
	node_end_turn(v);
}

/* Break random connections of node `v`. Sometimes only one end notices this. */
static void break_links(struct sim *s, struct sim_node *v, struct rng *r)
{
	sim_trace(s, "network: node %u's connections break", v->at + 1);
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		if (i == v->at || rng_permille(r, 400))
			continue;
		lose_link(v, i + 1);
		if (rng_permille(r, 700))
			lose_link(&s->nodes[i], v->id);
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
		node_begin_turn(leader);
		(void)replica_transfer(leader->replica, to);
		node_end_turn(leader);
	}
}

static void change(struct sim *s, struct sim_node *v, struct rng *r)
{
	/* During an upgrade, the admin adds no node of the old release: it may be too old by then. */
	for (v = s->nodes; s->now_us >= s->plan.upgrade_us && v < s->nodes + s->plan.nodes; v++)
		if (v->is_old && !raft_conf_is_member(&v->conf_now, v->id))
			return;
	operator_shuffle(s, r);
}

void propose_at_leaders(struct sim *s, const struct fs_op *op)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (node_leads(&s->nodes[i]))
			node_propose(&s->nodes[i], op);
}

static void expire(struct sim *s, struct sim_node *v, struct rng *r)
{
	const struct sim_host *h = s->plan.mounts == 0 || rng_permille(r, 600)
	                                   ? s->programs[rng_below(r, s->plan.clients)].host
	                                   : s->mounts[rng_below(r, s->plan.mounts)].host;
	uint64_t session = client_session(h->client);

	(void)v;
	s->expires = true;
	if (session != 0)
		propose_at_leaders(s, &(struct fs_op){FS_OP_SESSION_EXPIRE, .session = session});
}

static void break_lock(struct sim *s, struct sim_node *v, struct rng *r)
{
	const char *path = sim_key_paths[rng_below(r, SIM_KEYS)];

	(void)v;
	propose_at_leaders(s, &(struct fs_op){FS_OP_LOCK_BREAK, .path = fs_str_of(path)});
}

/* The limit leaves room for one number in each key, so a put always succeeds in the end. */
static void set_quota(struct sim *s, struct sim_node *v, struct rng *r)
{
	uint64_t bytes = rng_permille(r, 700) ? 8 * rng_between(r, SIM_KEYS, 2 * SIM_NUMBERS) : 0;

	(void)v;
	propose_at_leaders(s,
	                   &(struct fs_op){FS_OP_QUOTA_SET, .quota = {FS_STR(SIM_KEY_DIR), bytes}});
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
		host_jump(h, us);
}

static void clock_drift(struct sim *s, struct sim_node *v, struct rng *r)
{
	unsigned rate = (unsigned)rng_between(r, 700, 1100);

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

static void io_error(struct sim *s, struct sim_node *v, struct rng *r)
{
	static const enum memfs_call calls[] = {MEMFS_PWRITE, MEMFS_PWRITE,   MEMFS_RENAME,
	                                        MEMFS_UNLINK, MEMFS_SYNC_DIR, MEMFS_OPEN};

	(void)s;
	fail_call(v, calls[rng_below(r, 6)], r);
}

static void sync_error(struct sim *s, struct sim_node *v, struct rng *r)
{
	(void)s;
	fail_call(v, MEMFS_FDATASYNC, r);
}

static void short_write(struct sim *s, struct sim_node *v, struct rng *r)
{
	s->was_server_full |= !node_is_witness(v); /* the log takes it for a full disk */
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

static void rot(struct sim *s, struct sim_node *v, struct rng *r)
{
	if (v->lost || v->rot != 0 || v->rotten || v->broken || !operator_may_lose(s, v))
		return;
	crash_later_restart(v, r);
	v->rot = rng_next(r) | 1;
}

static void wipe(struct sim *s, struct sim_node *v, struct rng *r)
{
	if (v->lost || v->rot != 0 || v->rotten || v->broken || !operator_may_lose(s, v))
		return;
	crash_later_restart(v, r);
	node_wipe(v);
}

/* Only a node that stays a voter is sure to get a copy. */
static void spoil_store(struct sim *s, struct sim_node *v, struct rng *r)
{
	if (v->lost || v->rot != 0 || v->rotten || v->broken || v->spoiled || v->seen.switching ||
	    s->certs != NULL || !operator_is_settled(s, v) || !operator_may_lose(s, v))
		return;
	if (rng_permille(r, 500))
		crash_later_restart(v, r);
	v->spoiled = place_spoil(v->place, v->up, r);
	s->totals.spoiled += v->spoiled;
	sim_trace(s, "node %u: its store is %s", v->at + 1, v->spoiled ? "spoiled" : "empty");
}

/* ---- which, and when ---- */

const struct sim_fault_kind sim_fault_kinds[SIM_FAULTS] = {
        [FAULT_CRASH] = {"crash", 700, 9, crash},
        [FAULT_CRASH_ALL] = {"crash_all", 250, 2, crash_all},
        [FAULT_DISK_CRASH] = {"disk_crash", 700, 9, disk_crash},
        [FAULT_PARTITION] = {"partition", 600, 9, full_partition},
        [FAULT_ONE_WAY] = {"one_way", 400, 9, one_way_partition},
        [FAULT_BRIDGE] = {"bridge", 300, 9, bridged_partition},
        [FAULT_LINK] = {"link", 300, 9, break_links},
        [FAULT_PAUSE] = {"pause", 400, 9, pause_node},
        [FAULT_TRANSFER] = {"transfer", 500, 20, transfer},
        [FAULT_CHANGE] = {"change", 400, 20, change},
        [FAULT_CLOCK_JUMP] = {"clock_jump", 250, 9, clock_jump},
        [FAULT_CLOCK_DRIFT] = {"clock_drift", 250, 9, clock_drift},
        [FAULT_EIO] = {"eio", 250, 5, io_error},
        [FAULT_FSYNC] = {"fsync", 250, 5, sync_error},
        [FAULT_SHORT_WRITE] = {"short_write", 250, 9, short_write},
        [FAULT_FULL] = {"full", 250, 9, full_disks},
        [FAULT_HANG] = {"hang", 250, 5, hanging_disk},
        [FAULT_ROT] = {"rot", 250, 4, rot},
        [FAULT_WIPE] = {"wipe", 250, 4, wipe},
        [FAULT_EXPIRE] = {"expire", 250, 9, expire},
        [FAULT_BREAK] = {"break", 250, 20, break_lock},
        [FAULT_QUOTA] = {"quota", 150, 9, set_quota},
};

static const struct sim_fault_kind *draw_kind(const struct sim_plan *p, struct rng *r)
{
	uint64_t sum = 0, pick;
	unsigned i = 0;

	for (unsigned k = 0; k < SIM_FAULTS; k++)
		sum += p->weights[k];
	if (sum == 0)
		return NULL;
	for (pick = rng_below(r, sum); pick >= p->weights[i]; i++)
		pick -= p->weights[i];
	return &sim_fault_kinds[i];
}

void faults_next(struct sim *s)
{
	uint64_t number = s->n_faults++;
	struct rng r = {s->seed * 0x2545f4914f6cdd1du + number};
	const struct sim_fault_kind *kind = draw_kind(&s->plan, &r);
	struct sim_node *v = &s->nodes[rng_below(&r, s->plan.nodes)];

	if (s->calm || kind == NULL)
		return;
	sim_post(s, rng_between(&r, 1, 2 * s->plan.fault_every_us), SIM_FAULT, 0);
	if ((s->plan.without >> (number % 64) & 1) != 0 || rollbacks_pauses_faults(s))
		return;
	if (witness_is_full(s)) { /* keep a server off, so that a leader needs the witness for long */
		if (s->nodes[0].up)
			node_crash(&s->nodes[0], END_POWER);
		return;
	}
	if (s->plan.spoil != 0 && rng_permille(&r, (unsigned)s->plan.spoil)) {
		spoil_store(s, v, &r);
		return;
	}
	sim_trace(s, "fault %llu: %s", ull(number), kind->name);
	kind->happen(s, v, &r);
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
