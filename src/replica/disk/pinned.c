/* Decides when to commit a nearly full Btrfs. See pinned.h. */
#include "pinned.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"

/* While less than NEAR_RESERVES times the reserve is free, commit after every ENTRIES log entries. */
#define NEAR_RESERVES 3u
#define ENTRIES       64u
#define PAUSE_MS      100u  /* the shortest pause between two commits */
#define FREEING_MS    1000u /* while the node deletes files on a tight disk, commit this often */

struct pinned {
	struct replica_job job;
	struct core *core;
	bool is_running;
	/* When the last commit ended, and the last applied log entry when it began. */
	uint64_t ended_ms;
	raft_index applied;
};

struct pinned *pinned_new(struct core *core)
{
	struct pinned *p = mem_zalloc(sizeof(*p));

	p->core = core;
	return p;
}

void pinned_free(struct pinned *p)
{
	rfs_check(!p->is_running);
	free(p);
}

static void commit_file_system(struct replica_job *job)
{
	const struct replica_shell *sh = core_shell(((struct pinned *)job)->core);

	sh->commit_file_system(sh->ctx);
}

static void on_committed(struct replica_job *job)
{
	struct pinned *p = (struct pinned *)job;

	p->is_running = false;
	p->ended_ms = core_now_ms(p->core);
}

static bool is_commit_due(const struct pinned *p, struct disk_level disk, bool is_freeing)
{
	const uint64_t paused_ms = core_now_ms(p->core) - p->ended_ms;

	if (disk.is_tight && is_freeing && paused_ms >= FREEING_MS)
		return true;
	return disk.free_bytes < NEAR_RESERVES * disk.reserve_bytes && paused_ms >= PAUSE_MS &&
	       core_applied(p->core) - p->applied >= ENTRIES;
}

void pinned_work(struct pinned *p, struct disk_level disk, bool is_freeing)
{
	if (core_shell(p->core)->commit_file_system == NULL || p->is_running ||
	    !is_commit_due(p, disk, is_freeing))
		return;
	p->is_running = true;
	p->applied = core_applied(p->core);
	core_start_job(p->core, &p->job, REPLICA_JOB_RECLAIM, commit_file_system, on_committed);
}
