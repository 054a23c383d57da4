/* See batch_run.h. */
#include "batch_run.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

enum { LOCK_FD, DATA_FD };

constexpr unsigned TASKS_MAX = 6;

/* What a batch does with its other files. Each task closes its files. */
static const enum batch_step tasks[][5] = {
        {BATCH_CREATE, BATCH_WRITE, BATCH_CLOSE},
        {BATCH_CREATE, BATCH_CLOSE, BATCH_RENAME},
        {BATCH_OPEN, BATCH_WRITE, BATCH_WRITE, BATCH_CLOSE},
        {BATCH_OPEN_TRUNCATED, BATCH_WRITE, BATCH_CLOSE},
        {BATCH_OPEN_TRUNCATED, BATCH_CLOSE},
        {BATCH_TRUNCATE},
        {BATCH_RENAME},
        {BATCH_UNLINK, BATCH_CREATE, BATCH_CLOSE},
        {BATCH_MKDIR, BATCH_RMDIR},
};

static void take_step(struct process *p);

static struct sim *sim_of(const struct batch *b)
{
	return b->kernel->host->sim;
}

struct process *batch_find_actor(const struct batch *b)
{
	return b->child != nullptr ? b->child : b->parent;
}

/* ---- choosing the steps ---- */

static void add_step(struct batch *b, enum batch_step step)
{
	rfs_check(b->n_steps < BATCH_STEPS_MAX);
	b->steps[b->n_steps++] = step;
}

static void add_task(struct batch *b)
{
	const size_t n_tasks = sizeof(tasks) / sizeof(tasks[0]);

	for (const enum batch_step *step = tasks[rng_below(&sim_of(b)->rng, n_tasks)];
	     *step != BATCH_END; step++)
		add_step(b, *step);
}

/* A child cannot convert the fcntl(2) lock of its parent. */
static void add_work(struct batch *b, bool is_in_child)
{
	const bool may_convert = b->lock == BATCH_FLOCK || (b->lock == BATCH_FCNTL && !is_in_child);
	struct rng *r = &sim_of(b)->rng;

	for (uint64_t n = rng_between(r, 1, TASKS_MAX); n > 0; n--) {
		add_task(b);
		if (may_convert && rng_permille(r, 200))
			add_step(b, BATCH_CONVERT);
		else if (b->lock != BATCH_DIRECTORY && rng_permille(r, 300))
			add_step(b, rng_permille(r, 400) ? BATCH_READ_LOCK : BATCH_WRITE_LOCK);
	}
}

static void add_locking(struct batch *b)
{
	/* As in `exec 9< file; flock 9`, where the process that has called flock(2) exits at once. */
	const bool has_helper = b->lock == BATCH_FLOCK && rng_permille(&sim_of(b)->rng, 250);

	if (has_helper)
		add_step(b, BATCH_FORK);
	add_step(b, BATCH_LOCK);
	if (has_helper) {
		add_step(b, BATCH_CLOSE_LOCK);
		add_step(b, BATCH_EXIT);
	}
}

static void choose_steps(struct batch *b)
{
	struct rng *r = &sim_of(b)->rng;
	const bool has_child = rng_permille(r, 500), truncates_late = rng_permille(r, 200);

	add_step(b, BATCH_OPEN_LOCK);
	if (b->lock != BATCH_UNLOCKED)
		add_locking(b);
	if (has_child)
		add_step(b, BATCH_FORK);
	if (has_child && rng_permille(r, 400)) /* as with `flock --close` */
		add_step(b, BATCH_CLOSE_LOCK);
	add_work(b, has_child);
	if (has_child) {
		add_step(b, BATCH_CLOSE_LOCK);
		add_step(b, BATCH_EXIT);
	}
	if (truncates_late)
		add_step(b, BATCH_OPEN_TRUNCATED);
	if (truncates_late && b->lock != BATCH_DIRECTORY && rng_permille(r, 600))
		add_step(b, BATCH_WRITE_LOCK);
	if (b->lock != BATCH_UNLOCKED && b->lock != BATCH_DIRECTORY && rng_permille(r, 600))
		add_step(b, BATCH_UNLOCK);
	else
		add_step(b, BATCH_CLOSE_LOCK);
	add_step(b, BATCH_CLOSE);
	if (rng_permille(r, 400))
		add_task(b);
	add_step(b, BATCH_CLOSE_LOCK);
	add_step(b, BATCH_END);
}

static int choose_lock_flags(const struct batch *b)
{
	if (b->lock == BATCH_DIRECTORY)
		return O_RDONLY | O_DIRECTORY;
	if (b->lock == BATCH_UNLOCKED)
		return O_WRONLY;
	return b->lock_file == 0 ? O_RDWR | O_APPEND : O_RDWR;
}

/* ---- executing them ---- */

/* All hosts append to the first lock file, under an exclusive lock. Anybody may write to the others. */
static bool may_write_lock_file(const struct batch *b)
{
	return b->lock_file != 0 || (b->is_exclusive && batch_has_lock(b->model, &b->watch));
}

static bool can_take_step(const struct batch *b, enum batch_step step)
{
	const struct process *p = batch_find_actor(b);
	const bool has_lock_fd = p->fds[LOCK_FD] != nullptr;

	switch (step) {
	case BATCH_END:
	case BATCH_FORK:
	case BATCH_EXIT: return true;
	case BATCH_CLOSE_LOCK: return has_lock_fd;
	case BATCH_CLOSE: return p->fds[DATA_FD] != nullptr;
	case BATCH_UNLOCK: return has_lock_fd && !b->is_over;
	case BATCH_OPEN_LOCK: return true;
	case BATCH_LOCK:
	case BATCH_CONVERT: return has_lock_fd && !b->is_over;
	case BATCH_READ_LOCK: return has_lock_fd && !b->is_over && b->lock != BATCH_UNLOCKED;
	case BATCH_WRITE_LOCK: return has_lock_fd && !b->is_over && may_write_lock_file(b);
	case BATCH_WRITE: return p->fds[DATA_FD] != nullptr && !b->is_over;
	case BATCH_CREATE: return b->file == 0 && !b->is_over;
	case BATCH_OPEN:
	case BATCH_OPEN_TRUNCATED:
	case BATCH_TRUNCATE:
	case BATCH_RENAME:
	case BATCH_UNLINK: return b->file != 0 && !b->is_over;
	case BATCH_MKDIR: return b->directory == 0 && !b->is_over;
	case BATCH_RMDIR: return b->directory != 0 && !b->is_over;
	}
	return false;
}

static const char *put_path(char path[PATH_NAME_BYTES], uint64_t name)
{
	(void)snprintf(path, PATH_NAME_BYTES, BATCH_DATA_DIR "/%llu", ull(name));
	return path;
}

static struct syscall call_on_path(struct batch *b, enum syscall_kind kind, int flags,
                                   uint64_t name)
{
	return (struct syscall){kind, DATA_FD, flags, .name = put_path(b->path, name)};
}

static struct syscall call_on_new_name(struct batch *b, enum syscall_kind kind, int flags)
{
	b->new_name = batch_begin_naming(b->model, &b->watch);
	return call_on_path(b, kind, flags, b->new_name);
}

static enum syscall_kind lock_call_of(const struct batch *b)
{
	return b->lock == BATCH_FCNTL ? SYSCALL_SETLK : SYSCALL_FLOCK;
}

/* Two batches that both wait to convert an fcntl(2) lock would deadlock. */
static void prepare_lock(struct batch *b, struct process *p, bool is_conversion)
{
	struct rng *r = &sim_of(b)->rng;
	const bool is_shared = b->lock != BATCH_DIRECTORY &&
	                       rng_permille(r, is_conversion ? 400 : b->shared_permille);
	const bool may_wait = !is_conversion || b->lock == BATCH_FLOCK;

	p->call = (struct syscall){lock_call_of(b), LOCK_FD, is_shared ? F_RDLCK : F_WRLCK,
	                           .waits = may_wait && rng_permille(r, 700)};
	b->is_exclusive &= !is_shared;
	batch_begin_lock(b->model, &b->watch, p, b->lock, b->lock_file);
}

static void prepare_call(struct batch *b, struct process *p, enum batch_step step)
{
	struct batches_model *m = b->model;

	switch (step) {
	case BATCH_END:
	case BATCH_FORK:
	case BATCH_EXIT: rfs_check(false); break;
	case BATCH_OPEN_LOCK:
		p->call = (struct syscall){SYSCALL_OPEN, LOCK_FD, b->lock_flags,
		                           .name = batch_lock_paths[b->lock_file] +
		                                   sizeof(BATCHES_DIR)};
		if (b->lock == BATCH_DIRECTORY)
			p->call.name = BATCH_DATA_DIR;
		break;
	case BATCH_LOCK:
	case BATCH_CONVERT: prepare_lock(b, p, step == BATCH_CONVERT); break;
	case BATCH_READ_LOCK:
		p->call = (struct syscall){SYSCALL_READ, LOCK_FD, .size = SYSCALL_BYTES_MAX};
		break;
	case BATCH_WRITE_LOCK:
	case BATCH_WRITE:
		p->call = (struct syscall){SYSCALL_WRITE,
		                           .fd = step == BATCH_WRITE ? DATA_FD : LOCK_FD};
		batch_begin_write(m, &b->watch, p);
		break;
	case BATCH_UNLOCK:
		p->call = (struct syscall){lock_call_of(b), LOCK_FD, .flags = F_UNLCK};
		batch_begin_release(m, &b->watch);
		break;
	case BATCH_CLOSE_LOCK:
		p->call = (struct syscall){SYSCALL_CLOSE, .fd = LOCK_FD};
		if (p == b->parent)
			batch_begin_release(m, &b->watch);
		break;
	case BATCH_CREATE: p->call = call_on_new_name(b, SYSCALL_OPEN, O_WRONLY | O_CREAT); break;
	case BATCH_OPEN: p->call = call_on_path(b, SYSCALL_OPEN, O_WRONLY, b->file); break;
	case BATCH_OPEN_TRUNCATED:
		p->call = call_on_path(b, SYSCALL_OPEN, O_WRONLY | O_TRUNC, b->file);
		batch_begin_truncation(m, &b->watch, b->file_ino);
		break;
	case BATCH_CLOSE: p->call = (struct syscall){SYSCALL_CLOSE, .fd = DATA_FD}; break;
	case BATCH_TRUNCATE:
		p->call = call_on_path(b, SYSCALL_TRUNCATE, 0, b->file);
		batch_begin_truncation(m, &b->watch, b->file_ino);
		break;
	case BATCH_RENAME:
		p->call = call_on_new_name(b, SYSCALL_RENAME, 0);
		p->call.old_name = put_path(b->old_path, b->file);
		break;
	case BATCH_UNLINK:
		p->call = call_on_path(b, SYSCALL_UNLINK, 0, b->file);
		batch_begin_removal(m, &b->watch, b->file);
		break;
	case BATCH_MKDIR: p->call = call_on_new_name(b, SYSCALL_MKDIR, 0); break;
	case BATCH_RMDIR:
		p->call = call_on_path(b, SYSCALL_RMDIR, 0, b->directory);
		batch_begin_removal(m, &b->watch, b->directory);
		break;
	}
}

static void note_success(struct batch *b, const struct process *p, enum batch_step step)
{
	if (step == BATCH_LOCK || step == BATCH_CONVERT)
		b->is_exclusive = p->call.flags == F_WRLCK;
	if (step == BATCH_CREATE)
		b->file_ino = p->fds[DATA_FD]->ino;
	if (step == BATCH_CREATE || step == BATCH_RENAME)
		b->file = b->new_name;
	else if (step == BATCH_UNLINK)
		b->file = 0;
	else if (step == BATCH_MKDIR)
		b->directory = b->new_name;
	else if (step == BATCH_RMDIR)
		b->directory = 0;
}

/* A change that has failed may still take effect, so the batch uses other names from now on. But after ESTALE it keeps
 * them, so that it can try each kind of change. */
static void note_failure(struct batch *b, const struct process *p, enum batch_step step)
{
	const bool needs_lock =
	        step == BATCH_OPEN_LOCK || step == BATCH_LOCK || step == BATCH_CONVERT;

	b->has_failed = true;
	if (needs_lock)
		b->is_over |= !batch_has_lock(b->model, &b->watch);
	else if (p->call.result != -ESTALE || step == BATCH_CLOSE)
		b->file = b->directory = 0;
}

static void on_return(struct process *p)
{
	struct batch *b = p->ctx;
	const enum batch_step step = b->steps[b->at++];
	struct sim *s = sim_of(b);

	s->totals.syscalls++;
	sim_trace(s, "%s: process %d: batch step %d (lock %zu, change %zu, flags %#x) = %d",
	          p->kernel->host->name, p->pid, step, b->watch.hold, b->watch.change,
	          (unsigned)p->call.flags, p->call.result);
	batch_end_call(b->model, &b->watch, p);
	if (p->call.result >= 0)
		note_success(b, p, step);
	else
		note_failure(b, p, step);
	b->is_over |= p->signal != CALLER_CONTINUES;
	kernel_schedule(p, b->on_pause(b), take_step);
}

static struct process *fork_process(struct batch *b, const struct process *parent)
{
	struct process *p = process_fork(b->kernel, parent);

	p->ctx = b;
	return p;
}

static void take_step(struct process *p)
{
	struct batch *b = p->ctx;

	for (;; b->at++) {
		const enum batch_step step = b->steps[b->at];

		if (step == BATCH_END) {
			process_end(b->parent);
			b->parent = nullptr;
			b->on_end(b);
			return;
		}
		if (step == BATCH_FORK) {
			b->child = fork_process(b, b->parent);
		} else if (step == BATCH_EXIT) {
			process_end(b->child);
			b->child = nullptr;
		} else if (can_take_step(b, step)) {
			break;
		}
	}
	p = batch_find_actor(b);
	p->is_exiting = p->signal != CALLER_CONTINUES;
	prepare_call(b, p, b->steps[b->at]);
	syscall_start(p, on_return);
}

void batch_start(struct batch *b)
{
	b->n_steps = b->at = 0;
	b->is_exclusive = b->has_failed = b->is_over = false;
	b->watch = (struct batch_watch){};
	b->lock_flags = choose_lock_flags(b);
	choose_steps(b);
	b->parent = fork_process(b, nullptr);
	sim_trace(sim_of(b), "%s: process %d runs a batch with lock kind %d of file %u",
	          b->kernel->host->name, b->parent->pid, b->lock, b->lock_file);
	take_step(b->parent);
}
