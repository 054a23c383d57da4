/* Makes a node's report for `raftctl top`. */
#include "top_report.h"

#include <stdio.h>
#include <string.h>
#include "../../model/key_table.h"
#include "../../store/contention.h"

struct top_report {
	struct store *store;
	const struct access_view *view;
	const struct top_source *sources;
	size_t n_sources;

	struct buf samples, locks;
	uint32_t n_omitted;
	uint64_t locked[TOP_LOCKS_MAX]; /* the inodes in `locks` */
	size_t n_locked;
};

/* ---- names ---- */

/* The path of a file in the table of keys does not show the key's directory, whose rules count. */
static bool may_see(const struct top_report *t, const struct activity_file *f, struct fs_str path)
{
	if (t->view == NULL)
		return true;
	if (f->ino == 0)
		return access_level_of_key(t->view, path) >= ACCESS_READ;
	if (f->name.len == 0)
		return store_level_of_inode(t->store, t->view, f->ino) >= ACCESS_READ;
	return !key_table_has_path(path, &(struct fs_str){0}) &&
	       access_level_of_path(t->view, path) >= ACCESS_READ;
}

/* Replace `f` by its path, which is put into `path`. Returns false if the asker may not see it. */
static bool name_file(const struct top_report *t, struct activity_file *f, struct buf *path)
{
	buf_clear(path);
	if (f->ino != 0 && !store_find_path(t->store, f->ino, path)) {
		*f = (struct activity_file){.is_nameless = true};
		return t->view == NULL;
	}
	if (path->len > 0 && f->name.len > 0)
		buf_put_u8(path, '/');
	buf_put(path, f->name.p, f->name.len);
	if (!may_see(t, f, fs_str_of_buf(path)))
		return false;
	*f = (struct activity_file){.name = fs_str_of_buf(path), .is_range = f->is_range};
	return true;
}

/* ---- locks ---- */

static const struct activity_sample *find_sample(const struct top_report *t, uint64_t session)
{
	for (size_t i = 0; i < t->n_sources && session != 0; i++)
		if (t->sources[i].session == session)
			return &t->sources[i].sample;
	return NULL;
}

static struct activity_program program_of(const struct top_report *t, const struct store_locker *l)
{
	const struct activity_sample *sample = find_sample(t, l->session);
	const struct past_stamp *who = &l->who;
	const struct fs_str host = sample != NULL ? fs_str_of(sample->host) : who->author;
	struct activity_program p = {.pid = (uint32_t)l->pid};

	(void)snprintf(p.host, sizeof(p.host), "%.*s", (int)host.len, host.p);
	(void)snprintf(p.name, sizeof(p.name), "%.*s", (int)who->program.len, who->program.p);
	(void)snprintf(p.user, sizeof(p.user), "%.*s", (int)who->user.len, who->user.p);
	return p;
}

static struct activity_program find_holder(const struct top_report *t, uint64_t ino,
                                           const struct store_locker *l)
{
	const struct activity_sample *sample = find_sample(t, l->session);
	struct reader r =
	        sample != NULL ? reader_of(sample->heirs, sample->heirs_len) : reader_of(NULL, 0);
	struct activity_program p = program_of(t, l);
	struct activity_row heir;

	while (fields_next_item(&r, &activity_row_fields, &heir)) {
		if (heir.file.ino != ino)
			continue;
		memcpy(p.name, heir.program.name, sizeof(p.name));
		p.pid = heir.program.pid;
	}
	return p;
}

static bool takes_lock(const struct top_report *t, uint64_t ino)
{
	for (size_t i = 0; i < t->n_locked; i++)
		if (t->locked[i] == ino)
			return false;
	return t->n_locked < TOP_LOCKS_MAX;
}

/* `refused` is a program of `session` that has tried in vain to lock the file, or NULL.
 *
 * The report lists the locks for which a request waits in the store, and those that a mount's sample shows as refused.
 * The latter are needed because programs such as SQLite retry instead of waiting. */
static void add_lock(struct top_report *t, uint64_t ino, const struct activity_program *refused,
                     uint64_t session)
{
	struct store_contention c = {.waiter = {session, refused != NULL ? refused->pid : 0}};
	struct activity_lock l = {.file.ino = ino};
	SCOPED(buf_free) struct buf path = {0};

	if (takes_lock(t, ino) && store_find_contention(t->store, ino, &c) &&
	    name_file(t, &l.file, &path)) {
		l.holder = find_holder(t, ino, &c.holder);
		l.waiter =
		        c.n_waiting == 0 && refused != NULL ? *refused : program_of(t, &c.waiter);
		l.is_shared = c.is_shared;
		l.n_waiting = c.n_waiting;
		fields_put_item(&t->locks, &activity_lock_fields, &l);
		t->locked[t->n_locked++] = ino;
	}
}

static void add_awaited_locks(struct top_report *t)
{
	SCOPED(buf_free) struct buf inos = {0};
	uint64_t ino;

	store_list_awaited_files(t->store, &inos);
	for (size_t at = 0; at < inos.len; at += sizeof(ino)) {
		memcpy(&ino, inos.data + at, sizeof(ino));
		add_lock(t, ino, NULL, 0);
	}
}

/* ---- samples ---- */

static void put_rows(struct top_report *t, const struct activity_sample *sample, uint64_t session,
                     struct buf *out)
{
	struct reader r = reader_of(sample->rows, sample->rows_len);
	struct activity_row row;
	SCOPED(buf_free) struct buf path = {0};

	while (fields_next_item(&r, &activity_row_fields, &row)) {
		if (row.counts.of[ACTIVITY_REFUSED_LOCKS] != 0 && !row.is_total) {
			struct activity_program refused = row.program;

			memcpy(refused.host, sample->host, sizeof(refused.host));
			add_lock(t, row.file.ino, &refused, session);
		}
		if (row.is_total ? t->view == NULL : name_file(t, &row.file, &path))
			fields_put_item(out, &activity_row_fields, &row);
	}
}

static void add_sample(struct top_report *t, const struct top_source *source)
{
	struct activity_sample shown = source->sample;
	SCOPED(buf_free) struct buf rows = {0};

	if (t->samples.len >= TOP_REPORT_BYTES) {
		t->n_omitted++;
		return;
	}
	put_rows(t, &source->sample, source->session, &rows);
	shown.rows = rows.data;
	shown.rows_len = (uint32_t)rows.len;
	shown.heirs = NULL;
	shown.heirs_len = 0;
	if (t->view != NULL)
		shown.total = (struct activity_counts){0};
	if (t->view != NULL && rows.len == 0)
		shown.host[0] = '\0';
	fields_put_item(&t->samples, &activity_sample_fields, &shown);
}

void top_report_put(struct store *store, const struct access_view *view,
                    const struct top_source *sources, size_t n, uint64_t applied, struct buf *out)
{
	struct top_report t = {.store = store, .view = view, .sources = sources, .n_sources = n};
	struct activity_report report = {.applied = applied, .is_filtered = view != NULL};

	add_awaited_locks(&t); /* first, because the report has only TOP_LOCKS_MAX locks */
	for (size_t i = 0; i < n; i++)
		add_sample(&t, &sources[i]);
	report.n_omitted = t.n_omitted;
	report.samples = t.samples.data;
	report.samples_len = (uint32_t)t.samples.len;
	report.locks = t.locks.data;
	report.locks_len = (uint32_t)t.locks.len;
	fields_put(out, &activity_report_fields, &report);
	buf_free(&t.samples);
	buf_free(&t.locks);
}
