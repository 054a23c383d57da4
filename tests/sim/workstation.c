/* Starts simulated hosts with a mount, runs scripts of system calls on them, and injects faults while the scripts
 * sleep. */
#include "workstation.h"

#include <stdio.h>
#include <stdlib.h>
#include "../../fuse/core/locks/lost_locks.h"
#include "../../src/base/mem.h"
#include "../../src/store/store.h"
#include "script_run.h"
#include "tree_copy.h"
#include "mount_limits.h"

#define TERMINALS         3u /* how many scripts run at the same time on one simulated host */
#define TICK_US           50000u
#define MOUNT_CACHE_BYTES (1u << 20)
#define TIMEOUT_MS_MAX    3000u
#define SLEEP_US_MAX      20000u
#define PAUSE_US_MAX      150000u /* the longest pause between two scripts */

struct workstation {
	struct sim_host *host;
	struct kernel kernel;
	uint32_t session_ms;
	char owned_name[32];
	struct script_run terminals[TERMINALS];
};

struct workstations {
	struct workstation all[SIM_WORKSTATIONS_MAX];
	/* What the hosts must still finish before the simulation can end, or NULL. */
	const char *work;
	uint64_t scripts; /* a mask: those that the hosts run */
};

/* ---- faults ---- */

/* Set a quota that is so small that it refuses some writes. Half of the time, remove the quota instead. */
static void set_quota(struct sim *s)
{
	uint64_t bytes = rng_permille(&s->rng, 500) ? rng_between(&s->rng, 64, 160) : 0;

	propose_at_leaders(s,
	                   &(struct fs_op){FS_OP_QUOTA_SET, .quota = {FS_STR(SCRIPT_DIR), bytes}});
}

/* Inject a fault while a script sleeps. Returns the longest time for which the script should sleep. */
static uint64_t disturb_script(struct workstation *w, enum script_file file)
{
	uint64_t session = client_session(w->host->client);
	uint64_t two_timeouts_us = 2000 * (uint64_t)w->session_ms;
	bool uses_locks = file != FILE_CONF && file != FILE_OWNED;
	struct sim *s = w->host->sim;

	if (rng_permille(&s->rng, 150)) {
		host_cause_fault(w->host, two_timeouts_us);
		return two_timeouts_us;
	}
	if (session != 0 && rng_permille(&s->rng, 500))
		host_end_session(w->host);
	else if (uses_locks && rng_permille(&s->rng, 750))
		propose_at_leaders(s, &(struct fs_op){FS_OP_LOCK_BREAK,
		                                      .path = fs_str_of(script_file_paths[file])});
	else
		set_quota(s);
	return 10 * SLEEP_US_MAX;
}

static uint64_t on_script_sleeps(struct script_run *r)
{
	struct workstation *w = r->ctx;
	struct sim *s = w->host->sim;
	bool has_fault = sim_chance(s, 8 * s->plan.script_fault);

	return rng_below(&s->rng, has_fault ? disturb_script(w, r->script->file) : SLEEP_US_MAX);
}

/* ---- scripts ---- */

static void start_script(void *ctx)
{
	struct script_run *r = ctx;
	struct workstation *w = r->ctx;
	struct sim *s = w->host->sim;

	r->script = script_choose(&s->rng, s->workstations->scripts);
	if (s->calm && !load_awaits_host(w->host))
		return;
	r->file_name =
	        r->script->file == FILE_OWNED ? w->owned_name : script_file_name(r->script->file);
	script_start(r, &w->kernel);
}

static void start_script_soon(struct script_run *r)
{
	struct workstation *w = r->ctx;
	struct rng *rng = &w->host->sim->rng;

	host_after(w->host, rng_permille(rng, 300) ? 1 : rng_below(rng, PAUSE_US_MAX), start_script,
	           r);
}

/* ---- start and end ---- */

static void hand_over(void *ctx)
{
	struct workstation *w = ctx;
	const uint32_t n_lost = lost_locks_find_open(&w->kernel.mount).n;

	kernel_hand_over(&w->kernel);
	if (lost_locks_find_open(&w->kernel.mount).n < n_lost)
		sim_fail(w->host->sim, "%s forgets a lost lock in a handover", w->host->name);
	host_plan_handover(w->host, hand_over, w);
}

/* Start the simulated host's mount and scripts. */
static void boot(struct workstation *w, uint64_t root)
{
	struct sim *s = w->host->sim;
	struct client_opts opts = {0};
	struct mount_options options;

	*w = (struct workstation){.host = w->host};
	w->session_ms = (uint32_t)rng_between(&s->rng, 700, 2000);
	(void)snprintf(w->owned_name, sizeof(w->owned_name), "owned-%.16s", w->host->name);
	opts.session_timeout_ms = w->session_ms;
	opts.cache_bytes = rng_permille(&s->rng, 500) ? MOUNT_CACHE_BYTES : 0;
	opts.prefetches = s->plan.prefetch != 0;
	options = kernel_draw_options(
	        w->host,
	        rng_between(&s->rng, 20, rng_permille(&s->rng, 500) ? 300 : TIMEOUT_MS_MAX));
	kernel_mount_dir(&w->kernel, w->host, &opts, &options, root, NULL);
	host_plan_handover(w->host, hand_over, w);
	for (struct script_run *r = w->terminals; r < w->terminals + TERMINALS; r++) {
		*r = (struct script_run){
		        .on_sleep = on_script_sleeps, .on_end = start_script_soon, .ctx = w};
		start_script_soon(r);
	}
}

/* Create the scripts' shared files. Start the mount once they exist. */
static void try_to_boot(struct workstation *w)
{
	const struct fs_op resolve = {FS_OP_RESOLVE, .path = FS_STR(SCRIPT_DIR)};
	struct sim *s = w->host->sim;
	uint8_t bytes[SYSCALL_BYTES_MAX];
	struct fs_result dir;

	if (!watch_files_exist(s)) {
		for (unsigned i = 0; w == s->workstations->all && i < SHARED_FILES; i++) {
			const struct fs_op put = watch_files_creation((enum script_file)i, bytes);

			/* A small uncommitted_bytes admits only the first few proposals. */
			if (!s->calm ||
			    tree_read(s, s->newest,
			              &(struct fs_op){FS_OP_RESOLVE, .path = put.put.path})
			                    .err != 0)
				propose_at_leaders(s, &put);
		}
	} else {
		rfs_check(store_read(s->newest, &resolve, &dir, NULL) == 0 && dir.err == 0);
		boot(w, dir.attr.ino);
	}
}

static void power_off(struct workstation *w)
{
	if (w->host->client == NULL)
		return;
	for (unsigned i = 0; i < TERMINALS; i++)
		script_abandon(&w->terminals[i]);
	kernel_halt(&w->kernel);
	host_kill(w->host);
}

/* ---- shutting down at the end of the simulation ---- */

static const char *find_own_work(const struct workstation *w)
{
	const struct mount *m = &w->kernel.mount;

	if (w->host->client == NULL)
		return NULL;
	for (unsigned i = 0; i < TERMINALS; i++)
		if (w->terminals[i].is_running)
			return "a system call has not returned";
	if (m->requests != NULL || m->messages.unanswered != NULL)
		return "a request of a mount has not ended";
	if (m->inodes.by_ino != NULL || m->pages.all != NULL || m->reading_bytes != 0)
		return "a mount keeps the state of a file that no process has open";
	return NULL;
}

static void shut_down_if_idle(struct sim *s)
{
	struct workstations *all = s->workstations;

	all->work = NULL;
	for (unsigned i = 0; all->work == NULL && i < s->plan.workstations; i++)
		all->work = find_own_work(&all->all[i]);
	if (all->work == NULL)
		all->work = watch_files_find_leftover(s);
	for (unsigned i = 0; all->work == NULL && i < s->plan.workstations; i++)
		power_off(&all->all[i]);
}

/* After the last fault, each host must run a script up to a close(2) without an error. */
static void allow_last_script(struct workstation *w)
{
	propose_at_leaders(w->host->sim,
	                   &(struct fs_op){FS_OP_QUOTA_SET, .quota = {FS_STR(SCRIPT_DIR), 0}});
	if (w->kernel.options.has_timeout && EXCUSED(TIMEOUT_IS_SHORTER_THAN_CALL))
		w->kernel.options.timeout_ms = TIMEOUT_MS_MAX;
}

static void tick(void *ctx)
{
	struct workstation *w = ctx;
	struct sim *s = w->host->sim;

	if (w->host->client != NULL)
		watch_files_check_reports(&w->kernel);
	if (s->calm && w->host->client != NULL && load_awaits_host(w->host))
		allow_last_script(w);
	if (s->calm && w->host->load->n_awaited == 0)
		shut_down_if_idle(s);
	else if (w->host->client == NULL)
		try_to_boot(w);
	else if (sim_chance(s, s->plan.script_fault / 4))
		power_off(w);
	else if (sim_chance(s, s->plan.script_fault / 2))
		host_cause_fault(w->host, 1000 * (uint64_t)w->session_ms);
	if (s->workstations->work != NULL)
		host_after(w->host, rng_between(&s->rng, TICK_US / 2, TICK_US), tick, w);
}

static void start_workstations(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->workstations = mem_zalloc(sizeof(*s->workstations));
	s->files = watch_files_new();
	s->workstations->scripts = script_draw_mask(&(struct rng){s->plan.scripts});
	for (unsigned i = 0; i < s->plan.workstations; i++) {
		struct workstation *w = &s->workstations->all[i];

		w->host = load_add_host(load, "workstation", i, mount_draw_clock_rate(s));
		load_await_host(w->host);
		s->workstations->work = "the workstations have not shut down";
		host_after(w->host, TICK_US, tick, w);
	}
}

static void check_files(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	if (load_is_new_command(s, cmd, res))
		watch_files_applied(s, cmd, res);
}

static void stop_workstations(struct sim *s)
{
	for (unsigned i = 0; i < s->plan.workstations; i++)
		power_off(&s->workstations->all[i]);
}

static const char *find_work(const struct sim *s)
{
	return s->workstations->work;
}

static void free_workstations(struct sim *s)
{
	watch_files_free(s->files);
	free(s->workstations);
}

const struct load_kind workstations_load = {
        .setting = PLAN_FIELD(workstations),
        .dir = SCRIPT_DIR,
        .locked = script_file_paths,
        .n_locked = SHARED_FILES,
        .start = start_workstations,
        .check = check_files,
        .find_work = find_work,
        .stop = stop_workstations,
        .free = free_workstations,
};
