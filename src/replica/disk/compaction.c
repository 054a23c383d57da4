/* Writes applied changes from memory to disk, and then deletes old entries of the Raft log. */
#include "compaction.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"

#define RETRY_MS 1000u /* pause after a flush that failed because the disk was full */
/* The log is also cut between flushes, because a node needs memory for each of its entries. */
#define CUTS_PER_FLUSH 4u
/* Opening the store for writing blocks the node, so it is tried rarely, and only with this much free space. */
#define OPEN_BYTES    (512u << 10)
#define OPEN_RETRY_MS 3000u

struct compaction {
	struct replica_job job;
	struct core *core;
	struct space *space;
	const struct snapshots *snapshots;

	struct store_flush *flush; /* NULL: none is running */
	uint64_t bytes, entries;   /* applied since the last flush began */
	uint64_t not_before_ms;
	bool lacked_room; /* for the last flush */
	raft_index cut_at; /* the applied index when the log was last cut */
	raft_index wanted; /* a flush is due while this entry is applied and not flushed */
};

struct compaction *compaction_new(struct core *core, struct space *space,
                                  const struct snapshots *snapshots)
{
	struct compaction *cp = mem_zalloc(sizeof(*cp));

	cp->core = core;
	cp->space = space;
	cp->snapshots = snapshots;
	return cp;
}

void compaction_free(struct compaction *cp)
{
	rfs_check(cp->flush == NULL);
	free(cp);
}

static void flush_work(struct replica_job *job)
{
	store_flush_work(((struct compaction *)job)->flush);
}

/* ---- log compaction ---- */

/* The last entry that the log can delete. Its change must be flushed, and the log keeps the latest
 * entries for followers that are a little behind. */
static raft_index last_unneeded(const struct compaction *cp)
{
	struct wal *wal = core_wal(cp->core);
	uint64_t keep_bytes = space_keep_bytes(cp->space), bytes = 0;
	raft_index base = wal_base(wal).index, applied = core_applied(cp->core), i = applied,
	           durable = store_durable(core_store(cp->core)).index;
	struct raft_entry e;

	while (i > base && applied - i < core_opts(cp->core)->keep_entries &&
	       wal_entry_at(wal, i, &e)) {
		bytes += e.len;
		if (bytes > keep_bytes)
			break;
		i--;
	}
	return i < durable ? i : durable;
}

void compaction_cut_log(struct compaction *cp, raft_index upto)
{
	struct wal *wal = core_wal(cp->core);

	rfs_check(upto <= store_durable(core_store(cp->core)).index);
	if (store_is_unwritable(core_store(cp->core)))
		return;
	wal_cut(wal, upto);
	if (wal_base(wal).index > core_status(cp->core).base.index)
		(void)core_step(cp->core, (struct raft_event){.kind = RAFT_EV_LOG_CUT,
		                                              .snapshot = {.pos = wal_base(wal)}});
}

static void cut_log(struct compaction *cp)
{
	struct wal *wal = core_wal(cp->core);
	raft_index upto = last_unneeded(cp), needed = snapshots_need_log_from(cp->snapshots);

	cp->cut_at = core_applied(cp->core);
	if (needed < upto &&
	    wal_disk_bytes(wal) < space_keep_bytes(cp->space) + space_hold_bytes(cp->space))
		upto = needed;
	compaction_cut_log(cp, upto);
}

/* ---- flushing ---- */

static void flush_done(struct replica_job *job)
{
	struct compaction *cp = (struct compaction *)job;
	struct raft_pos durable;
	struct rfs_err err = {0};
	int rc = store_flush_end(cp->flush, &durable, &err);

	cp->flush = NULL;
	core_release_store(cp->core);
	space_note_flush(cp->space, rc != -ENOSPC);
	if (rc == -ENOSPC) {
		if (!cp->lacked_room)
			log_error("cannot write the state to disk, trying again: %s", err.msg);
		cp->not_before_ms = core_now_ms(cp->core) + RETRY_MS;
	} else if (rc != 0) {
		core_fail_store(cp->core, &err);
	} else if (!core_is_inactive(cp->core)) {
		cut_log(cp);
	}
	cp->lacked_room = rc == -ENOSPC;
}

void compaction_note_applied(struct compaction *cp, size_t bytes)
{
	cp->bytes += bytes;
	cp->entries++;
}

void compaction_reset(struct compaction *cp)
{
	rfs_check(cp->flush == NULL);
	cp->bytes = cp->entries = 0;
}

bool compaction_flush_upto(struct compaction *cp, raft_index index)
{
	cp->wanted = index;
	return store_durable(core_store(cp->core)).index >= index;
}

static bool is_flush_due(const struct compaction *cp)
{
	if (cp->wanted <= core_applied(cp->core) &&
	    cp->wanted > store_durable(core_store(cp->core)).index)
		return true;
	return cp->bytes >= core_opts(cp->core)->flush_bytes ||
	       cp->entries >= core_opts(cp->core)->flush_entries ||
	       store_wants_flush(core_store(cp->core), core_opts(cp->core)->flush_bytes) ||
	       space_wants_flush(cp->space);
}

bool compaction_waits_for_store(const struct compaction *cp)
{
	return store_is_unwritable(core_store(cp->core)) &&
	       core_now_ms(cp->core) >= cp->not_before_ms &&
	       space_level(cp->space).free_bytes >= OPEN_BYTES;
}

static void make_store_writable(struct compaction *cp)
{
	struct rfs_err err = {0};

	if (store_try_writable(core_store(cp->core), &err) != 0)
		core_fail(cp->core, &err);
	else if (store_is_unwritable(core_store(cp->core)))
		cp->not_before_ms = core_now_ms(cp->core) + OPEN_RETRY_MS;
}

void compaction_work(struct compaction *cp)
{
	if (compaction_waits_for_store(cp) && !core_store_is_held(cp->core))
		make_store_writable(cp);
	if (core_applied(cp->core) >
	    cp->cut_at + core_opts(cp->core)->flush_entries / CUTS_PER_FLUSH)
		cut_log(cp);
	if (cp->flush != NULL || core_now_ms(cp->core) < cp->not_before_ms || !is_flush_due(cp))
		return;
	cp->flush = store_flush_begin(core_store(cp->core));
	if (cp->flush == NULL)
		return;
	cp->bytes = cp->entries = 0;
	core_hold_store(cp->core);
	core_start_job(cp->core, &cp->job, REPLICA_JOB_FLUSH, flush_work, flush_done);
}
