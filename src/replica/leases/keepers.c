/* Remembers which mounts may hold locks that are not recorded in the log, and reserves these locks for them.
 *
 * Known fault: A lock that was released just before its host died can stay blocked for the session timeout. That
 * applies to a flock(2) lock that no other host has used since. It also applies to the whole file for an exclusive
 * fcntl(2) lock that was held for less than a second, or released within the last 50 ms. If an outage begins then,
 * SQLite on other hosts finds the database locked until the outage ends. Wait, and retry. */
#include "keepers.h"

#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../../store/footprint.h"

/* A mount that may have given locks to its processes without a log entry. The leader knows that the log has all these
 * locks once the mount confirms message number `serial` of its cache lease number `epoch`. */
struct doubt {
	uint64_t session, epoch, serial;
	/* Before this time, another session's request for one of the mount's locks waits for the mount's report. After
	 * it, such a request makes the leader reserve the lock for the mount. */
	uint64_t reserve_at_ms;
	UT_hash_handle hh;
};

struct planned_change {
	struct fs_op op;
	struct planned_change *prev, *next;
};

struct keepers {
	struct core *core;
	struct doubt *doubts;
	bool has_begun;
	/* A lock may still be reserved for a mount that has reported meanwhile, so search for reservations to undo. */
	bool must_search;
	struct planned_change *planned;
	uint64_t progress;
};

struct keepers *keepers_new(struct core *core)
{
	struct keepers *ks = mem_zalloc(sizeof(*ks));

	ks->core = core;
	return ks;
}

void keepers_free(struct keepers *ks)
{
	rfs_check(ks->doubts == NULL && ks->planned == NULL);
	free(ks);
}

/* ---- doubts ---- */

static struct doubt *find_doubt(const struct keepers *ks, uint64_t session)
{
	struct doubt *d;

	HASH_FIND(hh, ks->doubts, &session, sizeof(session), d);
	return d;
}

static void end_doubt(struct keepers *ks, struct doubt *d)
{
	HASH_DEL(ks->doubts, d);
	free(d);
	ks->must_search = true;
	ks->progress++;
}

void keepers_doubt(struct keepers *ks, uint64_t session, uint64_t epoch, uint64_t serial)
{
	struct doubt *d = find_doubt(ks, session);

	if (d == NULL) {
		d = mem_zalloc(sizeof(*d));
		d->session = session;
		/* Wait for half a cache lease before reserving the mount's locks. The lease may have expired only
		 * because the leader itself was paused. The mount then reports soon, and a reservation would make
		 * requests for a free lock fail needlessly. */
		d->reserve_at_ms = core_now_ms(ks->core) + core_opts(ks->core)->lease_ms / 2;
		HASH_ADD(hh, ks->doubts, session, sizeof(d->session), d);
	}
	if (epoch > d->epoch || (epoch == d->epoch && serial > d->serial)) {
		d->epoch = epoch;
		d->serial = serial;
	}
}

/* A mount's report can prove that the log shows all its locks. Before a mount confirms a revocation or reports a new
 * cache lease, it commits a log entry for each affected lock that one of its processes holds.
 *
 * A mount that has lost its link to the leader can claim its locks, and send this report, through a follower. */
void keepers_take_report(struct keepers *ks, const struct wire_lease *report)
{
	struct doubt *d = find_doubt(ks, report->session);

	rfs_check(core_leads(ks->core));
	if (d != NULL &&
	    (report->epoch > d->epoch || (report->epoch == d->epoch && report->seen >= d->serial)))
		end_doubt(ks, d);
}

bool keepers_have_doubts(const struct keepers *ks)
{
	return ks->doubts != NULL;
}

/* ---- reservations ---- */

static void plan_change(struct keepers *ks, const struct fs_op *op)
{
	struct planned_change *c = mem_zalloc(sizeof(*c));

	rfs_check(op->kind == FS_OP_LOCK_RESERVE);
	c->op = *op;
	DL_APPEND(ks->planned, c);
}

static void drop_first_change(struct keepers *ks)
{
	struct planned_change *c = ks->planned;

	DL_DELETE(ks->planned, c);
	free(c);
}

static void plan_end_of_reservations(void *ctx, uint64_t session)
{
	struct keepers *ks = ctx;

	if (find_doubt(ks, session) == NULL)
		plan_change(ks, &(struct fs_op){.kind = FS_OP_LOCK_RESERVE,
		                                .flags = FS_F_LOCK_UNDO,
		                                .session = session});
}

bool keepers_next_change(struct keepers *ks, struct fs_op *op)
{
	if (ks->has_begun && ks->must_search) {
		ks->must_search = false;
		store_each_session_with_reservations(core_store(ks->core), plan_end_of_reservations,
		                                     ks);
	}
	if (ks->planned == NULL)
		return false;
	*op = ks->planned->op;
	drop_first_change(ks);
	return true;
}

bool keepers_have_work(const struct keepers *ks)
{
	return ks->planned != NULL || (ks->has_begun && ks->must_search);
}

/* ---- requests for locks ---- */

/* Whether any session other than `except` may still hold the lock that was unlocked in entry `index`. In a very
 * old log, an UNLOCK does not record which mount keeps the lock. So this checks all sessions that were opened before
 * that entry and may hold unlogged locks. */
static bool doubts_older_session(const struct keepers *ks, raft_index index, uint64_t except)
{
	for (const struct doubt *d = ks->doubts; d != NULL; d = d->hh.next)
		if (d->session < index && d->session != except)
			return true;
	return false;
}

/* A mount that has kept the lock after an UNLOCK may always request that lock. If one of its processes holds the lock,
 * the mount puts that into the log before it sends the request.
 *
 * A LOCK_BREAK from another session waits until the log has reserved the lock for that mount. Otherwise there would be
 * no lock to break.
 *
 * An UNLOCK in a very old log names no keeper, so that lock cannot be reserved. A request for it waits in the leader until
 * the silent mounts have reported or their sessions have ended, even with LOCK_NB. */
bool keepers_allow(struct keepers *ks, uint64_t session, enum fs_op_kind kind, uint64_t ino)
{
	struct store_staying_lock lock;
	const struct doubt *d;

	rfs_check(ks->has_begun);
	if (kind == FS_OP_UNLOCK || !store_get_staying_lock(core_store(ks->core), ino, &lock))
		return true;
	if (lock.keeper == 0)
		return kind == FS_OP_LOCK_BREAK || !doubts_older_session(ks, lock.token, session);
	d = find_doubt(ks, lock.keeper);
	if (d == NULL || lock.keeper == session)
		return true;
	if (core_now_ms(ks->core) >= d->reserve_at_ms)
		plan_change(ks, &(struct fs_op){.kind = FS_OP_LOCK_RESERVE,
		                                .ino = ino,
		                                .lock_token = lock.token});
	return false;
}

uint64_t keepers_progress(const struct keepers *ks)
{
	return ks->progress;
}

void keepers_note_applied(struct keepers *ks, const struct fs_op *op)
{
	bool reserves = op->kind == FS_OP_LOCK_RESERVE && (op->flags & FS_F_LOCK_UNDO) == 0;

	/* This entry has reserved a lock for a silent mount. If the mount has reported to the leader since the entry
	 * was proposed, the reservation must be undone. */
	ks->must_search |= reserves;
	ks->progress += reserves || (ks->doubts != NULL && object_op_is_claim(op));
}

void keepers_check(struct keepers *ks)
{
	struct doubt *d, *next;

	HASH_ITER (hh, ks->doubts, d, next) {
		if (!store_session_caches(core_store(ks->core), d->session))
			end_doubt(ks, d);
	}
	ks->must_search = true;
	ks->progress += ks->doubts != NULL;
}

/* ---- the beginning and the end of a term ---- */

void keepers_begin(struct keepers *ks)
{
	rfs_check(core_leads(ks->core) && !ks->has_begun);
	ks->has_begun = ks->must_search = true;
}

void keepers_clear(struct keepers *ks)
{
	while (ks->doubts != NULL)
		end_doubt(ks, ks->doubts);
	while (ks->planned != NULL)
		drop_first_change(ks);
	ks->has_begun = false;
}
