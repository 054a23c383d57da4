/* The leader's table of the files that are removed but not yet freed, and of the mounts that may still have them
 * open. */
#include "linger_table.h"

#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"

/* At most this many mounts are tracked. The open files of any additional mount are safe from being freed only while its
 * reports arrive on time. */
#define MOUNTS_MAX 65536u

struct linger_file {
	uint64_t ino, index, bytes;
	uint64_t added_ms;
	bool is_used;
	uint64_t used_ms; /* when a mount last reported that it uses the file */
	struct linger_file *prev, *next;
	UT_hash_handle hh;
};

/* How up to date a mount's last report is. The report arrived at `reported_ms`. It covers all files that were removed
 * up to log index `seen`: if it does not list such a file, the mount did not have the file open. */
struct mount_progress {
	uint64_t seen;
	uint64_t reported_ms;
};

struct linger_mount {
	uint64_t id;
	struct mount_progress progress;
	UT_hash_handle hh;
};

/* ---- files ---- */

static struct linger_file *find_file(const struct linger_table *t, uint64_t ino)
{
	struct linger_file *f;

	HASH_FIND(hh, t->by_ino, &ino, sizeof(ino), f);
	return f;
}

static void leave_list(struct linger_table *t, struct linger_file *f)
{
	if (f->is_used) {
		DL_DELETE(t->used, f);
		return;
	}
	rfs_check(t->n_unused > 0);
	DL_DELETE(t->unused, f);
	t->n_unused--;
	t->unused_bytes -= f->bytes;
}

static void count_as_unused(struct linger_table *t, struct linger_file *f)
{
	f->is_used = false;
	t->n_unused++;
	t->unused_bytes += f->bytes;
}

void linger_table_add(struct linger_table *t, uint64_t ino, uint64_t index, uint64_t bytes,
                      uint64_t now_ms)
{
	struct linger_file *f = mem_alloc(sizeof(*f));

	*f = (struct linger_file){.ino = ino, .index = index, .bytes = bytes, .added_ms = now_ms};
	HASH_ADD(hh, t->by_ino, ino, sizeof(f->ino), f);
	DL_APPEND(t->unused, f);
	count_as_unused(t, f);
}

void linger_table_remove(struct linger_table *t, uint64_t ino)
{
	struct linger_file *f = find_file(t, ino);

	if (f == NULL)
		return;
	leave_list(t, f);
	HASH_DELETE(hh, t->by_ino, f);
	free(f);
}

/* ---- mounts ---- */

static void forget_silent_mounts(struct linger_table *t, uint64_t now_ms)
{
	struct linger_mount *m, *next;

	HASH_ITER (hh, t->mounts, m, next) {
		if (now_ms - m->progress.reported_ms < LINGER_OUTAGE_MS)
			continue;
		HASH_DELETE(hh, t->mounts, m);
		free(m);
	}
}

void linger_table_report(struct linger_table *t, const struct fs_op *report, uint64_t now_ms)
{
	struct reader r = reader_of(report->linger.inos, report->linger.inos_len);
	struct linger_mount *m;

	HASH_FIND(hh, t->mounts, &report->linger.mount, sizeof(m->id), m);
	if (m == NULL && HASH_COUNT(t->mounts) < MOUNTS_MAX) {
		m = mem_zalloc(sizeof(*m));
		m->id = report->linger.mount;
		HASH_ADD(hh, t->mounts, id, sizeof(m->id), m);
	}
	if (m != NULL)
		m->progress = (struct mount_progress){report->linger.seen, now_ms};
	while (reader_left(&r) >= 8) {
		struct linger_file *f = find_file(t, reader_u64(&r));

		if (f == NULL)
			continue;
		leave_list(t, f);
		f->is_used = true;
		f->used_ms = now_ms;
		DL_APPEND(t->used, f);
	}
}

void linger_table_wait_for_mounts(struct linger_table *t, uint64_t now_ms)
{
	t->misses_mounts = true;
	t->missed_ms = now_ms;
}

/* Returns the lowest `seen` and the earliest `reported_ms` of all mounts. Mounts that have sent no report for
 * `silent_ms` are ignored. */
static struct mount_progress least_progress(const struct linger_table *t, uint64_t now_ms,
                                            uint64_t silent_ms)
{
	struct mount_progress least = {UINT64_MAX, now_ms};

	if (t->misses_mounts && now_ms - t->missed_ms < silent_ms)
		return (struct mount_progress){0};
	for (const struct linger_mount *m = t->mounts; m != NULL; m = m->hh.next) {
		if (now_ms - m->progress.reported_ms >= silent_ms)
			continue;
		if (m->progress.seen < least.seen)
			least.seen = m->progress.seen;
		if (m->progress.reported_ms < least.reported_ms)
			least.reported_ms = m->progress.reported_ms;
	}
	return least;
}

/* ---- deciding ---- */

void linger_table_hurry(struct linger_table *t, uint64_t until_ms)
{
	t->hurry_until_ms = until_ms;
}

/* Mark files as unused if no mount has them open any more. Every running mount has reported at or after `reported_ms`.
 * So a file that was last reported as open before that time has been closed. */
static void end_uses(struct linger_table *t, uint64_t now_ms, uint64_t reported_ms)
{
	struct linger_file *f;

	while ((f = t->used) != NULL && f->used_ms < reported_ms &&
	       now_ms - f->used_ms >= LINGER_SHORT_MS) {
		leave_list(t, f);
		DL_PREPEND(t->unused, f);
		count_as_unused(t, f);
	}
}

void linger_table_get_due(struct linger_table *t, uint64_t now_ms, bool disks_full,
                          struct buf *inos)
{
	const struct mount_progress patient = least_progress(t, now_ms, LINGER_OUTAGE_MS),
	                            hurried = least_progress(t, now_ms, LINGER_SILENT_MS);
	uint64_t n, bytes;

	forget_silent_mounts(t, now_ms);
	end_uses(t, now_ms, disks_full ? hurried.reported_ms : patient.reported_ms);
	n = t->n_unused;
	bytes = t->unused_bytes;
	for (const struct linger_file *f = t->unused; f != NULL && t->n_unused - n < FS_FREE_MAX;
	     f = f->next) {
		bool pressure = now_ms < t->hurry_until_ms || disks_full ||
		                n > STORE_LINGER_INODES_MAX || bytes > STORE_LINGER_BYTES_MAX;

		if (f->index > (pressure ? hurried.seen : patient.seen) ||
		    now_ms - f->added_ms < (pressure ? LINGER_SHORT_MS : LINGER_LONG_MS))
			return;
		buf_put_u64(inos, f->ino);
		n--;
		bytes -= f->bytes;
	}
}

size_t linger_table_count_first(const struct linger_table *t, size_t n_due, uint64_t bytes_max)
{
	const struct linger_file *f = t->unused;
	size_t n = 0;

	rfs_check(n_due <= t->n_unused);
	for (uint64_t bytes = 0; n < n_due && bytes < bytes_max; f = f->next, n++)
		bytes += f->bytes < PAST_CONTENT_BYTES_MAX ? f->bytes : PAST_CONTENT_BYTES_MAX;
	return n;
}

void linger_table_clear(struct linger_table *t)
{
	while (t->by_ino != NULL)
		linger_table_remove(t, t->by_ino->ino);
	rfs_check(t->used == NULL && t->n_unused == 0 && t->unused_bytes == 0);
	forget_silent_mounts(t, UINT64_MAX);
	*t = (struct linger_table){0};
}
