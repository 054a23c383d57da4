/* Runs the mounts and the programs of the updaters, and cuts their hosts off. */
#include "updaters.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "copies_machine.h"
#include "updaters_model.h"

#define N_HOSTS       3u /* the last one only reads */
#define N_PROGRAMS    2u /* at the same time on one host */
#define TICK_US       40000u
#define TIMEOUT_MS    2000u
#define OUTAGE_US_MAX 4000000u
#define THINK_US_MAX  150000u
#define BUSY_US_MAX   100000u /* the longest pause between two programs of a busy host */
#define QUIET_US_MAX  3000000u
#define WAITED_US     1000000u /* no call takes this long in a healthy cluster */

/* Only its own program uses any but the first of these. */
enum step_path {
	PATH_OF_FILE,
	PATH_OF_NOTHING,
	PATH_OF_TEMPORARY,
	PATH_OF_DIRECTORY,
	PATH_OF_SUBDIRECTORY
};

struct update_step {
	enum syscall_kind call;
	int flags;
	enum step_path path;
	bool waits;
	bool is_last;
};

struct update_program {
	const char *name;
	enum updated_file file;
	const struct update_step *steps;
	bool only_reads;
	bool needs_no_signal; /* its file would be empty if it ended halfway */
};

/* clang-format off */
#define STEP(what, how) {.call = SYSCALL_##what, .flags = (how)}
#define AWAIT(what, how) {.call = SYSCALL_##what, .flags = (how), .waits = true}
#define CREATE_TEMPORARY {SYSCALL_OPEN, O_WRONLY | O_CREAT | O_TRUNC, .path = PATH_OF_TEMPORARY}
#define TEST_ABSENT {SYSCALL_OPEN, O_RDONLY, .path = PATH_OF_NOTHING}
#define DIRECTORY(what, which) {.call = SYSCALL_##what, .path = PATH_OF_##which}
#define STEPS(...) .steps = (const struct update_step[]){__VA_ARGS__, {.is_last = true}}

/* Two programs that both wait to convert a shared lock would deadlock, so no conversion waits. */
static const struct update_program programs[] = {
	{"count in place", UPDATED_IN_PLACE,
	 STEPS(STEP(OPEN, O_RDWR), STEP(READ, 0), STEP(WRITE, 0))},
	{"test -e absent || count in place", UPDATED_IN_PLACE,
	 STEPS(TEST_ABSENT, STEP(OPEN, O_RDWR), STEP(READ, 0), STEP(WRITE, 0))},
	{"echo $(($(cat file) + 1)) > file", UPDATED_IN_PLACE,
	 STEPS(STEP(OPEN, O_RDONLY), STEP(READ, 0), STEP(CLOSE, 0),
	       STEP(OPEN, O_WRONLY | O_CREAT | O_TRUNC), STEP(WRITE, 0)),
	 .needs_no_signal = true},
	{"sed -i", UPDATED_BY_RENAME,
	 STEPS(STEP(OPEN, O_RDONLY), STEP(READ, 0), STEP(CLOSE, 0),
	       CREATE_TEMPORARY, STEP(WRITE, 0), STEP(CLOSE, 0), STEP(RENAME, 0))},
	{"count under flock", UPDATED_UNDER_FLOCK,
	 STEPS(TEST_ABSENT, STEP(OPEN, O_RDWR), AWAIT(FLOCK, F_WRLCK), STEP(READ, 0), STEP(WRITE, 0),
	       STEP(FLOCK, F_UNLCK))},
	{"count as SQLite does", UPDATED_UNDER_FCNTL,
	 STEPS(STEP(OPEN, O_RDWR), AWAIT(SETLK, F_RDLCK), STEP(READ, 0), STEP(SETLK, F_WRLCK),
	       STEP(WRITE, 0), STEP(SETLK, F_UNLCK))},
	{"read, unlock, and count", UPDATED_UNDER_FCNTL,
	 STEPS(STEP(OPEN, O_RDWR), STEP(SETLK, F_WRLCK), STEP(READ, 0), STEP(SETLK, F_UNLCK),
	       STEP(SETLK, F_WRLCK), STEP(READ, 0), STEP(WRITE, 0))},
	{"append three lines", UPDATED_LOG,
	 STEPS(STEP(OPEN, O_WRONLY | O_CREAT | O_APPEND), STEP(WRITE, 0), STEP(WRITE, 0),
	       STEP(WRITE, 0))},
	{"rotate the log", UPDATED_LOG,
	 STEPS(TEST_ABSENT, CREATE_TEMPORARY, STEP(CLOSE, 0), STEP(RENAME, 0))},
	{"mkdir -p; rmdir -p", UPDATED_BY_RENAME,
	 STEPS(DIRECTORY(MKDIR, DIRECTORY), DIRECTORY(MKDIR, SUBDIRECTORY),
	       DIRECTORY(RMDIR, SUBDIRECTORY), DIRECTORY(RMDIR, DIRECTORY))},

	{"cat", UPDATED_IN_PLACE, STEPS(STEP(OPEN, O_RDONLY), STEP(READ, 0)), .only_reads = true},
	{"cat", UPDATED_BY_RENAME, STEPS(STEP(OPEN, O_RDONLY), STEP(READ, 0)), .only_reads = true},
	{"flock -s cat", UPDATED_UNDER_FLOCK,
	 STEPS(STEP(OPEN, O_RDONLY), AWAIT(FLOCK, F_RDLCK), STEP(READ, 0), STEP(READ, 0)),
	 .only_reads = true},
	{"flock -n cat", UPDATED_UNDER_FLOCK,
	 STEPS(STEP(OPEN, O_RDONLY), STEP(FLOCK, F_WRLCK), STEP(READ, 0)), .only_reads = true},
	{"query as SQLite does", UPDATED_UNDER_FCNTL,
	 STEPS(STEP(OPEN, O_RDONLY), STEP(SETLK, F_RDLCK), STEP(READ, 0), STEP(READ, 0),
	       STEP(SETLK, F_UNLCK)),
	 .only_reads = true},
};
/* clang-format on */

#define N_KINDS (sizeof(programs) / sizeof(programs[0]))

struct updater_process {
	struct updater *updater;
	const struct update_step *step; /* the next one; NULL: no program runs */
	struct update update;
	bool has_failed;
	bool asks_for_nothing; /* its latest path does not exist, so the kernel never knows that name */
	uint64_t number;       /* makes its own paths unique */
	char path[SYSCALL_BYTES_MAX], temporary[SYSCALL_BYTES_MAX];
};

struct updater {
	struct sim_host *host;
	struct kernel kernel;
	struct copies_machine machine;
	struct mount_view view;
	bool shows_root; /* it mounts the whole tree, and not only UPDATERS_DIR */
	uint64_t pause_us_max;
	struct updater_process processes[N_PROGRAMS];
};

struct sim_updaters {
	struct updater all[N_HOSTS];
	struct updaters_model *model;
	uint64_t files; /* a mask of those that this run uses */
};

/* ---- programs ---- */

static void take_step(struct process *p);
static void start_program(struct process *p);

static const char *name_of(enum updated_file file)
{
	return updated_paths[file] + sizeof(UPDATERS_DIR);
}

static void put_path(const struct updater_process *up, enum step_path which,
                     char path[SYSCALL_BYTES_MAX])
{
	static const char *const endings[] = {[PATH_OF_NOTHING] = ".none",
	                                      [PATH_OF_TEMPORARY] = "",
	                                      [PATH_OF_DIRECTORY] = ".d",
	                                      [PATH_OF_SUBDIRECTORY] = ".d/x"};
	const struct updater *u = up->updater;
	const char *dir = u->shows_root ? UPDATERS_DIR "/" : "";

	if (which == PATH_OF_FILE)
		(void)snprintf(path, SYSCALL_BYTES_MAX, "%s%s", dir, name_of(up->update.file));
	else
		(void)snprintf(path, SYSCALL_BYTES_MAX, "%snew-%d-%d-%llu%s", dir,
		               (int)(u - u->host->sim->updaters->all), (int)(up - u->processes),
		               ull(up->number), endings[which]);
}

static void on_return(struct process *p)
{
	struct updater_process *up = p->ctx;
	struct sim *s = up->updater->host->sim;
	const bool has_waited = s->now_us >= p->called_us + WAITED_US && !p->call.waits;

	s->totals.syscalls++;
	s->totals.waited_calls += has_waited && p->call.result >= 0;
	sim_trace(s, "%s: process %d: system call %d (%s, flags %#x) = %d%s%s",
	          p->kernel->host->name, p->pid, p->call.kind, name_of(up->update.file),
	          (unsigned)p->call.flags, p->call.result, has_waited ? ", after a wait" : "",
	          p->kernel->mount.stale ? ", stale" : "");
	if (p->call.result == -ENOENT && up->asks_for_nothing)
		p->call.result = 0;
	else
		update_end_call(s->updaters->model, &up->update, p);
	up->has_failed |= p->call.result < 0 || p->signal != CALLER_CONTINUES;
	/* A change that has timed out can still take effect, so the next program uses other names. */
	if (p->call.result < 0 && path_call_locks_directory(p))
		up->number = s->now_us;
	kernel_schedule(p, rng_below(&s->rng, sim_chance(s, 300) ? THINK_US_MAX : 300), take_step);
}

static void end_program(struct process *p)
{
	struct updater_process *up = p->ctx;
	struct updater *u = up->updater;
	struct sim *s = u->host->sim;

	if (!up->has_failed)
		load_note_host_success(u->host);
	if (p->signal != CALLER_CONTINUES) {
		process_end(p);
		p = process_fork(&u->kernel, NULL);
		p->ctx = up;
		up->number = s->now_us;
	}
	up->step = NULL;
	kernel_schedule(p, rng_below(&s->rng, s->calm ? BUSY_US_MAX : u->pause_us_max),
	                start_program);
}

static void take_step(struct process *p)
{
	struct updater_process *up = p->ctx;
	struct sim *s = up->updater->host->sim;
	const struct update_step *step = up->step;
	const bool is_over = up->has_failed || step->is_last;

	if (is_over && p->fds[0] == NULL) {
		end_program(p);
		return;
	}
	if (is_over) {
		p->is_exiting = p->signal != CALLER_CONTINUES;
		p->call = (struct syscall){.kind = SYSCALL_CLOSE};
	} else {
		up->asks_for_nothing = step->path == PATH_OF_NOTHING;
		put_path(up, step->path, up->path);
		put_path(up, PATH_OF_TEMPORARY, up->temporary);
		p->call = (struct syscall){
		        step->call,       .flags = step->flags,      .waits = step->waits,
		        .name = up->path, .old_name = up->temporary, .size = SYSCALL_BYTES_MAX};
		up->step++;
	}
	update_begin_call(s->updaters->model, &up->update, p);
	syscall_start(p, on_return);
}

/* Without a lock, two programs of one host would overwrite each other also on a local disk. */
static bool may_run(const struct updater *u, const struct update_program *program)
{
	const enum updated_file file = program->file;
	const bool is_used = (u->host->sim->updaters->files >> file & 1) != 0;

	if (u->kernel.options.ro)
		return program->only_reads && (is_used || file == UPDATED_IN_PLACE);
	if (program->only_reads || !is_used)
		return false;
	for (unsigned i = 0; i < N_PROGRAMS; i++)
		if (u->processes[i].step != NULL && u->processes[i].update.file == file)
			return file == UPDATED_UNDER_FLOCK || file == UPDATED_UNDER_FCNTL;
	return true;
}

static void start_program(struct process *p)
{
	struct updater_process *up = p->ctx;
	struct updater *u = up->updater;
	struct sim *s = u->host->sim;
	const struct update_program *program = &programs[rng_below(&s->rng, N_KINDS)];

	if (s->calm && !load_awaits_host(u->host))
		return;
	if (!may_run(u, program)) {
		kernel_schedule(p, TICK_US / 8, start_program);
		return;
	}
	sim_trace(s, "%s: process %d runs: %s", u->host->name, p->pid, program->name);
	up->step = program->steps;
	up->has_failed = false;
	p->handles_all_signals = program->needs_no_signal;
	up->update = (struct update){&u->kernel, &u->view, .file = program->file};
	update_begin(s->updaters->model, &up->update);
	take_step(p);
}

/* ---- mounts ---- */

static void observe_mount(void *updater)
{
	struct updater *u = updater;

	for (unsigned i = 0; i < N_PROGRAMS; i++)
		u->processes[i].update.was_stale |= u->kernel.mount.stale;
}

static void hand_over(void *updater)
{
	struct updater *u = updater;

	/* Skip most handovers, so that each process of the mount lives long enough to save something. */
	if (sim_chance(u->host->sim, 200))
		kernel_hand_over(&u->kernel);
	host_plan_handover(u->host, hand_over, u);
}

static void start_mount(struct updater *u)
{
	struct sim *s = u->host->sim;
	const struct client_opts opts = {.session_timeout_ms =
	                                         (uint32_t)rng_between(&s->rng, 700, 3000),
	                                 .cache_bytes = rng_permille(&s->rng, 600) ? 1U << 20 : 0,
	                                 .prefetches = s->plan.prefetch != 0};
	struct mount_options options = kernel_draw_options(u->host, TIMEOUT_MS);

	if (u == &s->updaters->all[N_HOSTS - 1])
		options = kernel_draw_read_only(
		        u->host, rng_permille(&s->rng, 750) ? READ_AVAILABLE : READ_LOCAL,
		        UPDATERS_DIR);
	u->shows_root = options.read != READ_AVAILABLE && rng_permille(&s->rng, 300);
	if (!u->shows_root && rng_permille(&s->rng, 500)) /* the mount must then find that inode */
		options.subdir = UPDATERS_DIR;
	if (options.read == READ_AVAILABLE)
		kernel_mount_available(&u->kernel, u->host, &opts, &options, &u->machine.shell);
	else if (u->shows_root || options.subdir != NULL)
		kernel_mount_dir(&u->kernel, u->host, &opts, &options, FS_ROOT_INO, NULL);
	else
		kernel_mount_dir(&u->kernel, u->host, &opts, &options, u->host->load->ino, NULL);
}

static void boot(struct updater *u)
{
	start_mount(u);
	u->view = (struct mount_view){0};
	host_plan_handover(u->host, hand_over, u);
	for (struct updater_process *up = u->processes; up < u->processes + N_PROGRAMS; up++) {
		struct process *p = process_fork(&u->kernel, NULL);

		*up = (struct updater_process){.updater = u, .number = u->host->sim->now_us};
		p->ctx = up;
		kernel_schedule(p, 1000, start_program);
	}
}

static void power_off(struct updater *u)
{
	if (u->host->client == NULL)
		return;
	kernel_halt(&u->kernel);
	copies_machine_crash(&u->machine);
	host_switch_off(u->host);
}

static void cause_fault(struct updater *u)
{
	struct sim *s = u->host->sim;
	const uint64_t kind = rng_below(&s->rng, 10),
	               us = min_u64(rng_below(&s->rng, OUTAGE_US_MAX), s->ends_us - s->now_us);

	if (kind == 0)
		power_off(u);
	if (kind == 0 && rng_permille(&s->rng, 500)) /* otherwise it boots without a majority */
		return;
	if (kind == 1) {
		host_cause_fault(u->host, OUTAGE_US_MAX);
		return;
	}
	sim_trace(s, "%s: is cut off for %llu ms", u->host->name, ull(us / 1000));
	for (unsigned i = 0; i < s->plan.nodes; i++)
		u->host->cut_until_us[TO_NODE][i] = u->host->cut_until_us[TO_HOST][i] =
		        s->now_us + us;
	if (kind == 0)
		return;
	if (kind < 5)
		host_lose_replies(u->host, us);
	while (rng_permille(&s->rng, 400))
		kernel_signal(&u->kernel.processes[rng_below(&s->rng, N_PROGRAMS)],
		              rng_below(&s->rng, us + 1));
}

static bool is_cut_off(const struct updater *u)
{
	return u->host->cut_until_us[TO_NODE][0] > u->host->sim->now_us;
}

static void tend_updaters(void *ctx)
{
	struct sim_load *load = ctx;
	struct sim *s = load->sim;

	if (load->state != LOAD_RUNS)
		return;
	sim_after(s, TICK_US, tend_updaters, load);
	if (s->calm && s->plan.weights[FAULT_QUOTA] != 0)
		propose_at_leaders(
		        s, &(struct fs_op){FS_OP_QUOTA_SET, .quota = {FS_STR(UPDATERS_DIR), 0}});
	if (!updaters_model_create(s->updaters->model))
		return;
	for (struct updater *u = s->updaters->all; u < s->updaters->all + N_HOSTS; u++)
		if (u->host->client == NULL)
			boot(u);
		else if (!is_cut_off(u) && sim_strikes(s, &s->plan.mount_fault))
			cause_fault(u);
}

/* ---- the load ---- */

static void start_updaters(struct sim_load *load)
{
	struct sim *s = load->sim;
	struct sim_updaters *all = s->updaters = mem_zalloc(sizeof(*all));

	all->model = updaters_model_new(s);
	for (unsigned i = 0; i < N_HOSTS; i++) {
		struct updater *u = &all->all[i];

		if (i < N_HOSTS - 1)
			all->files |= 1U << rng_below(&s->rng, UPDATED_FILES);
		u->host = load_add_host(load, "updater", i, 1000);
		u->host->after_event = observe_mount;
		u->host->ctx = u;
		load_await_host(u->host);
		/* Beside a quiet host, locks survive an outage. Its programs often begin during one. */
		u->pause_us_max = i == 1 && rng_permille(&s->rng, 600) ? QUIET_US_MAX : BUSY_US_MAX;
		u->machine.host = u->host;
		copies_machine_start(&u->machine);
	}
	sim_after(s, 1, tend_updaters, load);
}

static void check_updaters(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	if (load_is_new_command(s, cmd, res))
		updaters_model_follow(s->updaters->model, cmd, res);
}

static const char *find_work(const struct sim *s)
{
	for (unsigned i = 0; i < N_HOSTS; i++)
		for (unsigned k = 0; k < N_PROGRAMS; k++)
			if (s->updaters->all[i].processes[k].step != NULL)
				return "a system call has not returned";
	return NULL;
}

static void stop_updaters(struct sim *s)
{
	for (unsigned i = 0; i < N_HOSTS; i++)
		power_off(&s->updaters->all[i]);
}

static void free_updaters(struct sim *s)
{
	for (unsigned i = 0; i < N_HOSTS; i++)
		copies_machine_free(&s->updaters->all[i].machine);
	updaters_model_free(s->updaters->model);
	free(s->updaters);
}

const struct load_kind updaters_load = {
        .setting = PLAN_FIELD(updates),
        .dir = UPDATERS_DIR,
        .needs_inode = true,
        .locked = &updated_paths[UPDATED_UNDER_FLOCK],
        .n_locked = 2,
        .start = start_updaters,
        .check = check_updaters,
        .find_work = find_work,
        .stop = stop_updaters,
        .free = free_updaters,
};
