/* Starts and crashes simulated nodes, and lets them lose their disks. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/datadir/paths.h"
#include "../../src/replica/replica_priv.h"
#include "api_clients.h"
#include "certs.h"
#include "clones.h"
#include "disaster.h"
#include "node.h"
#include "host.h"
#include "lines.h"
#include "moves.h"
#include "pool.h"
#include "rollbacks.h"
#include "sites.h"
#include "slices.h"
#include "watch.h"
#include "witness.h"

/* Some loads make a snapshot many times larger. With tiny chunks and slow jobs, it could not be sent in the time that the
 * cluster has to recover. */
static uint64_t choose_chunk_bytes(const struct sim_plan *p)
{
	if (p->history == SIM_HISTORY_NONE || !EXCUSED(TINY_CHUNKS_OUTLAST_RUN))
		return p->chunk_bytes;
	return p->chunk_bytes + (p->hog != 0 ? 16384 : p->editors != 0 ? 4096 : 1024);
}

static void make_disk(struct sim_node *v)
{
	uint64_t seed = rng_next(&v->sim->rng);
	const struct file_ops *f;

	v->disk = memfs_new(seed);
	if (seed % 2 == 0)
		memfs_offer_allocate(v->disk);
	if (pool_is_used(&v->sim->plan))
		memfs_copy_on_write(v->disk);
	v->place = place_new();
	f = memfs_ops(v->disk);
	rfs_check(f->mkdir(f->ctx, NODE_DIR) == 0 && f->sync_dir(f->ctx, "/") == 0);
}

const char *node_address(const struct sim_node *v)
{
	return v->address;
}

void node_set_port(struct sim_node *v, uint16_t port)
{
	v->port = port;
	(void)snprintf(v->address, sizeof(v->address), "node:%u", port);
}

uint32_t node_version(const struct sim_node *v)
{
	return v->is_old ? FS_VERSION_MIN : plan_version(&v->sim->plan);
}

void node_init(struct sim_node *v, struct sim *s, unsigned at)
{
	v->sim = s;
	v->at = at;
	v->id = v->incarnation = at + 1;
	node_set_port(v, (uint16_t)(at + 1));
	v->clock = (struct sim_clock){.at_us = rng_below(&s->rng, 1000000), .rate = 1000};
	if (s->plan.disaster != 0)
		v->clock.date_us = DISASTER_DATE_S * 1000000ll + (int64_t)rng_below(&s->rng, s->seed % 4 == 0 ? 60000000 : 1);
	make_disk(v);
}

/* ---- start ---- */

static struct replica_opts make_options(const struct sim_node *v)
{
	const struct sim_plan *p = &v->sim->plan;
	struct rng *r = &v->sim->rng;

	return (struct replica_opts){
	        .dir = NODE_DIR,
	        .log_name = DATADIR_LOG,
	        .incarnations_name = DATADIR_INCARNATIONS,
	        .lineage_name = DATADIR_LINEAGE,
	        .raft = {.id = v->id,
	                 .is_witness = node_is_witness(v),
	                 .seed = rng_next(r),
	                 .election_min_ms = 150,
	                 .election_max_ms = 300,
	                 .heartbeat_ms = 50,
	                 .append_bytes_max = (uint32_t)rng_between(r, 100, 8192),
	                 .inflight_bytes_max = v->inflight_max,
	                 .inflight_msgs_max = (uint32_t)rng_between(r, 1, 32),
	                 .uncommitted_bytes_max = p->uncommitted_bytes,
	                 .commit_delay_ms = (uint32_t)rng_between(r, 1, 50),
	                 .spare_bytes = (uint32_t)rng_between(r, 1, 8192),
	                 .spare_delay_ms = (uint32_t)rng_between(r, 1, 50)},
	        .log = {.ops = memfs_ops(v->disk),
	                .identity = {.cluster = "sim",
	                             .node_id = v->id,
	                             .incarnation = v->incarnation},
	                .segment_bytes = p->segment_bytes,
	                .cache_bytes = 16384},
	        .disk_id = pool_is_used(p),
	        .copies_on_write = pool_is_used(p),
	        .session_timeout_ms = (uint32_t)p->session_ms,
	        .protocol_version_max = node_version(v),
	        .patience_ms = SITES_PATIENCE_MS,
	        .boot_id = v->boot_id,
	        .last_current = v->last_current,
	        .knows_peers = p->nodes > 1,
	        .trusts_idle_disk = p->idle_disks == 0,
	        .starts_history = p->history == SIM_HISTORY_NEW,
	        .keep_bytes = 32u << 20,
	        .memory_bytes = rng_permille(r, 300) ? rng_between(r, 8192, 65536) : 8u << 20,
	        .keep_entries = p->keep_entries,
	        .check_interval_ms = p->weights[FAULT_SPOIL] != 0 && p->untuned == 0 ? rng_between(r, 20, 1000)
	                             : p->admin != 0 && EXCUSED(ADMIN_AWAITS_NO_STORE_CHECK) ? 1500 : 5000,
	        .check_step_bytes = p->check_step_bytes,
	        .flush_bytes = 1u << 20,
	        .flush_entries = p->flush_entries,
	        .chunk_bytes = choose_chunk_bytes(p),
	        .lease_ms = (uint32_t)p->lease_ms,
	        .lease_quiet_ms = (uint32_t)p->lease_quiet_ms,
	        .lease_holds_max = (uint32_t)p->lease_holds,
	        .far_us = p->tentative != 0 ? 1 : UINT32_MAX,
	        .slice_records = slices_choose_records(v->sim),
	};
}

/* Three of four runs with lines have the default timeouts, and their transfers also the default sizes. */
static void adapt_to_lines(struct sim_node *v, struct replica_opts *o, struct replica_shell *shell)
{
	shell->links = &peers_links;
	if (v->sim->seed % 4 == 0)
		return;
	o->raft.election_min_ms = 500;
	o->raft.election_max_ms = 1000;
	o->raft.heartbeat_ms = 100;
	if (v->sim->plan.transfers == 0)
		return;
	o->raft.append_bytes_max = o->raft.inflight_msgs_max = 0;
	o->memory_bytes = o->raft.inflight_bytes_max = v->inflight_max = 8u << 20;
}

void node_power_on(struct sim_node *v)
{
	if (v->end == END_KILL)
		memfs_kill(v->disk);
	else
		memfs_power_on(v->disk, v->end == END_POWER ? MEMFS_LOSE_SOME : MEMFS_LOSE_ALL);
	v->boot_id += v->end != END_KILL || v->boot_id == 0;
	if (v->rot != 0)
		v->rotten = memfs_rot(v->disk, v->rot);
	v->rot = 0;
}

/* Whether the node knows no other voter that could repair its store. A new node knows none until its log has an entry. */
static bool has_nobody_to_ask(const struct sim_node *v)
{
	return v->conf_now.n_voters == 0 || (v->conf_now.n_voters == 1 && v->sim->admin != NULL);
}

/* Handle a node that did not start. If the simulator has damaged its disk, this is correct, and the
 * operator replaces the disk. After an I/O error, or if a new disk is full, the node starts again later. With any other
 * reason, the run fails. */
static void take_refusal(struct sim_node *v, const struct rfs_err *err)
{
	struct sim *s = v->sim;

	sim_trace(s, "node %u: does not start: %s", v->at + 1, err->msg);
	memfs_power_off(v->disk);
	v->end = END_KILL;
	if (err->code == RFS_ECORRUPT && (v->rotten || (v->spoiled && has_nobody_to_ask(v))) &&
	    EXCUSED(FAULTY_DISK_STOPS_NODE)) {
		s->totals.refused++;
		v->broken = true;
		operator_start(s);
	} else if (((err->code == -ENOSPC && v->full && !v->has_started) || (err->code == -EIO && v->disk_faulty)) &&
	           EXCUSED(FAULTY_DISK_STOPS_NODE)) {
		sim_post(s, 100000, SIM_RESTART, v->at);
	} else {
		sim_fail(s, "node %u does not start: %s", v->at + 1, err->msg);
	}
}

static void begin_life(struct sim_node *v)
{
	v->life++;
	v->has_started = true;
	v->sim->totals.starts_without_room += v->full;
	v->raft = replica_raft(v->replica);
	v->wal = replica_wal(v->replica);
	v->role = RAFT_FOLLOWER;
	v->dying = v->disk_busy = v->disk_dead = v->failed = false;
	v->hung_until = v->wake_at_us = v->disk_since_us = 0;
	memset(v->connected, 0, sizeof(v->connected));
	memset(v->greeted, 0, sizeof(v->greeted));
	if (node_is_watched(v))
		watch_started(v);
	watch_forks_started(v);
	v->rotten = false;
	v->up = v->conf_changed = true;
	v->conf_now = *raft_get_conf(v->raft);
}

/* Let any system call of the start fail, or one soon after it. */
static void plan_start_error(struct sim_node *v)
{
	struct sim *s = v->sim;

	v->disk_faulty = sim_chance(s, 50 * s->plan.weights[FAULT_EIO]);
	if (!v->disk_faulty)
		return;
	sim_trace(s, "node %u: a system call of its start will fail", v->at + 1);
	sim_note_fault(s, &s->plan.weights[FAULT_EIO]);
	memfs_fail(v->disk, MEMFS_ANY, rng_between(&s->rng, 1, 60), -EIO);
}

void node_start(struct sim_node *v)
{
	struct replica_shell shell = node_shell;
	struct replica_opts opts;
	struct rfs_err err = {0};

	if (v->broken || v->absent)
		return;
	node_power_on(v);
	plan_start_error(v);
	v->is_old = calendar_has_old_release(v->sim);
	v->inflight_max = (uint32_t)rng_between(&v->sim->rng, 100, 32768);
	opts = make_options(v);
	memcpy(opts.yield_to, v->yield_to, sizeof(v->yield_to));
	shell.ctx = v;
	if (v->sim->lines != NULL)
		adapt_to_lines(v, &opts, &shell);
	if (v->sim->certs != NULL)
		certs_adapt_shell(v, &shell);
	if (replica_open(&v->replica, &opts, &shell, node_now_us(v) * 1000, node_date_us(v) * 1000,
	                 &err) != 0) {
		take_refusal(v, &err);
		return;
	}
	replica_set_address(v->replica, node_address(v), true);
	moves_node_started(v);
	begin_life(v);
	if (v->full && pool_is_used(&v->sim->plan)) /* lose what the start could not sync */
		v->dying = sim_chance(v->sim, 300);
	disk_start(v); /* write to disk what the node has added to its log while it recovered */
	node_begin_turn(v);
	node_end_turn(v);
}

bool node_change_data(struct sim_node *v, node_change_fn *change, void *ctx)
{
	const struct replica_opts opts = make_options(v);
	const struct file_ops *f = opts.log.ops;
	struct wal_recovered log;
	struct store *store;
	struct wal *wal;
	bool has_changed;

	node_power_on(v);
	rfs_check(wal_open(&wal, NODE_DIR "/" DATADIR_LOG, &opts.log, &log, NULL) == 0);
	rfs_check(place_open(v->place, &(struct store_opts){.version_max = node_version(v)}, &store,
	                     NULL) == 0);
	place_set_key_limits(store, &v->sim->plan);
	has_changed = change(v, store, wal, &log, ctx);
	if (has_changed && f->unlink(f->ctx, NODE_DIR "/" DATADIR_LINEAGE) == 0)
		rfs_check(f->sync_dir(f->ctx, NODE_DIR) == 0);
	wal_close(wal);
	place_crash(v->place, store);
	memfs_power_off(v->disk);
	return has_changed;
}

/* ---- the end ---- */

static struct store *end_life(struct sim_node *v)
{
	struct store *store;

	for (size_t i = 0; i < v->n_held; i++)
		sim_event_free(v->held[i]);
	v->n_held = 0;
	api_node_stop(v);
	v->up = v->paused = false;
	core_stop(v->replica->core); /* unlike replica_stop(), this sends nothing more */
	for (unsigned i = 0; i < NODE_JOBS_MAX; i++)
		if (v->jobs[i].job != NULL)
			node_end_job(v, &v->jobs[i]);
	replica_free(v->replica, &store);
	v->store = NULL;
	return store;
}

void node_crash(struct sim_node *v, enum node_end end)
{
	static const char *const names[] = {"is killed", "loses its power",
	                                    "loses its power, and all it had not synced"};

	sim_trace(v->sim, "node %u: %s", v->at + 1, names[end]);
	v->sim->totals.crashes++;
	v->end = end;
	if (end == END_KILL) {
		tcp_node_killed(v);
		clones_node_killed(v);
	}
	memfs_power_off(v->disk);
	/* Some of its threads still finish their work just before the crash. */
	for (unsigned i = 0; i < NODE_JOBS_MAX; i++)
		if (v->jobs[i].job != NULL && !v->jobs[i].worked && rng_permille(&v->sim->rng, 500))
			node_work(v, &v->jobs[i]);
	for (unsigned i = 0; i < SIM_NODES_MAX; i++)
		v->met[i] = incarnations_of(v->replica->incarnations, i + 1);
	v->had_entries = raft_get_status(v->raft).last.index != 0;
	place_crash(v->place, end_life(v));
}

/* Replace the disk of a node by an empty one, and give the node a new incarnation. */
void node_wipe(struct sim_node *v)
{
	struct sim *s = v->sim;

	memfs_free(v->disk);
	place_free(v->place);
	make_disk(v);
	v->incarnation = rng_next(&s->rng) | 0x100;
	memset(v->met, 0, sizeof(v->met));
	v->broken = v->rotten = v->spoiled = v->full = v->has_started = false;
	v->rot = 0;
	v->last_current = (struct clock_moment){0};
	v->recovery = (struct wire_recovery){0};
	v->yield_to[0] = '\0';
	v->lost = v->lost_before = true;
	v->joins = s->certs != NULL || !operator_trusts_file(s, v) || rng_permille(&s->rng, 500);
	v->end = END_KILL;
	s->totals.wiped++;
	sim_trace(s, "node %u: loses its disk, and gets the new incarnation %llx", v->at + 1,
	          ull(v->incarnation));
	v->seen = (struct sim_seen){.lost = watch_find_lost(&v->seen)};
	operator_start(s);
}

void node_free(struct sim_node *v)
{
	if (v->up)
		store_abandon(end_life(v));
	memfs_free(v->disk);
	place_free(v->place);
	free(v->held);
}
