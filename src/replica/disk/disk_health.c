/* Decides when to probe the disk, and detects whether it returns errors or hangs. See disk_health.h. */
#include "disk_health.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "space.h"

/* The disk is considered hung if a system call on the log takes longer than two election timeouts, and also longer than
 * this minimum. */
#define STALL_MS_MIN 1500u

struct disk_health {
	struct core *core;
	struct space *space;

	/* `check_ms`: when the next probe of the disk is due. From `sync_ms` on, that probe is a test write instead of
	 * a read-only check. */
	uint64_t check_ms, sync_ms;
	int probe_error; /* the error of the latest test write, or 0 */
	bool is_unusable;
	/* The disk error that each other node has reported, or 0. */
	struct node_report others[RAFT_MEMBERS_MAX];
};

struct disk_health *disk_health_new(struct core *core, struct space *space)
{
	struct disk_health *h = mem_zalloc(sizeof(*h));

	h->core = core;
	h->space = space;
	return h;
}

void disk_health_free(struct disk_health *h)
{
	free(h);
}

/* ---- this node's disk ---- */

static bool lacks_space(const struct disk_health *h)
{
	return h->probe_error == -ENOSPC || h->probe_error == -EDQUOT;
}

static int own_error(const struct disk_health *h)
{
	return lacks_space(h) ? 0 : h->probe_error;
}

void disk_health_note_log(struct disk_health *h, const struct wal_done *done)
{
	if (done->probe) {
		h->probe_error = done->probe_error;
		space_note_probe(h->space, !lacks_space(h));
		if (own_error(h) != 0)
			space_send_report(h->space, (struct wire_room){.disk_error = own_error(h)});
	}
	if (h->probe_error == 0 && (done->probe || done->log || done->state)) {
		h->check_ms = core_now_ms(h->core) + DISK_CHECK_MS;
		h->sync_ms = core_now_ms(h->core) + DISK_SYNC_MS;
	}
}

/* Start the next probe if it is due. After an error, always probe with a write, because a read-only check cannot show
 * that the disk works again.
 *
 * An idle follower, witness or single node writes 4 KiB each minute, or 6 MB per day. An idle leader, or a node with
 * a slow disk, writes every 3 seconds, or 118 MB per day. The file system's journal adds to that, and nodes probe
 * more often while the sync latency varies. On a very busy host with ext4, a follower's device gets about 100 MB per
 * day, and the leader's about 350 MB. */
static void probe_if_due(struct disk_health *h)
{
	const uint64_t now = core_now_ms(h->core);
	const bool must_write = now >= h->sync_ms || h->probe_error != 0;

	if (now < h->check_ms || core_opts(h->core)->trusts_idle_disk)
		return;
	h->check_ms = now + DISK_CHECK_MS;
	wal_probe(core_wal(h->core), must_write ? WAL_PROBE_WRITE : WAL_PROBE_CHECK);
}

static void log_disk_state(const struct disk_health *h, uint64_t stalled_ms)
{
	static const char effect[] =
	        "Until the disk works again, this node will not be the leader or vote in elections";

	if (!h->is_unusable)
		log_warn("the disk works again (data directory %s)", core_dir(h->core));
	else if (own_error(h) != 0)
		log_error("the disk is failing: cannot write a test file in %s: %s. %s",
		          core_dir(h->core), rfs_strerror(own_error(h)), effect);
	else
		log_error("the disk hangs: a write to the log in %s has taken %llu ms so far. %s",
		          core_dir(h->core), ull(stalled_ms), effect);
}

void disk_health_work(struct disk_health *h, uint64_t stalled_ms)
{
	const uint64_t elections_ms = 2ull * core_opts(h->core)->raft.election_max_ms;
	const bool hangs = stalled_ms > max_u64(elections_ms, STALL_MS_MIN);
	const bool is_unusable = hangs || own_error(h) != 0;

	probe_if_due(h);
	if (is_unusable == h->is_unusable)
		return;
	h->is_unusable = is_unusable;
	log_disk_state(h, stalled_ms);
	(void)core_step(h->core, (struct raft_event){.kind = RAFT_EV_DISK, .stalled = is_unusable});
}

bool disk_health_is_unusable(const struct disk_health *h)
{
	return h->is_unusable || own_error(h) != 0;
}

/* ---- the disks of other nodes ---- */

void disk_health_receive(struct disk_health *h, raft_id from, const struct wire_message *m)
{
	if (m->type == FRAME_ROOM && m->room->disk_error != 0)
		*core_find_report(h->others, from) = (struct node_report){
		        from, (uint32_t)m->room->disk_error, core_now_ms(h->core)};
	else if (m->type == FRAME_COMPARISON && !m->comparison->health.disk_hangs &&
	         disk_health_error_of(h, from) != 0)
		*core_find_report(h->others, from) = (struct node_report){0};
}

int disk_health_error_of(struct disk_health *h, raft_id id)
{
	const struct node_report *report = core_find_report(h->others, id);

	if (id == core_id(h->core))
		return own_error(h);
	return report->id == id ? (int)(uint32_t)report->value : 0;
}
