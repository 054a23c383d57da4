#include "local.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include "../base/check.h"
#include "../base/minmax.h"

void sync_log(const struct sync_settings *s, bool is_error, const char *fmt, ...)
{
	char text[2 * FS_PATH_BYTES_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	s->shell->log(s->ctx, is_error, text);
}

int sync_local_save(struct sync_local *l, struct rfs_err *err)
{
	const uint64_t used[] = {l->report.good_copy, l->report.settled_copy, l->next_copy};
	struct sync_report stored = l->report;
	SCOPED(buf_free) struct buf text = {0};
	int rc = 0;

	/* Do not save `problem`. The problem may be that the disk is full, and then writing it would fail too. */
	stored.problem[0] = '\0';
	stored.awaited[0] = '\0';
	sync_report_put(&text, &stored);
	if (fs_str_cmp(fs_str_of_buf(&text), fs_str_of_buf(&l->saved)) != 0)
		rc = l->s->shell->save(l->s->ctx, fs_str_of_buf(&text), err);
	buf_clear(&l->saved);
	if (rc == 0)
		buf_move(&l->saved, &text);
	if (rc == 0 && l->has_unused_copies) {
		l->s->shell->keep_only(l->s->ctx, used, sizeof(used) / sizeof(used[0]));
		l->has_unused_copies = false;
	}
	return rc;
}

void sync_local_drop_next(struct sync_local *l)
{
	l->has_unused_copies |= l->next_copy != 0;
	l->next_id = l->next_copy = 0;
}

/* ---- fetching and accepting a new version ---- */

int sync_local_fetch(struct sync_local *l, const struct sync_tree *head,
                     const struct sync_version *v, struct rfs_err *err)
{
	const struct sync_settings *s = l->s;
	const struct sync_report *r = &l->report;
	const bool is_head = v->id == head->version.id;
	struct sync_tree old = {0};
	int rc;

	rfs_check(v->id != 0 && r->testing.id == 0);
	if (l->next_id == v->id)
		return 0;
	sync_local_drop_next(l);
	rc = sync_local_save(l, err);
	if (rc != 0)
		return rc;
	l->next_id = v->id;
	if (!is_head && v->id == r->settled.id && r->settled_copy != 0) {
		l->next_copy = r->settled_copy;
		return 0;
	}
	l->next_copy = max_u64(r->good_copy, r->settled_copy) + 1;
	rc = is_head ? 0 : sync_tree_find(s->cluster, s->key, v, &old, err);
	if (rc == 0)
		rc = s->shell->make_copy(s->ctx, l->next_copy, is_head ? head : &old, err);
	sync_tree_free(&old);
	if (rc != 0)
		sync_local_drop_next(l);
	return rc;
}

void sync_local_settle(struct sync_local *l)
{
	struct sync_report *r = &l->report;

	l->has_unused_copies |= r->settled_copy != r->good_copy;
	r->settled = r->good;
	r->settled_copy = r->good_copy;
	for (size_t i = r->n_failures; i-- > 0;)
		if (r->failures[i].index < r->good.seen && r->failures[i].id != r->good.id)
			sync_report_remove_failure(r, r->failures[i].id);
}

void sync_local_accept(struct sync_local *l, struct sync_version v, uint64_t copy)
{
	struct sync_report *r = &l->report;

	rfs_check(v.id != 0 && copy != 0);
	if (r->testing.id != 0)
		r->loaded_number = 0;
	else if (r->loaded_number == 0 && v.number != r->good.number)
		r->loaded_number = r->good.number;
	r->good = v;
	r->good_copy = copy;
	r->testing = (struct sync_version){0};
	sync_report_remove_failure(r, v.id);
	sync_local_drop_next(l);
	if (r->turns == 0 || r->settled.id == v.id)
		sync_local_settle(l);
}

bool sync_local_adopt(struct sync_local *l, const struct sync_version *v)
{
	const struct sync_report *r = &l->report;

	if (r->good.id == 0 || r->has_erased != 0 ||
	    (l->next_copy != r->good_copy &&
	     !l->s->shell->are_equal(l->s->ctx, l->next_copy, r->good_copy)))
		return false;
	sync_log(l->s, false, "the local files already match version %" PRIu64, v->number);
	sync_local_accept(l, *v, r->good_copy);
	return true;
}

/* ---- erasing the local copies of files that `raftctl destroy` removed from the cluster ---- */

struct erasure {
	struct sync_local *local;
	const struct sync_version *version;
	bool erases_all, has_failed;
};

static bool is_destroyed(void *erasure, const char *path)
{
	struct erasure *e = erasure;
	const struct sync_settings *s = e->local->s;
	const int rc = e->erases_all || e->has_failed
	                       ? e->erases_all
	                       : sync_tree_is_destroyed(s->cluster, s->key, e->version, path);

	e->has_failed |= rc < 0;
	if (rc != 1)
		return false;
	sync_log(s, true,
	         "erasing %s from the local copy of version %" PRIu64
	         ", because 'raftctl destroy' removed the file from the cluster",
	         path, e->version->number);
	e->local->report.has_erased = 1;
	return true;
}

bool sync_local_erase(struct sync_local *l, uint64_t head_id, bool erases_all)
{
	const struct sync_report *r = &l->report;
	struct erasure e = {l, &r->good, erases_all, false};

	if (r->good.id != 0 && r->good.id != head_id)
		l->s->shell->erase_files(l->s->ctx, r->good_copy, is_destroyed, &e);
	e.version = &r->settled;
	if (r->settled_copy != 0 && r->settled_copy != r->good_copy)
		l->s->shell->erase_files(l->s->ctx, r->settled_copy, is_destroyed, &e);
	return !e.has_failed;
}
