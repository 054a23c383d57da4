/* Simulates the timers, the worker thread and the disk with which a mount keeps its saved copy. See
 * copies_machine.h. */
#include "copies_machine.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"

#define DIR_PATH "saved"
/* Roughly the number of system calls needed to replace the saved copy's file. */
#define JOB_CALLS 8u

struct copies_timer {
	struct sim_host *host;
	available_fn *run;
	void *arg;
	uint64_t due_us; /* when the timer fires; 0: the timer is not running */
	struct copies_timer *next;
};

/* A mount process's handle for the directory of the saved copy. It can have one open file at a time. */
struct copies_dir {
	struct copies_machine *machine;
	const struct file_ops *ops;
	int fd;
	uint64_t offset;
};

/* ---- time ---- */

static uint64_t now_ms(void *machine)
{
	return host_now_us(((struct copies_machine *)machine)->host) / 1000;
}

static time_t date_s(void *machine)
{
	return (time_t)(now_ms(machine) / 1000);
}

static void *new_timer(void *machine, available_fn *run, void *arg)
{
	struct copies_machine *m = machine;
	struct copies_timer *t = mem_alloc(sizeof(*t));

	*t = (struct copies_timer){m->host, run, arg, .next = m->timers};
	m->timers = t;
	return t;
}

static void run_timer(void *timer)
{
	struct copies_timer *t = timer;

	if (t->due_us == 0 || t->due_us > t->host->sim->now_us)
		return;
	t->due_us = 0;
	t->run(t->arg);
}

static void set_timer(void *timer, uint64_t after_ms)
{
	struct copies_timer *t = timer;
	const uint64_t us = after_ms * 1000 + 1;

	t->due_us = t->host->sim->now_us + us;
	host_after(t->host, us, run_timer, t);
}

static void stop_timer(void *timer)
{
	((struct copies_timer *)timer)->due_us = 0;
}

/* ---- the worker thread ---- */

static void finish_job(void *machine)
{
	struct copies_machine *m = machine;
	available_fn *work = m->work, *done = m->done;

	if (work == NULL)
		return;
	m->work = m->done = NULL;
	m->has_failed = m->has_deleted = false;
	work(m->job_arg);
	if (m->after_write != NULL)
		m->after_write(m->host->sim, m->has_failed);
	done(m->job_arg);
}

static void start_job(void *machine, available_fn *work, available_fn *done, void *arg)
{
	struct copies_machine *m = machine;
	struct sim *s = m->host->sim;

	/* First finish a job of the mount's previous process, which holds the lock on the directory until then. */
	finish_job(m);
	m->work = work;
	m->done = done;
	m->job_arg = arg;
	memfs_heal(m->disk);
	if (sim_strikes(s, &s->plan.mount_fault))
		memfs_fail(m->disk, MEMFS_ANY, rng_between(&s->rng, 1, JOB_CALLS), -EIO);
	if (m->before_write != NULL)
		m->before_write(s);
	host_after(m->host, rng_below(&s->rng, s->plan.job_us), finish_job, m);
}

/* ---- the disk ---- */

static const char *path_of(const char *name)
{
	return strcmp(name, COPY_FILE_NAME) == 0 ? DIR_PATH "/" COPY_FILE_NAME
	                                         : DIR_PATH "/" COPY_NEW_NAME;
}

static int note_result(struct copies_dir *d, int rc)
{
	d->machine->has_failed |= rc < 0;
	return rc;
}

static int open_dir(void *machine, const char *, void **dir, struct rfs_err *)
{
	struct copies_machine *m = machine;
	const struct copies_dir d = {m, .ops = memfs_ops(m->disk)};

	if (EXCUSED(COPY_LOADS_FROM_SOUND_DISK))
		memfs_heal(m->disk);
	*dir = mem_dup(&d, sizeof(d));
	return 0;
}

static int lock_dir(void *, bool)
{
	return 0;
}

static int sync_dir(void *dir)
{
	struct copies_dir *d = dir;

	return note_result(d, d->ops->sync_dir(d->ops->ctx, DIR_PATH));
}

/* Advance the file offset by `n`, the result of a read or write. Returns the result in the form that fopencookie(3)
 * expects. */
static ssize_t advance_file(struct copies_dir *d, ssize_t n)
{
	if (n < 0) {
		errno = -note_result(d, (int)n);
		return 0;
	}
	d->offset += (uint64_t)n;
	return n;
}

static ssize_t read_file(void *dir, char *p, size_t n)
{
	struct copies_dir *d = dir;

	return advance_file(d, d->ops->pread(d->ops->ctx, d->fd, p, n, d->offset));
}

static ssize_t write_file(void *dir, const char *p, size_t n)
{
	struct copies_dir *d = dir;

	return advance_file(d, d->ops->pwrite(d->ops->ctx, d->fd, p, n, d->offset));
}

static int close_file(void *dir)
{
	struct copies_dir *d = dir;

	return d->ops->close(d->ops->ctx, d->fd) != 0 ? EOF : 0;
}

static int open_stream(struct copies_dir *d, const char *name, bool creates, FILE **stream)
{
	const cookie_io_functions_t io = {read_file, write_file, NULL, close_file};
	const int rc = d->ops->open(d->ops->ctx, path_of(name), creates, &d->fd);

	d->offset = 0;
	*stream = rc == 0 ? fopencookie(d, creates ? "w" : "r", io) : NULL;
	return rc;
}

static int open_file(void *dir, const char *name, FILE **in, uint64_t *size)
{
	struct copies_dir *d = dir;

	*size = memfs_file_size(d->machine->disk, path_of(name));
	return open_stream(d, name, false, in);
}

static int create_file(void *dir, const char *name, FILE **out)
{
	return note_result(dir, open_stream(dir, name, true, out));
}

static int sync_file(void *dir, FILE *)
{
	struct copies_dir *d = dir;

	return note_result(d, d->ops->fdatasync(d->ops->ctx, d->fd));
}

static bool has_name(void *, FILE *)
{
	return true;
}

static int rename_file(void *dir, const char *from, const char *to)
{
	struct copies_dir *d = dir;

	return note_result(d, d->ops->rename(d->ops->ctx, path_of(from), path_of(to)));
}

static int unlink_file(void *dir, const char *name)
{
	struct copies_dir *d = dir;

	d->machine->has_deleted |= strcmp(name, COPY_FILE_NAME) == 0;
	return d->ops->unlink(d->ops->ctx, path_of(name));
}

/* ---- start and end ---- */

void copies_machine_start(struct copies_machine *m)
{
	m->disk = memfs_new(rng_next(&m->host->sim->rng));
	rfs_check(memfs_ops(m->disk)->mkdir(memfs_ops(m->disk)->ctx, DIR_PATH) == 0);
	memfs_power_on(m->disk, MEMFS_LOSE_NOTHING);
	m->calls = (struct copy_disk){.ctx = m,
	                              .open_dir = open_dir,
	                              .close_dir = free,
	                              .lock_dir = lock_dir,
	                              .sync_dir = sync_dir,
	                              .open = open_file,
	                              .create = create_file,
	                              .sync = sync_file,
	                              .has_name = has_name,
	                              .rename = rename_file,
	                              .unlink = unlink_file};
	m->shell = (struct available_shell){.ctx = m,
	                                    .now_ms = now_ms,
	                                    .date_s = date_s,
	                                    .new_timer = new_timer,
	                                    .set_timer = set_timer,
	                                    .stop_timer = stop_timer,
	                                    .free_timer = stop_timer,
	                                    .start_job = start_job,
	                                    .disk = &m->calls};
}

void copies_machine_crash(struct copies_machine *m)
{
	struct rng *r = &m->host->sim->rng;

	memfs_power_off_at(m->disk, rng_between(r, 1, JOB_CALLS));
	finish_job(m);
	memfs_power_on(m->disk,
	               (enum memfs_loss)rng_between(r, MEMFS_LOSE_NOTHING, MEMFS_LOSE_SOME));
}

void copies_machine_free(struct copies_machine *m)
{
	while (m->timers != NULL) {
		struct copies_timer *t = m->timers;

		m->timers = t->next;
		free(t);
	}
	memfs_free(m->disk);
}
