/* Simulated threads that call stat(2) and change directories through a mount, to test the kernel's cache of names and
 * attributes. */
#include "walkers.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../src/base/mem.h"
#include "kernel.h"
#include "mount_limits.h"

#define THREADS      3u
#define THINK_US_MAX 700u
/* The longest delay between a reply and the moment at which its thread handles it. The mount assumes that this is at
 * most 300 ms. */
#define LATE_US_MAX    290000u
#define FAULT_US_MAX   2500000u
#define FAULT_EVERY_US 100000u

struct thread {
	struct sim_walker *walker;
	struct process *process;
	unsigned name; /* the name that the current system call uses, as an index in dcache_names */
	uint32_t opcode; /* the FUSE opcode of the thread's current request */
	uint64_t ino, asked_version, deadline_ms;
	/* How far the host's clock had jumped (sim_host.jumped_us) when the reply was written. */
	uint64_t jumped_us;
	int err;
	union {
		struct fuse_entry_out entry;
		struct fuse_attr_out attr;
	} reply;
};

struct sim_walker {
	struct sim_host *host;
	/* A dummy host that runs the threads' timers, so that the threads continue while the mount's `host` is
	 * frozen. */
	struct sim_host *threads_host;
	struct kernel kernel;
	struct dcache dcache;
	struct thread threads[THREADS];
};

static void start_call(void *ctx);
static void send_request(struct thread *t, uint32_t opcode, uint64_t ino);

static struct sim *sim_of(const struct thread *t)
{
	return t->walker->host->sim;
}

static void end_call(struct thread *t)
{
	struct rng *rng = &sim_of(t)->rng;

	host_after(t->walker->threads_host,
	           rng_below(rng, rng_permille(rng, 10) ? 50 * THINK_US_MAX : THINK_US_MAX),
	           start_call, t);
}

/* ---- replies ---- */

static bool has_slept_since_reply(const struct thread *t)
{
	return t->jumped_us != t->walker->host->jumped_us && EXCUSED(REPLY_PRECEDES_SUSPEND);
}

static uint64_t choose_late_us_max(void)
{
	return EXCUSED(THREADS_HANDLE_REPLIES_SOON) ? LATE_US_MAX : 10 * LATE_US_MAX;
}

static void move_name(struct dcache *d, const struct thread *t)
{
	struct dentry *from = &d->names[t->name], *to = &d->names[1 - t->name];

	if (from->ino != t->ino)
		return;
	dcache_evict(d, to);
	*to = *from;
	/* The host was suspended since the reply, so the cached name has expired. */
	if (has_slept_since_reply(t))
		to->name_until = 0;
	*from = (struct dentry){0};
}

static void clear_timeouts(struct thread *t)
{
	if (t->opcode == FUSE_LOOKUP)
		t->reply.entry.entry_valid_nsec = t->reply.entry.attr_valid_nsec = 0;
	else
		t->reply.attr.attr_valid_nsec = 0;
}

/* Let a thread handle its reply, and cache the result.
 *
 * The host's clock may have jumped since the reply was written, which simulates a suspend. On Linux, the thread would
 * have handled the reply before the suspend, and the cached result would have expired by now. So set the reply's
 * timeouts to 0 in that case. */
static void handle_reply(void *ctx)
{
	struct thread *t = ctx;
	struct dcache *d = &t->walker->dcache;

	if (has_slept_since_reply(t))
		clear_timeouts(t);
	t->process->has_reply = t->process->is_in_call = false;
	t->process->call.result = t->err;
	if (t->err == 0 && t->opcode == FUSE_LOOKUP)
		dcache_take_entry(d, &d->names[t->name], &t->reply.entry, t->asked_version);
	else if (t->err == 0 && t->opcode == FUSE_GETATTR)
		dcache_take_attr(d, &t->reply.attr, t->asked_version);
	else if (t->err == 0 && t->opcode == FUSE_RENAME)
		move_name(d, t);
	dcache_check(d);
	if (t->err == 0)
		load_note_host_success(t->walker->host);
	else if (!((t->err == -ENOENT || t->err == -EEXIST || t->err == -ESTALE) &&
	           EXCUSED(RANDOM_CHANGES_MAY_FAIL)))
		mount_check_syscall(t->process);
	end_call(t);
}

static void write_reply(void *ctx)
{
	struct thread *t = ctx;
	struct rng *rng = &sim_of(t)->rng;
	const bool is_late = rng_permille(rng, t->opcode == FUSE_RENAME ? 400 : 3);

	if (t->deadline_ms != 0 && host_now_us(t->walker->host) / 1000 >= t->deadline_ms)
		clear_timeouts(t);
	t->jumped_us = t->walker->host->jumped_us;
	host_after(t->walker->threads_host, rng_below(rng, is_late ? choose_late_us_max() : 50),
	           handle_reply, t);
}

/* Receive the mount's reply. Sometimes first freeze the mount, as if its process were stopped just before it writes the
 * reply. */
static void on_reply(struct process *p, int err, const void *body, size_t len)
{
	struct thread *t = p->ctx;
	struct sim_walker *w = t->walker;
	struct sim *s = sim_of(t);
	uint64_t stop_us;

	p->has_reply = true;
	t->err = err;
	if (len > 0)
		memcpy(&t->reply, body, len < sizeof(t->reply) ? len : sizeof(t->reply));
	t->deadline_ms = w->dcache.reply_deadline_ms;
	w->dcache.reply_deadline_ms = 0;
	if (t->deadline_ms == 0 || !sim_strikes(s, &s->plan.mount_fault) || !sim_chance(s, 50)) {
		write_reply(t);
		return;
	}
	stop_us = rng_below(&s->rng, FAULT_US_MAX);
	sim_trace(s, "%s: is stopped before a reply (%llu ms)", w->host->name, ull(stop_us / 1000));
	w->host->frozen_until_us = s->now_us + stop_us + 1;
	host_after(w->threads_host, stop_us, write_reply, t);
}

/* ---- requests ---- */

/* To the mount, open(2) looks like stat(2), and truncate(2) like chmod(2). */
static enum syscall_kind call_of_opcode(uint32_t opcode)
{
	switch (opcode) {
	case FUSE_MKDIR: return SYSCALL_MKDIR;
	case FUSE_RMDIR: return SYSCALL_RMDIR;
	case FUSE_RENAME: return SYSCALL_RENAME;
	case FUSE_SETATTR: return SYSCALL_TRUNCATE;
	default: return SYSCALL_OPEN;
	}
}

static void deliver_request(void *ctx)
{
	struct thread *t = ctx;
	const char *name = dcache_names[t->name];
	const char names[] = {name[0], '\0', dcache_names[1 - t->name][0], '\0'};
	const union {
		struct fuse_getattr_in getattr;
		struct fuse_mkdir_in mkdir;
	} zeros = {0};
	const struct fuse_rename_in rename = {.newdir = FUSE_ROOT_ID};
	const struct fuse_setattr_in chmod = {.valid = FATTR_MODE,
	                                      .mode = (uint32_t)t->asked_version % 0777};
	struct kernel_request r = {t->opcode, FUSE_ROOT_ID, .tail = names, .tail_len = 2};

	if (t->opcode == FUSE_GETATTR)
		r = (struct kernel_request){t->opcode, t->ino, &zeros, .head_len = sizeof(zeros)};
	else if (t->opcode == FUSE_SETATTR)
		r = (struct kernel_request){t->opcode, t->ino, &chmod, .head_len = sizeof(chmod)};
	else if (t->opcode == FUSE_MKDIR)
		r = (struct kernel_request){t->opcode,           r.ino, &zeros, names,
		                            sizeof(zeros.mkdir), 2};
	else if (t->opcode == FUSE_RENAME)
		r = (struct kernel_request){t->opcode, r.ino, &rename, names, sizeof(rename), 4};
	t->process->call = (struct syscall){.kind = call_of_opcode(t->opcode)};
	kernel_enter(t->process);
	kernel_send(t->process, &r, on_reply);
}

static void send_request(struct thread *t, uint32_t opcode, uint64_t ino)
{
	t->opcode = opcode;
	t->ino = ino;
	t->asked_version = t->walker->dcache.attr_version;
	host_after(t->walker->host, 1, deliver_request, t);
}

/* Start a random system call. A real stat(2) can send several FUSE requests, but a simulated one sends only the first.
 * This lets a thread go idle after any kind of reply. */
static void start_call(void *ctx)
{
	static const uint32_t changes[] = {FUSE_MKDIR,  FUSE_RMDIR,  FUSE_RENAME,
	                                   FUSE_RENAME, FUSE_RENAME, FUSE_SETATTR};
	struct thread *t = ctx;
	struct dcache *d = &t->walker->dcache;
	struct sim *s = sim_of(t);
	const struct dentry *e;

	if (rng_permille(&s->rng, 100))
		t->name = 1 - t->name;
	if (rng_permille(&s->rng, 20))
		dcache_evict(d, &d->names[t->name]);
	e = &d->names[t->name];
	if (rng_permille(&s->rng, 3))
		send_request(t, changes[rng_below(&s->rng, 6)], e->ino != 0 ? e->ino : FS_ROOT_INO);
	else if (!dcache_is_valid(d, d->top.attr_until) && rng_permille(&s->rng, 200))
		send_request(t, FUSE_GETATTR, FS_ROOT_INO);
	else if (!dcache_is_valid(d, e->name_until))
		send_request(t, FUSE_LOOKUP, 0);
	else if (e->ino != 0 && !dcache_is_valid(d, e->attr_until))
		send_request(t, FUSE_GETATTR, e->ino);
	else {
		s->totals.kernel_cached++;
		end_call(t);
	}
}

/* ---- start and end ---- */

static void cause_faults(void *ctx)
{
	struct sim_walker *w = ctx;

	if (sim_strikes(w->host->sim, &w->host->sim->plan.mount_fault))
		host_cause_fault(w->host, FAULT_US_MAX);
	host_after(w->host, FAULT_EVERY_US, cause_faults, w);
}

static void hand_over(void *ctx)
{
	struct sim_walker *w = ctx;

	kernel_hand_over(&w->kernel);
	host_plan_handover(w->host, hand_over, w);
}

static void boot(struct sim_load *load, struct sim_walker *w, unsigned number)
{
	static const uint64_t ticks_ms[] = {1, 4, 10};
	struct sim *s = load->sim;
	struct client_opts opts = {.session_timeout_ms = 10000, .cache_bytes = 1u << 20};
	struct mount_options options;

	w->host = load_add_host(load, "walker", number, mount_draw_clock_rate(s));
	load_await_host(w->host);
	w->threads_host = load_add_host(load, "threads", number, 1000);
	dcache_init(&w->dcache, w->host, ticks_ms[rng_below(&s->rng, 3)]);
	options = kernel_draw_options(w->host, 3000);
	kernel_mount_dir(&w->kernel, w->host, &opts, &options, load->ino, &w->dcache);
	host_plan_handover(w->host, hand_over, w);
	host_after(w->host, FAULT_EVERY_US, cause_faults, w);
	for (struct thread *t = w->threads; t < w->threads + THREADS; t++) {
		*t = (struct thread){.walker = w, .process = process_fork(&w->kernel, NULL)};
		t->process->ctx = t;
		end_call(t);
	}
}

static void start_walkers(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->walkers = mem_calloc(SIM_WALKERS_MAX, sizeof(*s->walkers));
	for (unsigned i = 0; i < s->plan.walkers; i++)
		boot(load, &s->walkers[i], i);
}

static void check_walkers(struct sim *s, const struct store_cmd *, const struct fs_result *)
{
	for (unsigned i = 0; i < s->plan.walkers; i++)
		dcache_check(&s->walkers[i].dcache);
}

static const char *find_work(const struct sim *s)
{
	for (unsigned i = 0; i < s->plan.walkers; i++)
		if (kernel_has_old_call(&s->walkers[i].kernel))
			return "a system call has not returned";
	return NULL;
}

static void stop_walkers(struct sim *s)
{
	for (unsigned i = 0; i < s->plan.walkers; i++)
		kernel_halt(&s->walkers[i].kernel);
}

static void free_walkers(struct sim *s)
{
	free(s->walkers);
}

const struct load_kind walkers_load = {
        .setting = PLAN_FIELD(walkers),
        .dir = "+walkers",
        .may_use_root = true,
        .needs_inode = true,
        .start = start_walkers,
        .check = check_walkers,
        .find_work = find_work,
        .stop = stop_walkers,
        .free = free_walkers,
};
