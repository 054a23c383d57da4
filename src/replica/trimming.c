/* Proposes PAST_SET and PAST_DROP, one entry at a time. */
#include "trimming.h"

#include "../base/mem.h"
#include "retention.h"

#define CHECK_MS  1000u
#define LOST_MS   2000u /* if an entry is not applied by then, propose another */
#define DISK_PART 16u   /* the history gets at most this part of the leader's disk */
/* The dates of the founders of a cluster differ by less than this. */
#define DATES_DIFFER_NS (60 * 1000000000ull)

struct trimming {
	struct core *core;
	struct changes *changes;
	struct space *space;
	/* Not 0: the date at which this node has started empty, and it has seen no older command. */
	uint64_t empty_ns;
	uint64_t due_ms;
};

struct trimming *trimming_new(struct core *core, struct changes *changes, struct space *space)
{
	struct trimming *t = mem_zalloc(sizeof(*t));

	t->core = core;
	t->changes = changes;
	t->space = space;
	return t;
}

void trimming_note_empty(struct trimming *t)
{
	t->empty_ns = core_date_ns(t->core);
}

void trimming_note_applied(struct trimming *t, const struct store_cmd *cmd)
{
	if (cmd->time_ns + DATES_DIFFER_NS < t->empty_ns)
		t->empty_ns = 0;
	if (cmd->op->kind == FS_OP_PAST_DROP || cmd->op->kind == FS_OP_PAST_SET)
		t->due_ms = 0;
}

static bool may_propose(const struct trimming *t)
{
	return core_leads(t->core) && core_applied(t->core) >= core_term_start(t->core) &&
	       store_version(core_store(t->core)) >= FS_VERSION_0_2;
}

/* After an upgrade the history stays off, because it changes what a removal means. */
static bool is_new_cluster(const struct trimming *t)
{
	const struct store *s = core_store(t->core);

	return t->empty_ns != 0 && !store_past_was_ever_set(s) && store_installed(s).index == 0;
}

/* While the disks are nearly full, each round halves the history. */
static uint64_t choose_bytes_max(const struct trimming *t, const struct past_status *st)
{
	const uint64_t of_disk = space_total_bytes(t->space) / DISK_PART;

	if (space_is_needed(t->space))
		return st->bytes / 2;
	return of_disk != 0 && of_disk < st->bytes_max ? of_disk : st->bytes_max;
}

static bool propose_drop(struct trimming *t)
{
	const struct store *s = core_store(t->core);
	const struct past_status st = store_past_status(s);
	struct buf points = {0};

	if (!st.is_dropping && st.n_points > 0)
		retention_choose(s,
		                 &(struct retention){core_steady_ns(t->core), st.keep_s,
		                                     choose_bytes_max(t, &st)},
		                 &points);
	if (!st.is_dropping && points.len == 0)
		return false;
	changes_add_own(t->changes, &(struct fs_op){FS_OP_PAST_DROP,
	                                            .past = {.points = points.data,
	                                                     .points_len = (uint32_t)points.len}});
	buf_free(&points);
	return true;
}

void trimming_work(struct trimming *t)
{
	const uint64_t now = core_now_ms(t->core);

	if (now < t->due_ms || !may_propose(t))
		return;
	t->due_ms = now + LOST_MS;
	if (is_new_cluster(t))
		changes_add_own(t->changes,
		                &(struct fs_op){FS_OP_PAST_SET, .settings.mode = PAST_ON});
	else if (!propose_drop(t))
		t->due_ms = now + CHECK_MS;
}

/* The periodic work of the replica is often enough for the checks. */
uint64_t trimming_wake_ms(const struct trimming *t)
{
	return t->due_ms == 0 && may_propose(t) ? 0 : UINT64_MAX;
}
