/* Keeps each mount's latest report about its open files, and uses these reports to answer queries. */
#include "writers.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"

struct open_file {
	uint64_t ino; /* must be the first field, because compare_u64_items() sorts by it */
	uint64_t closed_index;
};

struct writers_report {
	uint64_t session, closed_index, received_ms;
	UT_hash_handle hh;
	size_t n_files;
	[[gnu::counted_by(n_files)]] struct open_file files[]; /* sorted by inode */
};

struct writers {
	struct writers_report *by_session; /* the latest report of each session, the oldest first */
	/* The time by which all mounts should have reported their open files to this new leader. */
	uint64_t complete_ms;
};

struct writers *writers_new(void)
{
	return mem_zalloc(sizeof(struct writers));
}

void writers_free(struct writers *w)
{
	writers_clear(w);
	free(w);
}

static void remove_report(struct writers *w, struct writers_report *report)
{
	HASH_DEL(w->by_session, report);
	free(report);
}

void writers_clear(struct writers *w)
{
	while (w->by_session != NULL)
		remove_report(w, w->by_session);
}

void writers_begin(struct writers *w, uint64_t now_ms)
{
	w->complete_ms = now_ms + WRITERS_GRACE_MS;
}

static struct writers_report *find_report(const struct writers *w, uint64_t session)
{
	struct writers_report *report;

	HASH_FIND(hh, w->by_session, &session, sizeof(session), report);
	return report;
}

static int take_report(struct writers *w, const struct writers_context *c, const struct fs_op *op,
                       struct reader *pairs)
{
	const size_t n = reader_left(pairs) / WRITERS_PAIR_BYTES;
	const uint64_t session = op->linger.mount;
	struct writers_report *report = find_report(w, session);

	if (!c->may_change || !store_session_has_client(c->store, session) ||
	    store_session_is_foreign(c->store, session, c->caller))
		return -EACCES;
	if (report != NULL)
		remove_report(w, report);
	report = mem_alloc(sizeof(*report) + n * sizeof(report->files[0]));
	*report = (struct writers_report){.session = session,
	                                  .closed_index = op->linger.seen,
	                                  .received_ms = c->now_ms,
	                                  .n_files = n};
	for (size_t i = 0; i < n; i++) {
		report->files[i].ino = reader_u64(pairs);
		report->files[i].closed_index = reader_u64(pairs);
	}
	qsort(report->files, n, sizeof(report->files[0]), compare_u64_items);
	HASH_ADD(hh, w->by_session, session, sizeof(report->session), report);
	return 0;
}

static void put_answer(struct buf *out, enum writer_state state, uint64_t closed_index)
{
	buf_put_u8(out, (uint8_t)state);
	buf_put_u64(out, closed_index);
}

/* Read one pair of a session and an inode from `pairs`. Append to `out` whether that session has the inode open for
 * writing. The answer is "closed" if the session has ended, or if the asking client may not see the file. */
static void answer_pair(const struct writers *w, const struct writers_context *c,
                        struct reader *pairs, struct buf *out)
{
	const uint64_t session = reader_u64(pairs);
	const struct open_file key = {.ino = reader_u64(pairs)}, *file;
	const struct writers_report *report = find_report(w, session);

	if (!store_session_has_client(c->store, session) ||
	    store_level_of_inode(c->store, store_view_of(c->store, c->caller), key.ino) <
	            ACCESS_STAT) {
		put_answer(out, WRITER_CLOSED, WRITERS_ALL_CHANGES);
	} else if (report == NULL) {
		put_answer(out, WRITER_SILENT,
		           c->now_ms < w->complete_ms ? 0 : WRITERS_ALL_CHANGES);
	} else {
		file = bsearch(&key, report->files, report->n_files, sizeof(key),
		               compare_u64_items);
		if (file != NULL)
			put_answer(out, WRITER_OPEN, file->closed_index);
		else
			put_answer(out, WRITER_CLOSED, report->closed_index);
	}
}

int writers_handle(struct writers *w, const struct writers_context *c, const struct fs_op *op,
                   struct buf *out)
{
	struct reader pairs = reader_of(op->linger.inos, op->linger.inos_len);
	const uint8_t kind = reader_u8(&pairs);

	rfs_check(writers_is_message(op));
	while (w->by_session != NULL && c->now_ms - w->by_session->received_ms >= WRITERS_EXPIRY_MS)
		remove_report(w, w->by_session);
	if (reader_left(&pairs) / WRITERS_PAIR_BYTES > WRITERS_PAIRS_MAX)
		return -EINVAL;
	if (kind == WRITERS_REPORT)
		return take_report(w, c, op, &pairs);
	if (kind != WRITERS_QUESTION)
		return -EINVAL;
	while (reader_left(&pairs) > 0)
		answer_pair(w, c, &pairs, out);
	return 0;
}
