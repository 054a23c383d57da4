/* Simulates how long the disk of a node takes to write the log, and disks that are full or dead. */
#include <errno.h>
#include "../../src/replica/replica_priv.h"
#include "majority.h"
#include "node.h"
#include "pool.h"
#include "witness.h"

#define FULL_RETRY_US 30000u /* while the disk is full */

static void work_in(struct sim_node *v, uint64_t us)
{
	if (v->disk_busy)
		return;
	v->disk_busy = true;
	node_post(v, us, SIM_DISK);
}

/* Choose how long a write to a node's log takes, or how late the node learns of its end, in µs. */
static uint64_t draw_us(const struct sim_node *v, uint64_t min_us)
{
	struct sim *s = v->sim;
	uint64_t us = rng_between(&s->rng, min_us, s->plan.disk_max_us);

	if (sim_strikes(s, &s->plan.slow_disk)) {
		us += rng_below(&s->rng, 500000);
		majority_note_slow_disk(v, us);
	}
	return us;
}

void disk_start(struct sim_node *v)
{
	if (!v->disk_busy)
		v->disk_since_us = v->sim->now_us;
	work_in(v, draw_us(v, v->sim->plan.disk_min_us));
}

/* Let the power of a node fail at a random moment while it writes its log. */
static void die(struct sim_node *v)
{
	memfs_power_off_at(v->disk, rng_between(&v->sim->rng, 1, 6));
	(void)wal_work(v->wal);
	node_crash(v, rng_permille(&v->sim->rng, 700) ? END_POWER : END_POWER_ALL);
}

void disk_work(struct sim_node *v)
{
	struct sim *s = v->sim;
	bool did;

	v->disk_busy = false;
	if (v->hung_until > s->now_us) {
		if (v->disk_since_us == 0) /* a retry after a full disk */
			v->disk_since_us = s->now_us;
		majority_note_slow_disk(v, v->hung_until - s->now_us);
		work_in(v, v->hung_until - s->now_us);
		return;
	}
	if (v->dying) {
		die(v);
		return;
	}
	v->disk_since_us = 0;
	if (v->disk_dead)
		memfs_fail(v->disk, MEMFS_FDATASYNC, 1, -EIO);
	if (v->spoiled && receiver_waits_for_state(v->replica->receiver))
		sim_trace(s, "node %u: writes the log for which its snapshot waits", v->at + 1);
	did = wal_work(v->wal);
	if (v->full)
		work_in(v, FULL_RETRY_US);
	if (!did && !v->full && !v->disk_faulty)
		return;
	/* Notify the node later that its log was written, as a real thread does. Until then, the
	 * node may have replaced these entries. */
	node_post(v, draw_us(v, 0), SIM_POLL);
	if (did)
		disk_start(v);
}

void disk_break(struct sim_node *v, bool only_syncs)
{
	v->disk_faulty = v->disk_dead = true;
	if (!only_syncs)
		memfs_power_off(v->disk);
}

void disk_note_shortage(struct sim_node *v)
{
	if (!node_is_witness(v))
		v->sim->seems_full_until_us = v->sim->now_us + sim_news_us(v->sim);
}

bool disk_may_seem_full(const struct sim *s)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (s->nodes[i].full && !node_is_witness(&s->nodes[i]))
			return true;
	return s->now_us < s->seems_full_until_us && EXCUSED(NEWS_OF_SPACE_IS_LATE);
}

/* A node that had no room for a snapshot counts as full until its next attempt. */
static bool needs_snapshot(const struct sim_node *v)
{
	const struct sim *s = v->sim;

	for (const struct sim_node *l = s->nodes; v->up && l < s->nodes + s->plan.nodes; l++)
		if (node_leads(l) && raft_conf_is_member(&l->conf_now, v->id) &&
		    raft_get_status(l->raft).base.index > raft_get_status(v->raft).commit)
			return true;
	return false;
}

void disk_prolong_shortage(struct sim *s)
{
	for (unsigned i = 0; disk_may_seem_full(s) && i < s->plan.nodes; i++)
		if (s->nodes[i].full || ((node_is_held_up(&s->nodes[i]) ||
		    needs_snapshot(&s->nodes[i])) && EXCUSED(NEWS_OF_SPACE_IS_LATE)))
			disk_note_shortage(&s->nodes[i]);
}

void disk_fill(struct sim_node *v, uint64_t room)
{
	v->full = true;
	v->sim->totals.full++;
	disk_note_shortage(v);
	if (pool_is_used(&v->sim->plan) && rng_permille(&v->sim->rng, 700)) {
		sim_note_fault(v->sim, &v->sim->plan.pool);
		memfs_snapshot(v->disk);
		room >>= rng_below(&v->sim->rng, 6);
	}
	memfs_capacity(v->disk, memfs_used(v->disk) + room);
	place_fill(v->place, true);
}

void disk_empty(struct sim_node *v)
{
	if (!v->full)
		return;
	sim_trace(v->sim, "node %u: its disk is not full any more", v->at + 1);
	v->full = false;
	memfs_drop_snapshots(v->disk);
	memfs_capacity(v->disk, UINT64_MAX);
	place_fill(v->place, false);
	if (v->up)
		disk_start(v);
}
