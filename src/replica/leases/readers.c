/* Keeps an account for each read-only certificate: how often it opens sessions, and how long its mounts have delayed
 * changes. */
#include "readers.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/log.h"
#include "../../base/mem.h"
#include "reader_throttle.h"

/* A read-only certificate may cause one log entry every ENTRY_EVERY_MS on average, and a burst of ENTRY_BURST
 * entries. */
#define ENTRY_EVERY_MS 50u
#define ENTRY_BURST    256u

struct account {
	uint64_t id; /* the id of the certificate */
	char name[WIRE_AUTHOR_BYTES];
	struct lease_delay delay;
	struct reader_throttle throttle;
	/* The rate limiter for this certificate's log entries: the time at which it may again cause ENTRY_BURST entries
	 * at once. */
	uint64_t burst_ms;
	UT_hash_handle hh;
};

struct readers {
	struct core *core;
	struct leases *leases;
	struct account *accounts;
	struct log_limit pause_log, session_log;
};

struct readers *readers_new(struct core *core, struct leases *leases)
{
	struct readers *rs = mem_zalloc(sizeof(*rs));

	rs->core = core;
	rs->leases = leases;
	return rs;
}

void readers_free(struct readers *rs)
{
	rfs_check(rs->accounts == NULL);
	free(rs);
}

void readers_clear(struct readers *rs)
{
	struct account *a = rs->accounts, *next;

	HASH_CLEAR(hh, rs->accounts);
	for (; a != NULL; a = next) {
		rfs_check(a->delay.n_awaited == 0);
		next = a->hh.next;
		free(a);
	}
}

bool is_reader(const struct replica_client *c)
{
	return !client_has_right(c, FS_RIGHT_CHANGE);
}

static struct account *find_or_add_account(struct readers *rs, const struct replica_client *c)
{
	const uint64_t id = client_caller(c).id;
	struct account *a;

	HASH_FIND(hh, rs->accounts, &id, sizeof(id), a);
	if (a != NULL)
		return a;
	a = mem_zalloc(sizeof(*a));
	a->id = id;
	(void)snprintf(a->name, sizeof(a->name), "%s", c->author);
	HASH_ADD(hh, rs->accounts, id, sizeof(a->id), a);
	return a;
}

/* ---- sessions ---- */

struct fs_caller readers_session_owner(const struct replica_client *c)
{
	rfs_check(is_reader(c));
	return (struct fs_caller){~c->id, .is_limited = true};
}

/* A session that an older release has opened has no owner. Other clients may use such a session, but a read-only client
 * may not. */
bool readers_owns_session(const struct readers *rs, const struct replica_client *c,
                          uint64_t session)
{
	const uint64_t owner = outline_session_caller(core_outline(rs->core), session);

	return owner != 0 && owner == readers_session_owner(c).id;
}

bool readers_may_send(const struct fs_op *op)
{
	return op->ino == 0 &&
	       (op->kind == FS_OP_SESSION_OPEN ? op->flags == FS_F_LEASED
	                                       : op->kind == FS_OP_SESSION_CLOSE && op->flags == 0);
}

struct session_count {
	const struct readers *readers;
	const struct replica_client *client;
	unsigned n;
};

static void count_own_session(void *ctx, uint64_t id, uint64_t)
{
	struct session_count *count = ctx;

	count->n += readers_owns_session(count->readers, count->client, id);
}

static bool may_add_entry(struct readers *rs, const struct replica_client *c)
{
	struct account *a = find_or_add_account(rs, c);
	const uint64_t now_ms = core_now_ms(rs->core);

	if (a->burst_ms >= now_ms + (uint64_t)ENTRY_BURST * ENTRY_EVERY_MS)
		return false;
	a->burst_ms = (a->burst_ms > now_ms ? a->burst_ms : now_ms) + ENTRY_EVERY_MS;
	return true;
}

static int refuse_session(struct readers *rs, const struct replica_client *c, const char *why)
{
	if (log_limit_allows(&rs->session_log, "messages about the sessions of readers"))
		log_warn("%s: refused a session, so this read-only mount cannot cache: its "
		         "certificate %s",
		         c->name, why);
	return -EUSERS;
}

int readers_check_change(struct readers *rs, const struct replica_client *c,
                         const struct wire_request *q)
{
	struct session_count count = {rs, c, 0};

	rfs_check(core_leads(rs->core) && is_reader(c));
	rfs_check(readers_may_send(&q->op));
	if (q->op.timeout_ms > READER_SESSION_MS_MAX)
		return -EINVAL;
	if (!may_add_entry(rs, c))
		return refuse_session(rs, c, "opens and closes sessions too often");
	if (q->op.kind == FS_OP_SESSION_OPEN)
		store_each_session(core_store(rs->core), count_own_session, &count);
	return count.n < READER_SESSIONS_MAX ? 0 : refuse_session(rs, c, "has too many sessions");
}

/* ---- cache leases ---- */

/* leases.c measures how long changes wait for this certificate's mounts. Pass these delays to the throttle, which may
 * pause the mounts' caches. */
static void charge_delays(struct readers *rs, struct account *a)
{
	const uint64_t now_ns = core_now_ns(rs->core);
	struct lease_delay *d = &a->delay;

	if (d->n_awaited > 0)
		d->total_ns += now_ns - d->since_ns;
	if (reader_throttle_add(&a->throttle, core_opts(rs->core)->lease_ms, d->total_ns,
	                        d->longest_ms, core_now_ms(rs->core)) &&
	    log_limit_allows(&rs->pause_log, "messages about slow readers"))
		log_warn("the read-only client %s delayed changes, so caching on its mounts is "
		         "paused for %llu s",
		         a->name, ull((a->throttle.pause_until_ms - core_now_ms(rs->core)) / 1000));
	*d = (struct lease_delay){.n_awaited = d->n_awaited, .since_ns = now_ns};
}

struct lease *readers_renew(struct readers *rs, struct replica_client *c,
                            const struct wire_lease *report, struct wire_grant *grant)
{
	struct account *a = find_or_add_account(rs, c);
	const uint64_t now_ms = core_now_ms(rs->core);

	rfs_check(is_reader(c));
	charge_delays(rs, a);
	if (now_ms < a->throttle.pause_until_ms) {
		grant->epoch = report->epoch;
		grant->pause_ms = (uint32_t)(a->throttle.pause_until_ms - now_ms);
		return NULL;
	}
	grant->lease_ms = (uint32_t)reader_lease_ms(core_opts(rs->core)->lease_ms);
	return leases_renew(rs->leases, c, report, grant->lease_ms, &a->delay);
}

void readers_work(struct readers *rs)
{
	for (struct account *a = rs->accounts; a != NULL; a = a->hh.next)
		charge_delays(rs, a);
}
