/* Frees removed files once no mount has them open. This file feeds linger_table.c from the state machine and the
 * mounts' reports, and proposes FS_OP_FREE. */
#include "lingering.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "linger_table.h"

#define WORK_MS      200u
#define FREE_LOST_MS 2000u /* if an FS_OP_FREE is not applied within this time, propose another */
/* If lingering_work() was not called for longer than this, the process was suspended and may have
 * unread reports. */
#define LATE_MS 2000u
/* One FS_OP_FREE normally frees at most this many bytes. The history copies the freed contents, and other clients wait
 * meanwhile. */
#define FREE_BYTES (2u << 20)
/* Removed files are freed early for this time after an FS_OP_PAST_DRAIN, because `raftctl destroy` waits for them. */
#define HURRY_MS 1000u

struct lingering {
	struct core *core;
	struct changes *changes;
	struct space *space;
	bool has_begun;
	struct linger_table table;
	raft_index added;   /* `table` has the files that were removed up to this entry */
	uint64_t worked_ms; /* when lingering_work() was last called */
	uint64_t due_ms;    /* when to search for files to free */
	struct {
		uint64_t proposed_ms;
		/* The value of core_appended_bytes() when this FS_OP_FREE was proposed. */
		uint64_t appended_bytes;
		/* This FS_OP_FREE listed FS_FREE_MAX files, so more files may be ready to be freed. */
		bool is_full;
		/* More files were ready to be freed, but this FS_OP_FREE had reached its limit of bytes. */
		bool is_cut;
	} last;         /* the last FS_OP_FREE that was proposed */
	struct buf out; /* scratch space for an answer, or for the inodes of an FS_OP_FREE */
	/* What the mount whose report is being handled may access. */
	const struct access_view *view;
};

struct lingering *lingering_new(struct core *core, struct changes *changes, struct space *space)
{
	struct lingering *l = mem_zalloc(sizeof(*l));

	l->core = core;
	l->changes = changes;
	l->space = space;
	return l;
}

void lingering_free(struct lingering *l)
{
	rfs_check(!l->has_begun);
	free(l);
}

void lingering_clear(struct lingering *l)
{
	linger_table_clear(&l->table);
	buf_free(&l->out);
	l->has_begun = false;
	l->added = 0;
}

/* Begin to track removed files as soon as this node leads and has applied the entries of earlier terms. Returns false
 * until then. */
static bool begin_lingering(struct lingering *l)
{
	const struct store *store = core_store(l->core);
	struct store_counts counts;

	if (l->has_begun)
		return true;
	if (!core_leads(l->core) || !core_is_up_to_date(l->core))
		return false;
	l->has_begun = true;
	l->worked_ms = l->due_ms = core_now_ms(l->core);
	store_get_counts(store, &counts);
	/* In an empty file system, no mount can have a file open, so there is no need to wait. */
	if (counts.inodes > 1 || store_lingering(store) > 0)
		linger_table_wait_for_mounts(&l->table, l->worked_ms);
	return true;
}

static void add_to_table(void *ctx, uint64_t ino, uint64_t index, uint64_t bytes)
{
	struct lingering *l = ctx;

	linger_table_add(&l->table, ino, index, bytes, core_now_ms(l->core));
}

static void add_new_files(struct lingering *l)
{
	rfs_check(l->has_begun);
	l->added = store_each_lingering(core_store(l->core), l->added, UINT64_MAX, add_to_table, l);
}

/* ---- reports ---- */

static bool is_readable(const struct lingering *l, uint64_t ino)
{
	return store_level_of_inode(core_store(l->core), l->view, ino) >= ACCESS_READ;
}

static void add_to_answer(void *ctx, uint64_t ino, uint64_t, uint64_t bytes)
{
	struct lingering *l = ctx;

	if (!is_readable(l, ino))
		return;
	buf_put_u64(&l->out, ino);
	buf_put_u64(&l->out, bytes);
}

/* Remove from `report` the files to which the mount has no read access, so that the mount cannot keep them from being
 * freed. The report then points into l->out. */
static void drop_unreadable(struct lingering *l, struct fs_op *report)
{
	struct reader r = reader_of(report->linger.inos, report->linger.inos_len);

	buf_clear(&l->out);
	while (reader_left(&r) > 0) {
		const uint64_t ino = reader_u64(&r);

		if (is_readable(l, ino))
			buf_put_u64(&l->out, ino);
	}
	report->linger.inos = l->out.data;
	report->linger.inos_len = (uint32_t)l->out.len;
}

static int check_report(struct lingering *l, const struct fs_op *op)
{
	if (!core_leads(l->core))
		return RFS_ENOTLEADER;
	if (op->linger.inos_len % 8 != 0 || op->linger.inos_len / 8 > FS_IN_USE_MAX)
		return -EINVAL;
	return begin_lingering(l) ? 0 : RFS_EBUSYLIMIT;
}

/* The leader answers without confirming its leadership first. That is safe, because a deposed leader cannot commit an
 * FS_OP_FREE, and soon steps down. The result has no log index, because a client with read=local would afterwards
 * refuse states older than that index. */
void lingering_handle_report(struct lingering *l, struct replica_client *c,
                             const struct wire_request *q)
{
	struct fs_op report = q->op;
	struct fs_result res = {0};
	int rc = check_report(l, &report);

	rfs_check(q->op.kind == FS_OP_IN_USE && c->unanswered > 0);
	if (rc != 0) {
		client_refuse(c, q->id, rc);
		return;
	}
	/* A mount can be ahead of the leader only if the cluster was restored from a backup. It must then check all
	 * files again. */
	if (report.linger.seen > core_applied(l->core))
		report.linger.seen = 0;
	add_new_files(l);
	l->view = client_view(c);
	drop_unreadable(l, &report);
	linger_table_report(&l->table, &report, core_now_ms(l->core));
	buf_clear(&l->out);
	buf_put_u8(&l->out, space_is_needed(l->space));
	res.value = store_each_lingering(core_store(l->core), report.linger.seen, FS_IN_USE_PAGE,
	                                 add_to_answer, l);
	res.data = l->out.data;
	res.data_len = (uint32_t)l->out.len;
	client_answer(c, q->id, &res);
}

/* ---- freeing ---- */

/* Returns how many bytes the next FS_OP_FREE may free. That is normally FREE_BYTES. If the previous FS_OP_FREE hit its
 * limit, add twice the bytes that were appended to the log since then. So freeing keeps up with clients that replace
 * files. */
static uint64_t choose_entry_bytes(const struct lingering *l)
{
	const uint64_t written = core_appended_bytes(l->core) - l->last.appended_bytes;

	return FREE_BYTES + (l->last.is_cut ? 2 * written : 0);
}

/* Returns the pause before the next FS_OP_FREE. After a large tree was replaced, freeing at full speed would leave the
 * nodes no time for clients. */
static uint64_t choose_pause_ms(const struct lingering *l)
{
	if (!l->last.is_cut)
		return l->last.is_full ? 0 : WORK_MS;
	if (space_is_needed(l->space))
		return 0;
	return min_u64(2 * (core_now_ms(l->core) - l->last.proposed_ms), WORK_MS);
}

void lingering_work(struct lingering *l)
{
	uint64_t now = core_now_ms(l->core);
	struct fs_op op = {.kind = FS_OP_FREE};
	size_t n_due, n;

	if (!begin_lingering(l))
		return;
	if (now - l->worked_ms > LATE_MS)
		linger_table_wait_for_mounts(&l->table, now);
	l->worked_ms = now;
	if (now < l->due_ms)
		return;
	add_new_files(l);
	buf_clear(&l->out);
	linger_table_get_due(&l->table, now, space_is_needed(l->space), &l->out);
	n_due = linger_table_count_first(&l->table, l->out.len / 8,
	                                 space_freeing_bytes_max(l->space));
	n = linger_table_count_first(&l->table, n_due, choose_entry_bytes(l));
	rfs_check(n <= n_due && n_due <= FS_FREE_MAX);
	l->last.proposed_ms = now;
	l->last.appended_bytes = core_appended_bytes(l->core);
	l->last.is_full = n == FS_FREE_MAX;
	l->last.is_cut = n < n_due;
	l->out.len = 8 * n;
	l->due_ms = now + (l->out.len > 0 ? FREE_LOST_MS : WORK_MS);
	if (l->out.len == 0)
		return;
	op.linger.inos = l->out.data;
	op.linger.inos_len = (uint32_t)l->out.len;
	changes_add_own(l->changes, &op);
}

uint64_t lingering_wake_ms(const struct lingering *l)
{
	return l->has_begun ? l->due_ms : UINT64_MAX;
}

void lingering_note_applied(struct lingering *l, const struct fs_op *op)
{
	struct reader r = reader_of(op->linger.inos, op->linger.inos_len);

	if (op->kind == FS_OP_PAST_DRAIN && l->has_begun)
		linger_table_hurry(&l->table, core_now_ms(l->core) + HURRY_MS);
	if (op->kind != FS_OP_FREE || !l->has_begun)
		return;
	l->due_ms = core_now_ms(l->core) + choose_pause_ms(l);
	while (reader_left(&r) >= 8)
		linger_table_remove(&l->table, reader_u64(&r));
}
