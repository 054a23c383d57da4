/* Proposes the FS_OP_PAST_DROP entries that shrink the history, one at a time. Between them, it lets the store rebuild
 * the search tags of history points that were loaded from disk (store_past_tag_some()). */
#include "trimming.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../base/text.h"
#include "../../store/large_jobs.h"
#include "../../store/places.h"
#include "retention.h"

#define CHECK_MS 1000u
#define LOST_MS  2000u /* if a proposal is not applied within this time, propose another */
#define STEP_MS  3u    /* the pause between two steps of a search for versions to drop */
/* About how many records one call of store_past_tag_some() may read. */
#define TAGGING_WORK        16384u
#define EXCUSED_BYTES_LEAST (32ull << 20)

/* What the leader does while the disks are full. Each time counts from the first change for which shrinking the history
 * could free enough space.
 *
 * WHOLE_MS: until this time, the leader keeps the whole history, because a compaction fills a disk only briefly.
 *
 * HALF_MS: until this time, the leader keeps half of the history.
 *
 * DELAY_MS: until this time, the leader asks clients to retry their changes, instead of answering ENOSPC. A client
 * gives up after 10 s. */
#define WHOLE_MS   1000u
#define HALF_MS    3000u
#define DELAY_MS   7000u
#define EXPLAIN_MS 10000u
/* Fractions of the *reserve*, the disk space that a node keeps free for deletions. A node with a full disk accepts
 * changes again when 1/8 of the reserve has been freed.
 *
 * DELAY_PART: clients wait for the history to shrink only if that can free more than 1/16 of the reserve.
 *
 * KEPT_PART: a history below 1/64 of the reserve is not worth dropping. */
#define DELAY_PART 16u
#define KEPT_PART  64u
/* A safety margin of free space. Dropping history can copy file contents, and the measured free space reflects these
 * copies only after the next flush. */
#define MOVING_BYTES (8u << 20)

struct trimming {
	struct core *core;
	struct changes *changes;
	struct space *space;
	struct thinning *thinning;
	uint64_t due_ms, explain_at_ms;
	bool is_searching;
	raft_index dropped_at; /* the last FS_OP_PAST_DROP that was applied */

	bool is_full;   /* the disks are full, and freeing data could help (space_can_be_made()) */
	bool gives_way; /* the history is being shrunk to free disk space for changes */
	uint64_t needed_ms; /* when there was last no disk space for a change */
	/* When `is_full` or `gives_way` last became true, and the size of the history and the free space at that
	 * time. */
	uint64_t full_since_ms, bytes_when_full, free_when_full;
};

struct trimming *trimming_new(struct core *core, struct changes *changes, struct space *space)
{
	struct trimming *t = mem_zalloc(sizeof(*t));

	t->core = core;
	t->changes = changes;
	t->space = space;
	t->thinning = thinning_new();
	return t;
}

void trimming_free(struct trimming *t)
{
	thinning_free(t->thinning);
	free(t);
}

void trimming_note_applied(struct trimming *t, const struct fs_op *op)
{
	if (op->kind == FS_OP_PAST_DROP)
		t->dropped_at = store_applied(core_store(t->core)).index;
	if (op->kind == FS_OP_PAST_DROP || op->kind == FS_OP_PAST_SET ||
	    op->kind == FS_OP_PAST_UNNAME)
		t->due_ms = 0;
	if (op->kind == FS_OP_PAST_SET || op->kind == FS_OP_PAST_UNNAME)
		thinning_restart(t->thinning);
}

static bool may_propose(const struct trimming *t)
{
	return core_leads(t->core) && core_is_up_to_date(t->core);
}

/* ---- full disks ---- */

/* How much of a history of `bytes` can be dropped. The users' snapshots are never dropped, so their bytes do not count.
 * They can grow during the drop, because a snapshot inherits the old records that it needs from the dropped states. */
static uint64_t droppable_bytes(const struct trimming *t, uint64_t bytes)
{
	struct store_point p;

	for (size_t i = 0; store_get_point(core_store(t->core), i, &p); i++)
		bytes -= p.has_name ? min_u64(p.bytes, bytes) : 0;
	return bytes;
}

static void restart_clock(struct trimming *t)
{
	t->full_since_ms = core_now_ms(t->core);
	t->bytes_when_full = store_past_status(core_store(t->core)).bytes;
	t->free_when_full = space_level(t->space).free_bytes;
	t->due_ms = 0;
}

static void follow_disks(struct trimming *t)
{
	const bool was_full = t->is_full;

	t->is_full = may_propose(t) && space_can_be_made(t->space, UINT64_MAX);
	if (t->is_full && !was_full)
		restart_clock(t);
	if (!t->is_full || core_now_ms(t->core) - t->needed_ms >= DELAY_MS)
		t->gives_way = false;
}

static void give_way_if_useful(struct trimming *t)
{
	const uint64_t bytes = droppable_bytes(t, store_past_status(core_store(t->core)).bytes);

	if (bytes <= space_reserve_bytes(t->space) / KEPT_PART ||
	    !space_can_be_made(t->space, bytes))
		return;
	t->gives_way = true;
	restart_clock(t);
	log_warn("the disks are full: if they stay full, the oldest versions will be dropped from "
	         "the history (%llu KiB)",
	         ull(t->bytes_when_full >> 10));
}

bool trimming_makes_room(struct trimming *t)
{
	follow_disks(t);
	if (!t->is_full)
		return false;
	t->needed_ms = core_now_ms(t->core);
	if (!t->gives_way)
		give_way_if_useful(t);
	return core_now_ms(t->core) - t->full_since_ms < DELAY_MS &&
	       droppable_bytes(t, t->bytes_when_full) > space_reserve_bytes(t->space) / DELAY_PART;
}

static void put_names(struct store *s, struct buf *out)
{
	struct past_status st;
	struct past_point p;
	struct fs_result res;
	struct reader r;

	if (store_read(s, &(struct fs_op){FS_OP_PAST_LIST, .flags = FS_F_NAMES}, &res, NULL) != 0)
		return;
	r = reader_of(res.data, res.data_len);
	(void)past_status_next(&r, &st);
	while (past_point_next(&r, &p)) {
		buf_printf(out, "%s", out->len > 0 ? ", " : "");
		text_put_escaped(out, p.name.p, p.name.len);
	}
}

void trimming_explain_refusal(struct trimming *t)
{
	struct store *s = core_store(t->core);
	const bool is_witness_full = space_waits_for_witness(t->space);
	SCOPED(buf_free) struct buf names = {0};

	rfs_check(core_leads(t->core));
	if (core_now_ms(t->core) < t->explain_at_ms ||
	    (!is_witness_full && store_past_status(s).n_names == 0))
		return;
	t->explain_at_ms = core_now_ms(t->core) + EXPLAIN_MS;
	if (is_witness_full) {
		log_warn("refused a change, because the majority needs the witness, whose disk is "
		         "full. Deleting the cluster's files frees nothing there. Free up space on "
		         "the host of node %llu, or bring an unavailable node back online",
		         ull(raft_conf_witness(core_conf(t->core))));
		return;
	}
	put_names(s, &names);
	log_warn("refused a change, because the disks are full. The history keeps %llu KiB for "
	         "snapshots, "
	         "which 'raftctl snapshot delete NAME' frees: %.*s",
	         ull((store_past_status(s).bytes + store_past_status(s).large_bytes) >> 10),
	         (int)names.len, (const char *)names.data);
}

/* ---- dropping ---- */

/* Returns the limit for the history's size. That is `wanted`, or less if the disk is small, or if the disks have been
 * full for some time. */
static uint64_t limit_by_disks(const struct trimming *t, uint64_t wanted)
{
	/* Check again that shrinking the history can help: another program may have taken more space since the
	 * shrinking began. */
	const bool helps = t->gives_way && space_can_be_made(t->space, t->bytes_when_full);
	const uint64_t of_disk = space_stable_bytes(t->space) / PAST_DISK_PART,
	               usual = of_disk != 0 && of_disk < wanted ? of_disk : wanted,
	               full_ms = helps ? core_now_ms(t->core) - t->full_since_ms : 0;
	uint64_t kept = space_reserve_bytes(t->space) / KEPT_PART;

	if (full_ms < HALF_MS && kept < t->bytes_when_full / 2)
		kept = t->bytes_when_full / 2;
	return full_ms >= WHOLE_MS && kept < usual ? kept : usual;
}

static struct retention choose_limits(const struct trimming *t, const struct past_status *st)
{
	const uint64_t now_ns = core_steady_ns(t->core),
	               wanted =
	                       st->bytes_max + store_past_spared_bytes(core_store(t->core), now_ns),
	               bytes_max = limit_by_disks(t, wanted);

	return (struct retention){now_ns, st->keep_s, bytes_max,
	                          limit_by_disks(t, wanted + max_u64(wanted, EXCUSED_BYTES_LEAST)) -
	                                  bytes_max};
}

/* Whether there is enough free disk space to drop history points. A user's snapshot inherits old contents from the
 * dropped points after it, and these contents are on the disk twice until a compaction. So if snapshots exist, a drop
 * may use the reserve only when a change is waiting for space, and then only half of the free space. The copies of earlier
 * drops count as used space even before their flush. */
static bool has_room_to_drop(const struct trimming *t)
{
	const struct store *s = core_store(t->core);
	const struct disk_level disk = space_level(t->space);
	const uint64_t unflushed_bytes =
	        t->dropped_at > store_durable(s).index ? store_unflushed_bytes(s) : 0;

	if (!disk.is_tight || store_past_status(s).n_names == 0)
		return true;
	return disk.free_bytes >= (t->gives_way ? t->free_when_full / 2 + unflushed_bytes
	                                        : disk.reserve_bytes + MOVING_BYTES);
}

/* Propose an FS_OP_PAST_DROP if the history must shrink, and return whether one was proposed. If an earlier drop is
 * unfinished, the entry has no arguments and only continues that drop.
 *
 * Normally the files that use more than their fair share lose versions (thinning.h). If the disks are full, finding
 * these files would take too long, so the oldest history is dropped instead. */
static bool propose_drop(struct trimming *t)
{
	struct store *s = core_store(t->core);
	const struct past_status st = store_past_status(s);
	const struct retention limits = choose_limits(t, &st);
	const bool has_work = st.is_dropping || store_past_must_shed(s, limits.now_ns),
	           can_thin = !t->gives_way && st.n_points > 0;
	struct drop_order order = {0};
	struct fs_op op;

	t->is_searching = false;
	if (!has_room_to_drop(t))
		return false;
	if (!can_thin)
		thinning_restart(t->thinning);
	t->is_searching = !has_work && st.n_points > 0 &&
	                  !retention_choose(s, can_thin ? t->thinning : NULL, &limits, &order);
	t->is_searching |= !has_work && store_past_tag_some(s, TAGGING_WORK);
	if (!has_work && drop_order_is_empty(&order))
		return false;
	op = drop_order_to_op(&order);
	changes_add_own(t->changes, &op);
	drop_order_free(&order);
	return true;
}

void trimming_work(struct trimming *t)
{
	const uint64_t now = core_now_ms(t->core);

	if (!core_leads(t->core))
		thinning_restart(t->thinning);
	if (now < t->due_ms)
		return;
	follow_disks(t);
	if (may_propose(t))
		t->due_ms = now + (propose_drop(t)   ? LOST_MS
		                   : t->is_searching ? STEP_MS
		                   : t->gives_way    ? CHECK_MS / 4
		                                     : CHECK_MS);
}

/* Wake the event loop only for urgent work. It wakes often enough anyway for the regular checks. */
uint64_t trimming_wake_ms(const struct trimming *t)
{
	return (t->due_ms == 0 || t->is_searching) && may_propose(t) ? t->due_ms : UINT64_MAX;
}
