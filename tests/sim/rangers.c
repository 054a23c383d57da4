/* Runs the mounts and the processes of the rangers, and cuts their hosts off. */
#include "rangers.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "copies_machine.h"
#include "mount_limits.h"
#include "rangers_model.h"

#define DIR           "+rangers"
#define N_HOSTS       3u
#define PER_HOST      (RANGERS_MAX / N_HOSTS)
#define TICK_US       40000u
#define TIMEOUT_MS    2000u
#define OUTAGE_US_MAX 3000000u
#define BUSY_US_MAX   10000u
#define QUIET_US_MAX  2500000u
#define STEPS_MAX     8u /* of one round, which ends with the release of all locks */

struct ranger {
	struct ranger_host *host;
	struct ranger_state *state;
	uint64_t pause_us_max; /* between two rounds */
	unsigned steps_left;
	bool writes;  /* in this round */
	bool lingers; /* in this round, it only reads, with long pauses */
	bool has_failed, is_between_rounds;
};

struct ranger_host {
	struct sim_host *host;
	struct kernel kernel;
	struct copies_machine machine;
	uint64_t writes_permille;
	bool had_lease;
	struct ranger rangers[PER_HOST];
};

struct sim_rangers {
	struct ranger_host hosts[N_HOSTS];
	struct rangers_model model;
};

/* ---- processes ---- */

static void take_step(struct process *p);
static void cut_off(struct sim_host *h, uint64_t us);

static bool may_cut_off(const struct sim_host *h)
{
	struct sim *s = h->sim;

	return h->cut_until_us[TO_NODE][0] <= s->now_us && rng_permille(&s->rng, 200) &&
	       sim_strikes(s, &s->plan.mount_fault);
}

/* Cut the host off before its mount can claim the lock that the process has just got. The process keeps reading. */
static void cut_off_holder(struct ranger *r)
{
	struct sim_host *h = r->host->host;
	struct sim *s = h->sim;

	if (!may_cut_off(h))
		return;
	cut_off(h, rng_below(&s->rng, OUTAGE_US_MAX));
	r->lingers = true;
	r->steps_left = STEPS_MAX;
}

static uint64_t draw_pause_us(const struct ranger *r)
{
	struct sim *s = r->host->host->sim;

	if (r->has_failed && r->host->kernel.options.ro) /* its calls can fail at once */
		return rng_below(&s->rng, TICK_US);
	if (r->is_between_rounds)
		return rng_below(&s->rng, s->calm ? TICK_US : r->pause_us_max);
	if (r->lingers)
		return rng_below(&s->rng, r->steps_left > STEPS_MAX - 2 ? 1000 : 600000);
	if (rng_permille(&s->rng, 10))
		return rng_below(&s->rng, 1500000);
	return rng_below(&s->rng, rng_permille(&s->rng, 60) ? 150000 : 1000);
}

static void on_return(struct process *p)
{
	struct ranger *r = p->ctx;
	struct sim *s = r->host->host->sim;
	const struct syscall *call = &p->call;

	sim_trace(s, "%s: ranger %d: system call %d (flags %d, bytes %u+%u) = %d",
	          r->host->host->name, (int)(r->state - s->rangers->model.all), call->kind,
	          call->flags, call->offset, call->size, call->result);
	s->totals.syscalls++;
	if (p->fds[0] != NULL)
		s->rangers->model.ino = p->fds[0]->ino;
	rangers_end_call(&s->rangers->model, r->state, p);
	r->has_failed = call->result < 0 && call->result != -EAGAIN;
	if (call->kind == SYSCALL_READ && call->result >= 0)
		load_note_host_success(r->host->host);
	if (call->kind == SYSCALL_SETLK && call->result == 0 && ranger_holds_any(r->state))
		cut_off_holder(r);
	kernel_schedule(p, draw_pause_us(r), take_step);
}

static struct syscall draw_range(struct sim *s, enum syscall_kind kind, int type)
{
	const uint32_t first = (uint32_t)rng_below(&s->rng, CELLS),
	               n = (uint32_t)rng_between(&s->rng, 1, CELLS - first);

	return (struct syscall){kind, .flags = type, .has_range = true,
	                        .offset = first * CELL_BYTES, .size = n * CELL_BYTES};
}

static uint32_t draw_cell(struct sim *s, const struct ranger *r)
{
	uint32_t cell = (uint32_t)rng_below(&s->rng, CELLS);

	while (r->lingers && r->state->cells[cell].held == CELL_FREE)
		cell = (cell + 1) % CELLS;
	return cell;
}

/* Only a process without locks waits for one, so there is no deadlock. */
static struct syscall draw_call(struct sim *s, const struct ranger *r)
{
	const uint32_t cell = draw_cell(s, r);
	const enum cell_mode held = r->state->cells[cell].held;
	const int type = r->writes && rng_permille(&s->rng, 600) ? F_WRLCK : F_RDLCK;
	struct syscall call = {SYSCALL_READ, .offset = cell * CELL_BYTES, .size = CELL_BYTES};

	if (r->lingers)
		return call;
	if (held != CELL_FREE && rng_permille(&s->rng, 750)) {
		if (held == CELL_EXCLUSIVE && rng_permille(&s->rng, 600))
			call.kind = SYSCALL_WRITE;
		return call;
	}
	if (rng_permille(&s->rng, 20))
		return draw_range(s, SYSCALL_GETLK, type);
	if (ranger_holds_any(r->state) && rng_permille(&s->rng, 200))
		return draw_range(s, SYSCALL_SETLK, F_UNLCK);
	call = draw_range(s, SYSCALL_SETLK, type);
	call.waits = !ranger_holds_any(r->state) && rng_permille(&s->rng, 400);
	return call;
}

static struct syscall end_round(struct sim *s, struct ranger *r)
{
	r->steps_left = (unsigned)rng_between(&s->rng, 2, STEPS_MAX);
	r->lingers = false;
	r->writes = rng_permille(&s->rng, (uint32_t)r->host->writes_permille);
	if (r->has_failed || rng_permille(&s->rng, 100))
		return (struct syscall){.kind = SYSCALL_CLOSE};
	return (struct syscall){SYSCALL_SETLK, .flags = F_UNLCK, .has_range = true,
	                        .size = CELLS * CELL_BYTES};
}

static void take_step(struct process *p)
{
	struct ranger *r = p->ctx;
	struct sim *s = r->host->host->sim;

	r->is_between_rounds = p->fds[0] != NULL && (r->has_failed || r->steps_left-- == 0);
	if (p->fds[0] == NULL)
		p->call = (struct syscall){SYSCALL_OPEN, .name = "cells",
		                           .flags = p->kernel->options.ro ? O_RDONLY
		                                                          : O_RDWR | O_CREAT};
	else if (r->is_between_rounds)
		p->call = end_round(s, r);
	else
		p->call = draw_call(s, r);
	if (p->call.kind == SYSCALL_SETLK && p->call.flags == F_WRLCK && may_cut_off(r->host->host))
		cut_off(r->host->host,
		        rng_below(&s->rng, OUTAGE_US_MAX)); /* so that a cover arrives late */
	rangers_begin_call(&s->rangers->model, r->state, &p->call);
	syscall_start(p, on_return);
}

/* ---- mounts ---- */

static void observe_lease(void *ranger_host)
{
	struct ranger_host *h = ranger_host;
	const bool has_lease = host_now_us(h->host) / 1000 < client_lease_until_ms(h->host->client);

	h->host->sim->rangers->model.was_disturbed |=
	        (h->had_lease && !has_lease) || h->kernel.mount.stale;
	h->had_lease |= has_lease;
}

static void hand_over(void *ranger_host)
{
	struct ranger_host *h = ranger_host;

	if (sim_chance(h->host->sim, 300))
		kernel_hand_over(&h->kernel);
	host_plan_handover(h->host, hand_over, h);
}

static void boot(struct ranger_host *h)
{
	struct sim *s = h->host->sim;
	struct mount_options options;
	const struct client_opts opts = {.session_timeout_ms =
	                                         (uint32_t)rng_between(&s->rng, 700, 3000),
	                                 .cache_bytes = 1U << 20};

	if (h->writes_permille == 0 && rng_permille(&s->rng, 500)) {
		options = kernel_draw_read_only(h->host, READ_AVAILABLE, DIR);
		kernel_mount_available(&h->kernel, h->host, &opts, &options, &h->machine.shell);
	} else {
		options = kernel_draw_options(h->host, TIMEOUT_MS);
		kernel_mount_dir(&h->kernel, h->host, &opts, &options, h->host->load->ino, NULL);
	}
	host_plan_handover(h->host, hand_over, h);
	for (struct ranger *r = h->rangers; r < h->rangers + PER_HOST; r++) {
		struct process *p = process_fork(&h->kernel, NULL);

		r->state->kernel = &h->kernel;
		r->has_failed = r->lingers = false;
		p->ctx = r;
		kernel_schedule(p, 1000, take_step);
	}
}

static void power_off(struct ranger_host *h)
{
	if (h->host->client == NULL)
		return;
	h->host->sim->rangers->model.was_disturbed = true;
	kernel_halt(&h->kernel);
	copies_machine_crash(&h->machine);
	host_switch_off(h->host);
	for (unsigned i = 0; i < PER_HOST; i++)
		*h->rangers[i].state = (struct ranger_state){0};
}

static void cut_off(struct sim_host *h, uint64_t us_max)
{
	struct sim *s = h->sim;
	const uint64_t us = min_u64(us_max, s->ends_us - s->now_us);

	sim_trace(s, "%s: is cut off for %llu ms", h->name, ull(us / 1000));
	for (unsigned i = 0; i < s->plan.nodes; i++)
		h->cut_until_us[TO_NODE][i] = h->cut_until_us[TO_HOST][i] = s->now_us + us;
	if (rng_permille(&s->rng, 300))
		host_lose_replies(h, us);
}

static void cause_fault(struct ranger_host *h)
{
	struct sim *s = h->host->sim;
	const uint64_t kind = rng_below(&s->rng, 10);

	if (kind == 0)
		power_off(h);
	else if (kind < 6)
		host_cause_fault(h->host, OUTAGE_US_MAX);
	else
		cut_off(h->host, rng_below(&s->rng, OUTAGE_US_MAX));
}

static void tend_rangers(void *ctx)
{
	struct sim_load *load = ctx;
	struct sim *s = load->sim;

	if (load->state != LOAD_RUNS)
		return;
	sim_after(s, TICK_US, tend_rangers, load);
	for (struct ranger_host *h = s->rangers->hosts; h < s->rangers->hosts + N_HOSTS; h++) {
		if (h->host->client == NULL)
			boot(h);
		else if (h->host->cut_until_us[TO_NODE][0] <= s->now_us &&
		         sim_strikes(s, &s->plan.mount_fault))
			cause_fault(h);
		else
			observe_lease(h);
	}
}

/* ---- the load ---- */

static void start_rangers(struct sim_load *load)
{
	struct sim *s = load->sim;
	const bool mostly_reads = rng_permille(&s->rng, 400),
	           has_one_writer = rng_permille(&s->rng, 400);

	s->rangers = mem_zalloc(sizeof(*s->rangers));
	s->rangers->model.sim = s;
	for (unsigned i = 0; i < N_HOSTS; i++) {
		struct ranger_host *h = &s->rangers->hosts[i];
		const bool is_busy = mostly_reads ? i < N_HOSTS - 1 : i == 0;
		const bool only_reads = mostly_reads ? is_busy : !is_busy && has_one_writer;

		h->host = load_add_host(load, "ranger", i, mount_draw_clock_rate(s));
		h->host->after_event = observe_lease;
		h->host->ctx = h;
		load_await_host(h->host);
		h->writes_permille = only_reads ? 0 : 600;
		for (unsigned k = 0; k < PER_HOST; k++) {
			h->rangers[k] = (struct ranger){h, &s->rangers->model.all[i * PER_HOST + k],
			                                .pause_us_max = QUIET_US_MAX};
			if (is_busy)
				h->rangers[k].pause_us_max =
				        k == 0 ? BUSY_US_MAX : 20 * BUSY_US_MAX;
		}
		h->machine.host = h->host;
		copies_machine_start(&h->machine);
	}
	sim_after(s, 1, tend_rangers, load);
}

static void check_rangers(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	if (load_is_new_command(s, cmd, res))
		rangers_follow_command(&s->rangers->model, cmd, res);
}

static const char *find_work(const struct sim *s)
{
	for (unsigned i = 0; i < N_HOSTS; i++)
		if (kernel_has_old_call(&s->rangers->hosts[i].kernel))
			return "a system call has not returned";
	return NULL;
}

static void stop_rangers(struct sim *s)
{
	for (unsigned i = 0; i < N_HOSTS; i++)
		power_off(&s->rangers->hosts[i]);
}

static void free_rangers(struct sim *s)
{
	for (unsigned i = 0; i < N_HOSTS; i++)
		copies_machine_free(&s->rangers->hosts[i].machine);
	free(s->rangers);
}

const struct load_kind rangers_load = {
        .setting = PLAN_FIELD(ranges),
        .dir = DIR,
        .needs_inode = true,
        .locked = (const char *const[]){DIR "/cells"},
        .n_locked = 1,
        .start = start_rangers,
        .check = check_rangers,
        .find_work = find_work,
        .stop = stop_rangers,
        .free = free_rangers,
};
