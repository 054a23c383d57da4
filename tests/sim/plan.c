/* Chooses the settings of a simulated run from its seed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "script.h"
#include "pool.h"
#include "sim.h"

#define RIGHTS_SALT 5375804ull

/* Returns a random value of up to `most` in about `permille` of 1,000 runs, and 0 in the others. So
 * each run has only a few kinds of faults, but those are frequent. This finds errors that need
 * several rare events. */
static uint64_t sometimes(struct rng *r, unsigned permille, uint64_t most)
{
	return rng_permille(r, permille) ? rng_between(r, 0, most) : 0;
}

static void draw_disks(struct sim_plan *p, struct rng *r)
{
	p->disk_min_us = 50;
	p->disk_max_us = rng_between(r, 100, 20000);
	p->slow_disk = sometimes(r, 300, 50);
	p->job_us = rng_between(r, 100, 100000);
	/* In most runs, nodes soon delete old log entries, so that a node which was down needs a
	 * snapshot. */
	p->segment_bytes = rng_permille(r, 800) ? 8192 : rng_between(r, 8192, 32768);
	p->flush_entries = rng_between(r, 1, rng_permille(r, 800) ? rng_between(r, 1, 20) : 1000);
	p->keep_entries = rng_between(r, 0, rng_permille(r, 800) ? rng_between(r, 0, 10) : 400);
	p->uncommitted_bytes = rng_permille(r, 200) ? rng_between(r, 100, 2000) : 1u << 20;
	p->chunk_bytes = rng_between(r, 100, rng_permille(r, 700) ? 400 : 4096);
	p->damage = sometimes(r, 200, 100);
	p->install_crash = sometimes(r, 300, 500);
}

static void draw_faults(struct sim_plan *p, struct rng *r)
{
	if (rng_permille(r, 850))
		p->fault_every_us = rng_between(r, 100000, 1000000);
	for (unsigned i = 0; i < SIM_FAULTS; i++)
		p->weights[i] = sometimes(r, sim_fault_kinds[i].odds, sim_fault_kinds[i].weight);
	if (p->weights[FAULT_CHANGE] > 0)
		p->nodes += rng_below(r, SIM_NODES_MAX - p->founders + 1);
}

/* A refusal with ENOSPC is at risk when connections break and leaders change meanwhile. */
static void draw_short_disks(struct sim_plan *p, struct rng *r)
{
	if (!rng_permille(r, 80))
		return;
	p->short_us = rng_between(r, 200000, 600000);
	p->fault_every_us = rng_between(r, 100000, 300000);
	p->weights[FAULT_TRANSFER] += 20;
	p->weights[FAULT_PAUSE] += 9;
	p->drop = rng_between(r, 50, 150);
}

/* Most leases are short, so that many of them end in a run, and the log does not stand still. */
static void draw_mounts(struct sim_plan *p, struct rng *r)
{
	p->mounts = rng_between(r, 1, rng_permille(r, 850) ? 2 : SIM_MOUNTS_MAX);
	p->lease_ms = 10 * rng_between(r, 5, rng_permille(r, 700) ? 15 : 100);
	p->lease_quiet_ms = rng_permille(r, 500) ? 1 : p->lease_ms;
	p->lease_holds = rng_permille(r, 200) ? rng_between(r, 4, 16) : 1024;
	p->mount_fault = sometimes(r, 700, 30);
}

/* Workstations make a run slower, so only some runs have them. */
static void draw_workstations(struct sim_plan *p, struct rng r)
{
	r.s = rng_next(&r); /* a sequence of their own */
	p->workstations = rng_permille(&r, 250) ? rng_between(&r, 2, SIM_WORKSTATIONS_MAX) : 0;
	p->scripts = script_draw_mask(&r);
	p->script_fault = sometimes(&r, 850, 60);
}

/* Users replace the other loads. RIGHTS_SALT is chosen so that they do not take the seeds which are
 * kept for other errors (main.c, tests/mutants/seeds). */
static void draw_rights(struct sim_plan *p, uint64_t seed)
{
	struct rng r = {seed + (RIGHTS_SALT << 32)};
	const bool has_users = rng_permille(&r, 125);

	p->anonymous = !has_users && rng_permille(&r, 150);
	if (!has_users)
		return;
	p->rights_every_us = rng_between(&r, 20000, 200000);
	p->run_us += p->run_us / 2;
	p->clients = p->mounts = p->workstations = p->first_version = 0;
	p->weights[FAULT_EXPIRE] = p->weights[FAULT_BREAK] = p->weights[FAULT_QUOTA] = 0;
}

/* A cluster that manages its certificates grows from one node, and needs no load. */
static void draw_errands(struct sim_plan *p, struct rng r)
{
	r.s = ~rng_next(&r); /* a sequence of its own */
	if (!rng_permille(&r, 150))
		return;
	p->errand_every_us = rng_between(&r, 50000, 200000);
	p->skip_time = sometimes(&r, 700, 100);
	p->lose_key = sometimes(&r, 300, 30);
	p->switch_off = sometimes(&r, 800, 600);
	p->key_crash = sometimes(&r, 300, 400);
	p->founders = 1;
	p->nodes = rng_between(&r, 3, 6);
	p->clients = p->mounts = p->workstations = p->rights_every_us = 0;
	p->run_us *= 3;
	p->fault_every_us *= 2;
	p->weights[FAULT_CHANGE] = p->weights[FAULT_ROT] = p->weights[FAULT_WIPE] = 0;
	p->weights[FAULT_EXPIRE] = p->weights[FAULT_BREAK] = p->weights[FAULT_QUOTA] = 0;
}

/* These settings have their own random numbers, so a seed with history=0 is the run that the other
 * settings describe. */
static void draw_history(struct sim_plan *p, uint64_t seed)
{
	static const uint64_t keep_s[] = {600, 7200, 3 * 86400, PAST_KEEP_S_DEFAULT,
	                                  PAST_KEEP_S_DEFAULT},
	                      secret_bytes[] = {0, 100, 5000, SIM_SECRET_BYTES_MAX};
	struct rng r = {~seed << 16};

	if (p->errand_every_us == 0 && rng_permille(&r, 400))
		p->history = rng_permille(&r, 600) ? SIM_HISTORY_NEW : SIM_HISTORY_BY_ADMIN;
	p->keep_s = rng_permille(&r, 500) ? rng_between(&r, 1, 6) : PAST_KEEP_S_DEFAULT;
	p->history_bytes = rng_permille(&r, 600) ? PAST_BYTES_MIN : PAST_BYTES_DEFAULT;
	p->past_steps = rng_between(&r, 16, rng_permille(&r, 500) ? 32 : 256);
	p->modes = sometimes(&r, 600, 1000);
	if (p->history == SIM_HISTORY_NONE || p->rights_every_us != 0 || !rng_permille(&r, 600))
		return;
	p->editors = rng_between(&r, 1, SIM_EDITORS_MAX);
	p->keep_s = keep_s[rng_below(&r, sizeof(keep_s) / sizeof(keep_s[0]))];
	p->long_pause = sometimes(&r, 850, 500);
	p->wrong_date = sometimes(&r, 300, 200);
	p->huge = sometimes(&r, 200, 100);
	p->name_hashes = rng_permille(&r, 200) ? 2 : 0;
	p->secret_bytes = secret_bytes[rng_below(&r, 4)];
	if (p->history == SIM_HISTORY_BY_ADMIN && rng_permille(&r, 700))
		p->upgrade_us = rng_between(&r, 300000, p->run_us / 3);
}

static void draw_jobs(struct sim_plan *p, uint64_t seed)
{
	struct rng r = {~seed << 24};

	p->jobs = rng_permille(&r, 700) ? rng_between(&r, 2, SIM_JOBS_MAX) : 0;
	if (p->upgrade_us != 0 && rng_permille(&r, 600))
		p->old_version = seed % 2 == 0 ? FS_VERSION_0_2 : FS_VERSION_0_3;
	if (p->editors == 0 || p->jobs == 0 || !rng_permille(&r, 250))
		return;
	p->editors = 1;
	p->burst = 23;
	p->long_pause /= 8;
	p->huge = 0;
}

/* These settings have their own random numbers too, and leave the runs of smaller seeds as they are. */
static void draw_moves(struct sim_plan *p, uint64_t seed)
{
	struct rng r = {~seed << 8};

	if (seed < SIM_MOVES_SEED || !rng_permille(&r, 700))
		return;
	p->move_every_us = rng_between(&r, 300000, 2000000);
	if (p->errand_every_us == 0 && rng_permille(&r, 500)) {
		p->nodes = p->founders;
		p->weights[FAULT_CHANGE] = p->weights[FAULT_ROT] = p->weights[FAULT_WIPE] = 0;
	}
}

/* The kernel caches only under a lease of the real length. Walkers replace most other loads. */
static void draw_walkers(struct sim_plan *p, uint64_t seed)
{
	struct rng r = {~seed << 4};

	if (seed < SIM_WALKERS_SEED || seed >= SIM_ROLLBACKS_SEED)
		return;
	p->walkers = SIM_WALKERS_MAX;
	p->lease_ms = 1000;
	p->lease_quiet_ms = rng_permille(&r, 900) ? 1 : p->lease_ms;
	p->mount_fault = sometimes(&r, 800, 60);
	p->handover_us = rng_permille(&r, 300) ? rng_between(&r, 50000, 500000) : 0;
	if (rng_permille(&r, 500)) /* a change must be able to end within a timeout */
		p->delay_min_us = p->delay_max_us = p->disk_min_us = p->disk_max_us = 100;
	p->clients = 1;
	p->mounts = p->workstations = p->editors = p->rights_every_us = p->errand_every_us = 0;
	p->move_every_us = p->short_us = 0;
}

static void draw_rollbacks(struct sim_plan *p, uint64_t seed)
{
	struct rng r = {~seed << 2};
	const uint64_t kind = rng_below(&r, 10);

	if (seed < SIM_ROLLBACKS_SEED)
		return;
	p->clone = rng_permille(&r, 100);
	p->rollback = kind < 4 && p->clone == 0;
	p->fork = kind >= 4 && kind < 9 && p->clone == 0;
	p->forge = kind == 9 && p->clone == 0;
	if (p->founders == 1 || p->errand_every_us != 0)
		p->nodes = p->founders = 3;
}

/* A run can be repeated up to any moment only with the loads that may end at any moment. After a
 * fork, only the programs go on, and fixed members define the majority. */
static void settle_rollbacks(struct sim_plan *p)
{
	p->fork = p->fork != 0 && p->rollback == 0;
	p->forge = p->forge != 0 && p->rollback + p->fork == 0;
	p->clone = p->clone != 0 && p->rollback + p->fork + p->forge == 0;
	if (p->rollback + p->fork + p->forge + p->clone == 0)
		return;
	p->workstations = p->walkers = p->editors = p->rights_every_us = p->errand_every_us = 0;
	p->first_version = p->move_every_us = p->spoil = p->handover_us = 0;
	p->weights[FAULT_ROT] = p->weights[FAULT_WIPE] = 0;
	if (p->clients == 0)
		p->clients = 2;
	if (p->rollback != 0)
		return;
	if (p->founders == SIM_NODES_MAX) /* no place is left for it */
		p->clone = 0;
	p->nodes = p->founders;
	p->weights[FAULT_CHANGE] = 0;
	if (p->clone == 0)
		p->mounts = p->history = 0;
}

void plan_draw(struct sim_plan *p, struct rng *r)
{
	static const unsigned sizes[] = {3, 3, 3, 3, 5, 5, 1, 2, 4};
	const uint64_t seed = r->s;

	*p = (struct sim_plan){0};
	p->nodes = p->founders = sizes[rng_below(r, sizeof(sizes) / sizeof(sizes[0]))];
	p->clients = rng_between(r, 2, SIM_CLIENTS_MAX);
	p->run_us = rng_between(r, 2000000, 6000000);
	p->client_timeout_ms = rng_between(r, 10, 1000);
	p->host_fault = sometimes(r, 500, 30);
	p->client_think_us = rng_permille(r, 300) ? 4000 : 35000;
	p->session_ms = rng_permille(r, 300) ? rng_between(r, 700, 3000) : 10000;
	p->delay_min_us = rng_between(r, 10, 200);
	p->delay_max_us = rng_between(r, 200, 10000);
	p->drop = sometimes(r, 600, 200);
	p->duplicate = sometimes(r, 500, 200);
	p->slow_message = sometimes(r, 300, 50);
	p->old_message = sometimes(r, 200, 30);
	p->raise = rng_permille(r, 500);
	p->large = rng_permille(r, 200) ? rng_between(r, 0, 1000) : 130;
	draw_disks(p, r);
	draw_faults(p, r);
	draw_short_disks(p, r);
	draw_mounts(p, r);
	draw_workstations(p, *r);
	p->first_version = rng_permille(r, 150);
	draw_rights(p, seed);
	draw_errands(p, *r);
	draw_history(p, seed);
	draw_jobs(p, seed);
	draw_moves(p, seed);
	draw_walkers(p, seed);
	draw_rollbacks(p, seed);
}

static void settle_single_loads(struct sim_plan *p)
{
	if (p->errand_every_us + p->rollback + p->fork + p->forge + p->clone != 0)
		p->deploys = p->maps = p->locks = p->shares = p->holds = 0;
	if (p->locks != 0)
		p->maps = p->shares = p->holds = 0; /* the model of locks knows one file */
	if (p->deploys + p->maps + p->locks + p->shares + p->holds == 0)
		return;
	p->clients = p->mounts = p->workstations = p->walkers = p->editors = 0;
	p->rights_every_us = p->first_version = 0;
	p->weights[FAULT_EXPIRE] = p->weights[FAULT_BREAK] = p->weights[FAULT_QUOTA] = 0;
}

/* A witness needs protocol version 5, so after an upgrade it is added later. */
static void settle_witness(struct sim_plan *p)
{
	if (p->full_witness != 0) {
		p->witness = 1;
		p->history_bytes = PAST_BYTES_MIN;
		p->short_us = p->weights[FAULT_FULL] = 0;
	}
	if (p->witness == 0)
		return;
	p->first_version = 0;
	if (p->nodes < 3)
		p->nodes = p->founders = 3;
	if (p->editors != 0 && p->upgrade_us != 0)
		p->founders = 2;
}

void plan_settle(struct sim_plan *p)
{
	settle_rollbacks(p);
	settle_single_loads(p);
	settle_witness(p);
	pool_settle(p);
	if (p->tentative > 1 && p->mounts > 0) {
		p->mounts = 4;
		p->clients = 3;
		p->client_timeout_ms = 60;
		p->run_us /= 2;
		p->mount_fault /= 8;
		p->lease_ms = 200;
		p->lease_quiet_ms = 1;
		p->workstations = p->history = p->first_version = 0;
	}
	if (p->errand_every_us != 0)
		p->history = SIM_HISTORY_NONE;
	if (p->history == SIM_HISTORY_NONE || p->rights_every_us != 0)
		p->editors = 0;
	if (p->history != SIM_HISTORY_NONE)
		p->first_version = 0;
	else
		p->jobs = 0;
	if (p->errand_every_us + p->first_version + p->upgrade_us != 0)
		p->move_every_us = 0;
	if (p->editors == 0) {
		p->long_pause = p->wrong_date = p->name_hashes = p->secret_bytes = p->upgrade_us =
		        0;
		return;
	}
	p->clients = p->mounts = p->workstations = 0;
	p->weights[FAULT_EXPIRE] = p->weights[FAULT_BREAK] = p->weights[FAULT_QUOTA] = 0;
}

uint32_t plan_version(const struct sim_plan *p)
{
	if (p->first_version != 0)
		return FS_VERSION_MIN;
	return p->raise != 0 ? FS_VERSION_TEST : FS_VERSION_MAX;
}

/* ---- by name ---- */

/* Names of the fields in struct sim_plan, in the same order. Only `weights` is missing, because its
 * names are those of the faults. */
static const char *const names[] = {"nodes",
                                    "founders",
                                    "clients",
                                    "mounts",
                                    "workstations",
                                    "walkers",
                                    "admin",
                                    "pool",
                                    "idle_disks",
                                    "deploys",
                                    "maps",
                                    "locks",
                                    "shares",
                                    "holds",
                                    "locals",
                                    "absence",
                                    "hog",
                                    "fleet",
                                    "witness",
                                    "full_witness",
                                    "slices",
                                    "links",
                                    "scripts",
                                    "run_us",
                                    "client_timeout_ms",
                                    "client_think_us",
                                    "delay_min_us",
                                    "delay_max_us",
                                    "disk_min_us",
                                    "disk_max_us",
                                    "job_us",
                                    "session_ms",
                                    "segment_bytes",
                                    "uncommitted_bytes",
                                    "chunk_bytes",
                                    "flush_entries",
                                    "keep_entries",
                                    "lease_ms",
                                    "lease_quiet_ms",
                                    "lease_holds",
                                    "errand_every_us",
                                    "rights_every_us",
                                    "anonymous",
                                    "history",
                                    "editors",
                                    "keep_s",
                                    "history_bytes",
                                    "jobs",
                                    "burst",
                                    "old_version",
                                    "past_steps",
                                    "drop",
                                    "duplicate",
                                    "slow_message",
                                    "old_message",
                                    "slow_disk",
                                    "damage",
                                    "install_crash",
                                    "large",
                                    "mount_fault",
                                    "host_fault",
                                    "skip_time",
                                    "lose_key",
                                    "switch_off",
                                    "key_crash",
                                    "long_pause",
                                    "wrong_date",
                                    "modes",
                                    "huge",
                                    "name_hashes",
                                    "secret_bytes",
                                    "upgrade_us",
                                    "short_us",
                                    "script_fault",
                                    "handover_us",
                                    "tentative",
                                    "spoil",
                                    "check_step_bytes",
                                    "nameless",
                                    "sorting",
                                    "variant",
                                    "raise",
                                    "first_version",
                                    "rollback",
                                    "fork",
                                    "forge",
                                    "recover",
                                    "clone",
                                    "move_every_us",
                                    "fault_every_us",
                                    "without"};

#define N_NAMES  (sizeof(names) / sizeof(names[0]))
#define N_FIELDS (sizeof(struct sim_plan) / sizeof(uint64_t))
_Static_assert(N_NAMES + SIM_FAULTS == N_FIELDS, "each field has a name");

static const char *name_of(size_t field)
{
	return field < N_NAMES ? names[field] : sim_fault_kinds[field - N_NAMES].name;
}

uint64_t *plan_find(struct sim_plan *p, const char *name, size_t len)
{
	for (size_t i = 0; i < N_FIELDS; i++)
		if (strncmp(name_of(i), name, len) == 0 && name_of(i)[len] == '\0')
			return (uint64_t *)p + i;
	return NULL;
}

bool plan_set(struct sim_plan *p, const char *text)
{
	while (*text != '\0') {
		const size_t len = strcspn(text, "=");
		uint64_t *field = plan_find(p, text, len);
		char *end;

		if (field == NULL || text[len] == '\0')
			return false;
		*field = strtoull(text + len + 1, &end, 10);
		if (*end != ',' && *end != '\0')
			return false;
		text = end + (*end == ',');
	}
	if (p->nodes < p->founders)
		p->nodes = p->founders;
	if (p->clients + p->mounts + p->workstations + p->errand_every_us > 0)
		p->rights_every_us = 0; /* the model of rights knows only the users */
	return p->editors <= SIM_EDITORS_MAX && p->jobs <= SIM_JOBS_MAX &&
	       p->secret_bytes <= SIM_SECRET_BYTES_MAX && p->founders > 0 &&
	       p->nodes <= SIM_NODES_MAX && p->clients <= SIM_CLIENTS_MAX &&
	       p->mounts <= SIM_MOUNTS_MAX && p->workstations <= SIM_WORKSTATIONS_MAX &&
	       p->walkers <= SIM_WALKERS_MAX && p->delay_min_us <= p->delay_max_us &&
	       p->disk_min_us <= p->disk_max_us;
}

void plan_print(const struct sim_plan *p, const struct sim_plan *other, const char *before)
{
	const uint64_t *a = (const uint64_t *)p, *b = (const uint64_t *)other;

	for (size_t i = 0; i < N_FIELDS; i++) {
		if (a[i] == b[i])
			continue;
		(void)printf("%s%s=%llu", before, name_of(i), ull(a[i]));
		before = ",";
	}
}
