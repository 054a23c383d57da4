/* Simulated hosts that open a database as LMDB does. In each round, a host tries to get an exclusive lock, or else
 * waits for a shared one. It then maps the file, waits a moment, and unlocks. */
#include "mappers.h"

#include <errno.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "tree_copy.h"
#include "mount_limits.h"
#include "watch_sessions.h"

#define N_MAPPERS  3u
#define TIMEOUT_MS 2000u
#define LOCK_PATH  "+mappers/lock.mdb"

struct sim_mapper {
	struct sim_host *host;
	uint64_t ino;
	/* The client session in which the host has mapped the file; 0 while it has not mapped it. */
	uint64_t session;
};

static void begin_round(void *mapper);

static void submit(struct sim_mapper *m, enum fs_op_kind kind, uint32_t flags, client_cb next)
{
	/* The list of locks shows a cover with the owner 0, so a mapper needs another one. */
	const struct fs_op op = {kind, flags, .ino = m->ino, .lock_owner = kind != FS_OP_LOCK_MAP};

	(void)client_submit(m->host->client, &op, TIMEOUT_MS, next, m);
}

static void check_lock_result(const struct sim_mapper *m, int result)
{
	if (!((result == -EAGAIN || result == -ENOLCK) && EXCUSED(CONFLICTS_ARE_NOT_PREDICTED)))
		mount_check_result(m->host, result, TIMEOUT_MS);
}

static void on_unlocked(void *mapper, const struct fs_result *res)
{
	struct sim_mapper *m = mapper;

	mount_check_result(m->host, res->err, TIMEOUT_MS);
	if (res->err != 0)
		submit(m, FS_OP_UNLOCK, FS_F_LOCK_BYTES, on_unlocked);
	else
		host_after(m->host, rng_below(&m->host->sim->rng, 20000), begin_round, m);
}

static void end_round(void *mapper)
{
	struct sim_mapper *m = mapper;

	m->session = 0;
	submit(m, FS_OP_UNLOCK, FS_F_LOCK_BYTES, on_unlocked);
}

static bool holds_lock(struct sim *s, uint64_t session)
{
	const struct fs_result res =
	        tree_read(s, s->newest,
	                  &(struct fs_op){FS_OP_LOCK_LIST, .list.bytes_max = FS_READ_BYTES_MAX});
	struct reader r = reader_of(res.data, res.data_len);
	struct fs_lock l;

	while (fs_lock_next(&r, &l))
		if (l.session == watch_sessions_heir(s, session) && (l.flags & FS_F_LOCK_WAIT) == 0)
			return true;
	return false;
}

static void on_mapped(void *mapper, const struct fs_result *res)
{
	struct sim_mapper *m = mapper;
	struct sim *s = m->host->sim;

	check_lock_result(m, res->err);
	m->session = res->err == 0 ? client_session(m->host->client) : 0;
	if (res->err == 0)
		load_note_host_success(m->host);
	for (const struct sim_mapper *other = s->mappers; other < s->mappers + N_MAPPERS; other++)
		if (other != m && holds_lock(s, other->session) && holds_lock(s, m->session))
			sim_fail(s, "%s and %s have both mapped and locked a file", m->host->name,
			         other->host->name);
	host_after(m->host, rng_below(&s->rng, 20000), end_round, m);
}

static void on_shared(void *mapper, const struct fs_result *res)
{
	check_lock_result(mapper, res->err);
	if (res->err == 0)
		submit(mapper, FS_OP_LOCK_MAP, 0, on_mapped);
	else
		end_round(mapper);
}

/* If the exclusive lock is refused, the host waits for a shared one. It maps the file either before or
 * after that wait. */
static void on_tried(void *mapper, const struct fs_result *res)
{
	struct sim_mapper *m = mapper;
	const uint32_t shared = FS_F_LOCK_BYTES | FS_F_LOCK_SHARED;

	check_lock_result(m, res->err);
	m->host->sim->totals.waits += res->err == -EAGAIN;
	if (res->err == 0)
		submit(m, FS_OP_LOCK, shared | FS_F_MAPPED, on_mapped);
	else if (res->err != -EAGAIN)
		end_round(m);
	else if (rng_permille(&m->host->sim->rng, 500))
		submit(m, FS_OP_LOCK, shared | FS_F_LOCK_WAIT | FS_F_MAPPED, on_mapped);
	else
		submit(m, FS_OP_LOCK, shared | FS_F_LOCK_WAIT, on_shared);
}

static void on_created(void *mapper, const struct fs_result *res)
{
	struct sim_mapper *m = mapper;

	mount_check_result(m->host, res->err, TIMEOUT_MS);
	m->ino = res->err == 0 ? res->attr.ino : 0;
	host_after(m->host, 1000, begin_round, m);
}

static void begin_round(void *mapper)
{
	struct sim_mapper *m = mapper;

	if (m->ino != 0)
		submit(m, FS_OP_LOCK, FS_F_LOCK_BYTES, on_tried);
	else
		(void)client_submit(m->host->client,
		                    &(struct fs_op){FS_OP_PUT, .put.path = FS_STR(LOCK_PATH)},
		                    TIMEOUT_MS, on_created, m);
}

/* The host ends each round with an unlock, so it need not know which locks have survived. */
static void ignore_locks(void *, struct reader)
{
}

static void start_mappers(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->mappers = mem_calloc(N_MAPPERS, sizeof(*s->mappers));
	for (unsigned i = 0; i < N_MAPPERS; i++) {
		struct sim_mapper *m = &s->mappers[i];

		m->host = load_add_host(load, "mapper", i, mount_draw_clock_rate(s));
		load_await_host(m->host);
		host_boot(m->host,
		          &(struct client_opts){.session_timeout_ms = (uint32_t)s->plan.session_ms,
		                                .on_session_resumed = ignore_locks});
		host_after(m->host, 1000, begin_round, m);
	}
}

static void free_mappers(struct sim *s)
{
	free(s->mappers);
}

const struct load_kind mappers_load = {
        .setting = PLAN_FIELD(maps),
        .locked = (const char *const[]){LOCK_PATH},
        .n_locked = 1,
        .start = start_mappers,
        .free = free_mappers,
};
