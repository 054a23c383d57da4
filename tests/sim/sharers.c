/* Tests shared locks with two writers and a reader. The file holds two numbers. In each round, a writer sets first one
 * and then the other to the number of that round. The reader reads the file twice under one lock. */
#include "sharers.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/store/store.h"
#include "kernel.h"
#include "mount_limits.h"
#include "watch_sessions.h"

#define N_SHARERS  3u /* the number of simulated hosts; the first one reads, and the others write */
#define ROUNDS_MAX 65536u
#define FILE_BYTES 16u

enum step { STEP_OPEN, STEP_LOCK, STEP_FIRST, STEP_SECOND, STEP_UNLOCK, STEP_CLOSE };
enum round_fact { ROUND_FINISHED = 1, ROUND_SEEN_HALF = 2 };

struct sharer {
	struct kernel kernel;
	struct sim_host *host;
	enum step step;
	uint64_t round, pause_us_max;
	uint8_t first_read[FILE_BYTES];
	uint64_t ino;
	uint64_t session; /* in which it has got its lock */
	bool is_broken;   /* an operator has broken the locks since it asked for its own */
};

struct sim_sharers {
	struct sharer all[N_SHARERS];
	enum syscall_kind lock_call;
	uint64_t n_rounds;
	uint8_t facts[ROUNDS_MAX]; /* for each round of a writer, a mask of enum round_fact */
};

static void take_step(struct process *p);

static bool only_reads(const struct sharer *x)
{
	return x == x->host->sim->sharers->all;
}

static bool may_be_unfenced(const struct sim *s)
{
	return watch_sessions_had_unfenced_break(s, s->sharers->all[0].ino) &&
	       EXCUSED(OLD_PROTOCOL_FENCES_LATE);
}

/* Record a fact about one round, in which a writer makes two writes under its lock. The facts are "the writer has
 * finished both writes" and "the reader has seen only the first write". Fail the simulation if both are true. The
 * second alone is fine: a writer that fails may leave half of its work, as on a local disk. */
static void add_fact(struct sim *s, uint64_t round, enum round_fact fact)
{
	rfs_check(round < ROUNDS_MAX);
	s->sharers->facts[round] |= (uint8_t)fact;
	if (s->sharers->facts[round] == (ROUND_FINISHED | ROUND_SEEN_HALF) && !may_be_unfenced(s))
		sim_fail(s, "the holder of a shared lock has seen half of round %llu", ull(round));
}

/* With a role that may write, the reader gets a lock from the cluster, and so can lose it. */
static bool has_lost_real_lock(const struct sharer *x)
{
	struct sim *s = x->host->sim;
	struct fs_lock l = {x->ino, .session = x->session};

	l.flags = s->sharers->lock_call == SYSCALL_SETLK ? FS_F_LOCK_BYTES : 0;
	if (only_reads(x))
		l.flags |= FS_F_LOCK_SHARED;
	return x->host->right != FS_RIGHT_READ &&
	       (x->is_broken || watch_sessions_fate(s, &l) == LOCK_IS_LOST);
}

static void note_break(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	for (unsigned i = 0; i < N_SHARERS; i++)
		s->sharers->all[i].is_broken |=
		        cmd != NULL && cmd->op->kind == FS_OP_LOCK_BREAK && res->err == 0 &&
		        fs_str_cmp(cmd->op->path, FS_STR("+sharers/shared")) == 0;
}

static void check_read(struct sharer *x, const struct syscall *call)
{
	struct sim *s = x->host->sim;

	if (call->result == -ESTALE && s->sharers->lock_call == SYSCALL_FLOCK &&
	    !has_lost_real_lock(x))
		sim_fail(s, "a shared flock(2) lock has not kept its version of a small file");
	if (call->result < 0)
		return;
	load_note_success(x->host->load);
	if (x->step == STEP_FIRST)
		memcpy(x->first_read, call->bytes, FILE_BYTES);
	else if (memcmp(x->first_read, call->bytes, FILE_BYTES) != 0 && !may_be_unfenced(s))
		sim_fail(s, "the holder of a shared lock has seen the file change");
	if (get_le64(call->bytes) != get_le64(call->bytes + 8))
		add_fact(s, get_le64(call->bytes), ROUND_SEEN_HALF);
}

static enum step choose_next_step(struct sharer *x, bool has_failed)
{
	if (x->step == STEP_CLOSE || (x->step == STEP_OPEN && has_failed))
		return STEP_OPEN;
	if (has_failed)
		return STEP_CLOSE;
	if (x->step == STEP_UNLOCK && rng_permille(&x->host->sim->rng, 800))
		return STEP_LOCK;
	return (enum step)(x->step + 1);
}

/* Whether another host or the operator can have caused the error: the file does not exist yet, or its lock is taken or
 * lost. */
static bool is_conflict(const struct sharer *x, int result)
{
	if (x->step == STEP_OPEN)
		return result == -ENOENT || result == -ESTALE;
	return (result == -ESTALE &&
	        (x->step == STEP_LOCK || only_reads(x) || has_lost_real_lock(x))) ||
	       (x->step == STEP_LOCK && (result == -EAGAIN || (result == -ENOLCK && x->is_broken)));
}

static void on_return(struct process *p)
{
	struct sharer *x = p->ctx;
	struct sim *s = x->host->sim;
	const int result = p->call.result;

	sim_trace(s, "%s: step %d of round %llu: %d", x->host->name, x->step, ull(x->round),
	          result);
	if (!(is_conflict(x, result) && EXCUSED(CONFLICTS_ARE_NOT_PREDICTED)))
		mount_check_syscall(p);
	if (p->fds[0] != NULL)
		x->ino = p->fds[0]->ino;
	if (x->step == STEP_LOCK)
		x->session = client_session(x->host->client);
	if (p->call.kind == SYSCALL_READ)
		check_read(x, &p->call);
	else if (x->step == STEP_SECOND && result > 0)
		add_fact(s, x->round, ROUND_FINISHED);
	x->step = choose_next_step(x, result < 0);
	if (s->calm && !only_reads(x) && s->sharers->all[0].host->right == FS_RIGHT_READ &&
	    EXCUSED(WRITERS_STARVE_OPTIMISTIC_LOCK))
		x->pause_us_max = 2000000;
	kernel_schedule(
	        p,
	        rng_below(&s->rng, x->step <= STEP_LOCK || only_reads(x) ? x->pause_us_max : 3000),
	        take_step);
}

static struct syscall make_access(struct sharer *x)
{
	struct syscall call = {SYSCALL_WRITE, .offset = x->step == STEP_FIRST ? 0 : 8, .size = 8};

	if (only_reads(x))
		return (struct syscall){SYSCALL_READ, .size = FILE_BYTES};
	if (x->step == STEP_FIRST)
		x->round = ++x->host->sim->sharers->n_rounds;
	put_le64(call.bytes, x->round);
	return call;
}

static void take_step(struct process *p)
{
	struct sharer *x = p->ctx;
	struct sim *s = x->host->sim;

	switch (x->step) {
	case STEP_OPEN:
		p->call = (struct syscall){SYSCALL_OPEN, .name = "shared",
		                           .flags = only_reads(x) ? O_RDONLY : O_RDWR | O_CREAT};
		break;
	case STEP_LOCK:
		x->is_broken = false;
		p->call = (struct syscall){s->sharers->lock_call,
		                           .flags = only_reads(x) ? F_RDLCK : F_WRLCK,
		                           .waits = rng_permille(&s->rng, 700)};
		break;
	case STEP_FIRST:
	case STEP_SECOND: p->call = make_access(x); break;
	case STEP_UNLOCK:
		p->call = (struct syscall){s->sharers->lock_call, .flags = F_UNLCK};
		break;
	case STEP_CLOSE: p->call = (struct syscall){.kind = SYSCALL_CLOSE}; break;
	}
	syscall_start(p, on_return);
	if (sim_chance(s, s->plan.host_fault / 8))
		host_cause_fault(x->host, 1000000);
}

static void hand_over(void *sharer)
{
	struct sharer *x = sharer;

	kernel_hand_over(&x->kernel);
	host_plan_handover(x->host, hand_over, x);
}

static void boot(struct sim *s, struct sharer *x)
{
	struct client_opts opts = {.session_timeout_ms = (uint32_t)s->plan.session_ms,
	                           .cache_bytes = rng_permille(&s->rng, 800) ? 1u << 20 : 0,
	                           .is_reader = x->host->right == FS_RIGHT_READ};
	const struct mount_options options = kernel_draw_options(x->host, 2000);
	struct process *p;

	kernel_mount_dir(&x->kernel, x->host, &opts, &options, x->host->load->ino, NULL);
	host_plan_handover(x->host, hand_over, x);
	p = process_fork(&x->kernel, NULL);
	p->ctx = x;
	kernel_schedule(p, 1000, take_step);
}

/* In half of the simulations, the second writer makes long pauses. The first writer's mount then keeps the lock cached
 * between its rounds. */
static void start_sharers(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->sharers = mem_zalloc(sizeof(*s->sharers));
	s->sharers->lock_call = rng_permille(&s->rng, 600) ? SYSCALL_FLOCK : SYSCALL_SETLK;
	for (unsigned i = 0; i < N_SHARERS; i++) {
		struct sharer *x = &s->sharers->all[i];

		x->host = load_add_host(load, "sharer", i, mount_draw_clock_rate(s));
		if (i == 0 && x->host->right == FS_RIGHT_CHANGE)
			x->host->right = FS_RIGHT_READ;
		x->pause_us_max = i == 2 && rng_permille(&s->rng, 500) ? 2000000 : 20000;
		boot(s, x);
	}
}

static const char *find_work(const struct sim *s)
{
	for (unsigned i = 0; i < N_SHARERS; i++)
		if (kernel_has_old_call(&s->sharers->all[i].kernel))
			return "a system call has not returned";
	return s->loads[LOAD_SHARERS].has_recovered ? NULL : "it has had no success";
}

static void stop_sharers(struct sim *s)
{
	for (unsigned i = 0; i < N_SHARERS; i++)
		kernel_halt(&s->sharers->all[i].kernel);
}

static void free_sharers(struct sim *s)
{
	free(s->sharers);
}

const struct load_kind sharers_load = {
        .setting = PLAN_FIELD(shares),
        .dir = "+sharers",
        .needs_inode = true,
        .locked = (const char *const[]){"+sharers/shared"},
        .n_locked = 1,
        .start = start_sharers,
        .check = note_break,
        .find_work = find_work,
        .stop = stop_sharers,
        .free = free_sharers,
};
