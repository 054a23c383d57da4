/* The steps by which one node erases destroyed values from its log and its database.
 *
 * Known fault: During `raftctl destroy`, a change through etcd's API that returns values can fail with an error saying
 * that it was executed, even if it concerns another key. The change was made once: read the keys, and do not retry
 * it. */
#include "scrubbing.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../raft/conf.h"
#include "../../store/scrub.h"

#define POLL_MS 20u
/* Before the leader deletes its log, it waits up to this long for connected followers to catch up, so that they need no
 * Raft snapshot. */
#define FOLLOWERS_MS 2000u
#define DELETION_MS  100u  /* retry after this time if old database files are in use */
#define RETRY_MS     5000u /* shortest pause after a failure */
#define RETRY_PAUSES 10u   /* after a failed rewrite, also pause for 10 times its duration */

enum scrub_step {
	SCRUB_IDLE,
	SCRUB_CUTTING,   /* flushing the state machine, and deleting the old log */
	SCRUB_WAITING,   /* waiting until older readers of the database finish, or to retry */
	SCRUB_REWRITING, /* a background job rewrites the database */
};

struct scrubbing {
	struct replica_job job;
	struct store *job_store; /* used only by the thread of the background job */
	struct core *core;
	struct compaction *compaction;
	struct snapshots *snapshots;
	const struct receiver *receiver;

	enum scrub_step step;
	raft_index index; /* log index of the FS_OP_SCRUB in progress */
	uint64_t began_ms, job_began_ms, not_before_ms;
	int rc; /* the result of rewriting the database */
	struct rfs_err err;
};

struct scrubbing *scrubbing_new(struct core *core, struct compaction *compaction,
                                struct snapshots *snapshots, const struct receiver *receiver)
{
	struct scrubbing *sc = mem_zalloc(sizeof(*sc));

	sc->core = core;
	sc->compaction = compaction;
	sc->snapshots = snapshots;
	sc->receiver = receiver;
	return sc;
}

void scrubbing_free(struct scrubbing *sc)
{
	rfs_check(sc->step != SCRUB_REWRITING);
	free(sc);
}

void scrubbing_reset(struct scrubbing *sc)
{
	rfs_check(sc->step != SCRUB_REWRITING);
	sc->step = SCRUB_IDLE;
}

/* ---- the log ---- */

static bool waits_for_followers(const struct scrubbing *sc, raft_index upto)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	const size_t n = raft_conf_members(core_conf(sc->core), ids);
	struct raft_peer_status peer;

	if (!core_leads(sc->core) || core_now_ms(sc->core) - sc->began_ms >= FOLLOWERS_MS)
		return false;
	for (size_t i = 0; i < n; i++)
		if (ids[i] != core_id(sc->core) && core_version_of(sc->core, ids[i]) != 0 &&
		    raft_get_peer(core_raft(sc->core), ids[i], &peer) && peer.match < upto)
			return true;
	return false;
}

/* Flush the state machine and delete the log, up to the FS_OP_SCRUB entry. Returns true once no file of the log has
 * that entry or an earlier one. */
static bool cut_log_after_scrub(struct scrubbing *sc)
{
	struct wal *wal = core_wal(sc->core);
	const bool is_in_log = wal_base(wal).index < sc->index;
	const raft_index upto = is_in_log ? wal_split_after(wal, sc->index) : sc->index;

	rfs_check(sc->step == SCRUB_CUTTING);
	if (!compaction_flush_upto(sc->compaction, upto))
		return false;
	if (is_in_log && !waits_for_followers(sc, upto))
		compaction_cut_log(sc->compaction, upto);
	return wal_base(wal).index >= sc->index && wal_sync_removals(wal);
}

/* ---- the database ---- */

static void rewrite_store(struct replica_job *job)
{
	struct scrubbing *sc = (struct scrubbing *)job;

	sc->rc = store_scrub_work(sc->job_store, sc->index, &sc->err);
}

static void on_store_rewritten(struct replica_job *job)
{
	struct scrubbing *sc = (struct scrubbing *)job;
	const uint64_t now = core_now_ms(sc->core);

	rfs_check(sc->step == SCRUB_REWRITING);
	core_release_store(sc->core);
	sc->step = sc->rc == 0 ? SCRUB_IDLE : SCRUB_WAITING;
	if (sc->rc == 0) {
		store_scrub_end(core_store(sc->core), sc->index);
		log_info("scrub of entry %llu: finished in %llu ms", ull(sc->index),
		         ull(now - sc->began_ms));
	} else if (sc->rc == -EAGAIN || core_is_inactive(sc->core)) {
		sc->not_before_ms = now + DELETION_MS;
	} else {
		log_error("scrub of entry %llu: %s; trying again later", ull(sc->index),
		          sc->err.msg);
		sc->not_before_ms = now + RETRY_MS + RETRY_PAUSES * (now - sc->job_began_ms);
	}
}

/* Start the background job that rewrites the database. Wait while a Raft snapshot is being received, because its files
 * may still contain the destroyed values. */
static void start_rewriting(struct scrubbing *sc)
{
	rfs_check(sc->step == SCRUB_WAITING);
	if (core_now_ms(sc->core) < sc->not_before_ms || receiver_is_busy(sc->receiver) ||
	    store_scrub_must_wait(core_store(sc->core)))
		return;
	sc->step = SCRUB_REWRITING;
	sc->job_began_ms = core_now_ms(sc->core);
	/* If the background job is cancelled before it runs, `rc` stays -EAGAIN, which causes a retry. */
	sc->rc = -EAGAIN;
	core_hold_store(sc->core);
	sc->job_store = core_store(sc->core);
	core_start_job(sc->core, &sc->job, REPLICA_JOB_RECLAIM, rewrite_store, on_store_rewritten);
}

/* ---- the event loop ---- */

void scrubbing_work(struct scrubbing *sc)
{
	struct store *store = core_store(sc->core);
	const raft_index wanted = store_scrub_wanted(store);

	if (sc->step == SCRUB_REWRITING || wanted <= store_scrubbed(store) ||
	    store_is_unwritable(store))
		return;
	if (sc->step == SCRUB_IDLE || wanted != sc->index) {
		sc->step = SCRUB_CUTTING;
		sc->index = wanted;
		sc->began_ms = core_now_ms(sc->core);
		sc->not_before_ms = 0;
		log_info("scrub of entry %llu: removing old values from the disk", ull(wanted));
	}
	if (sc->step == SCRUB_CUTTING && cut_log_after_scrub(sc)) {
		snapshots_restart_all(sc->snapshots, "it may contain destroyed values");
		store_scrub_begin(store, sc->index);
		sc->step = SCRUB_WAITING;
	}
	if (sc->step == SCRUB_WAITING)
		start_rewriting(sc);
}

uint64_t scrubbing_wake_ms(const struct scrubbing *sc)
{
	const uint64_t soon = core_now_ms(sc->core) + POLL_MS;

	if (sc->step == SCRUB_IDLE || sc->step == SCRUB_REWRITING)
		return UINT64_MAX;
	return sc->not_before_ms > soon ? sc->not_before_ms : soon;
}
