/* Simulated processes that lock one file. In each round, a process asks for one or more locks, waits a moment, and
 * unlocks everything. */
#include "lockers.h"

#include <errno.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "lock_model.h"
#include "mount_limits.h"

#define N_HOSTS      3u
#define N_PROCESSES  9u
#define TIMEOUT_MS   500u
#define PAUSE_US_MAX 30000u
#define LOCK_PATH    "+lockers/job.lock"

struct locker {
	struct sim_host *host;
	uint64_t ino, owner;
	/* FS_F_LOCK_BYTES if the process uses fcntl(2) locks; 0 if it uses flock(2). */
	uint32_t space;
	bool is_broken; /* an operator has broken locks since the process last asked for one */
};

struct sim_lockers {
	struct sim_host *hosts[N_HOSTS];
	struct locker processes[N_PROCESSES];
	struct lock_model model;
};

static void ask_for_lock(void *locker);
static void unlock_all(void *locker);
static void create_file(void *locker);

static void pause_before(struct locker *l, void (*step)(void *locker))
{
	host_after(l->host, rng_below(&l->host->sim->rng, PAUSE_US_MAX), step, l);
}

static void on_unlocked(void *locker, const struct fs_result *res)
{
	mount_check_result(((struct locker *)locker)->host, res->err, TIMEOUT_MS);
	pause_before(locker, res->err == 0 ? ask_for_lock : unlock_all);
}

static void unlock_all(void *locker)
{
	struct locker *l = locker;
	const struct fs_op op = {FS_OP_UNLOCK, l->space, .ino = l->ino, .lock_owner = l->owner};

	(void)client_submit(l->host->client, &op, TIMEOUT_MS, on_unlocked, l);
}

/* lock_model.c judges the first two errors. ENOLCK means that the lock was granted and broken while the host had no
 * connection. */
static bool is_answer(const struct locker *l, int code)
{
	return code == -EAGAIN || code == -EDEADLK ||
	       (code == -ENOLCK && l->space != 0 && l->is_broken &&
	        EXCUSED(BREAK_MAY_HIT_LOCK_CALL));
}

static void on_locked(void *locker, const struct fs_result *res)
{
	struct locker *l = locker;
	const bool wants_more = res->err == 0 && rng_permille(&l->host->sim->rng, 300);

	if (res->err == 0)
		load_note_host_success(l->host);
	else if (!is_answer(l, res->err))
		mount_check_result(l->host, res->err, TIMEOUT_MS);
	pause_before(l, wants_more ? ask_for_lock : unlock_all);
}

static void ask_for_lock(void *locker)
{
	struct locker *l = locker;
	struct rng *rng = &l->host->sim->rng;
	struct fs_op op = {FS_OP_LOCK, l->space, .ino = l->ino, .lock_owner = l->owner};

	l->is_broken = false;
	if (rng_permille(rng, 500))
		op.flags |= FS_F_LOCK_SHARED;
	if (rng_permille(rng, 850))
		op.flags |= FS_F_LOCK_WAIT;
	if (l->space != 0) {
		op.lock.offset = rng_below(rng, LOCK_MODEL_BYTES);
		op.lock.size = 1 + rng_below(rng, LOCK_MODEL_BYTES - op.lock.offset);
	}
	(void)client_submit(l->host->client, &op, TIMEOUT_MS, on_locked, l);
}

static void on_created(void *locker, const struct fs_result *res)
{
	struct locker *l = locker;

	if (res->err == 0)
		l->ino = l->host->sim->lockers->model.ino = res->attr.ino;
	mount_check_result(l->host, res->err, TIMEOUT_MS);
	pause_before(l, l->ino != 0 ? ask_for_lock : create_file);
}

static void create_file(void *locker)
{
	struct locker *l = locker;
	const struct fs_op op = {FS_OP_PUT, .put.path = FS_STR(LOCK_PATH)};

	(void)client_submit(l->host->client, &op, TIMEOUT_MS, on_created, l);
}

/* A process ends each round with an unlock, so it need not know which locks have survived. */
static void ignore_locks(void *, struct reader)
{
}

static void start_lockers(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->lockers = mem_zalloc(sizeof(*s->lockers));
	for (unsigned i = 0; i < N_HOSTS; i++) {
		struct client_opts opts = {.session_timeout_ms = (uint32_t)s->plan.session_ms,
		                           .on_session_resumed = i > 0 ? ignore_locks : NULL};

		s->lockers->hosts[i] = load_add_host(load, "locker", i, mount_draw_clock_rate(s));
		load_await_host(s->lockers->hosts[i]);
		host_boot(s->lockers->hosts[i], &opts);
	}
	for (unsigned i = 0; i < N_PROCESSES; i++) {
		struct locker *l = &s->lockers->processes[i];

		*l = (struct locker){.host = s->lockers->hosts[i % N_HOSTS],
		                     .owner = i + 1,
		                     .space = i % 2 == 0 ? FS_F_LOCK_BYTES : 0};
		pause_before(l, create_file);
	}
}

static void check_lockers(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	for (unsigned i = 0; i < N_PROCESSES && cmd != NULL; i++)
		s->lockers->processes[i].is_broken |= cmd->op->kind == FS_OP_LOCK_BREAK;
	if (s->lockers->model.ino != 0 && load_is_new_command(s, cmd, res))
		lock_model_follow(s, &s->lockers->model, cmd, res);
}

static void free_lockers(struct sim *s)
{
	lock_model_free(&s->lockers->model);
	free(s->lockers);
}

const struct load_kind lockers_load = {
        .setting = PLAN_FIELD(locks),
        .locked = (const char *const[]){LOCK_PATH},
        .n_locked = 1,
        .start = start_lockers,
        .check = check_lockers,
        .free = free_lockers,
};
