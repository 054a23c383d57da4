/* Prints the state of the history: its limits, the modes of directories, and what uses its space. */
#include "summary.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "../../base/progress.h"
#include "../keys/call.h"
#include "../keys/own_rights.h"
#include "../keys/point.h"

#define DIRS_SHOWN 10u
#define DEPTH      2u /* deeper directories count for the one above */

struct dir_use {
	uint64_t bytes;
	UT_hash_handle hh;
	char path[];
};

/* ---- what uses the space ---- */

static void add_use(struct dir_use **table, struct fs_str path, uint64_t bytes)
{
	struct dir_use *use;
	uint32_t len = 0;

	for (unsigned slashes = 0; len < path.len && (slashes += path.p[len] == '/') < DEPTH;)
		len++;
	if (len == 0)
		path = FS_STR("/");
	else
		path.len = len;
	HASH_FIND(hh, *table, path.p, path.len, use);
	if (use == NULL) {
		use = mem_zalloc(sizeof(*use) + path.len + 1);
		memcpy(use->path, path.p, path.len);
		HASH_ADD_KEYPTR(hh, *table, use->path, path.len, use);
	}
	use->bytes += bytes;
}

static int by_bytes(const struct dir_use *a, const struct dir_use *b)
{
	return a->bytes != b->bytes ? (a->bytes < b->bytes ? 1 : -1) : strcmp(a->path, b->path);
}

static int read_usage(struct ctl *ctl, struct dir_use **table)
{
	struct ctl_pages p = {.op.kind = FS_OP_PAST_USAGE};
	struct fs_quota q;

	while (ctl_next_page(ctl, &p))
		while (fs_quota_next(&p.page, &q))
			add_use(table, q.path, q.bytes);
	HASH_SORT(*table, by_bytes);
	return p.rc;
}

static void free_usage(struct dir_use *table)
{
	struct dir_use *use = table;

	HASH_CLEAR(hh, table);
	for (struct dir_use *next; use != NULL; use = next) {
		next = use->hh.next;
		free(use);
	}
}

/* ---- rows, each as cells and as JSON ---- */

static void put_bytes(struct buf *b, uint64_t bytes)
{
	char text[32];

	progress_format_bytes(bytes, text, sizeof(text));
	buf_printf(b, "%s", text);
}

static void put_duration(struct buf *b, uint64_t s)
{
	const uint64_t unit = s % 86400 == 0 ? 86400 : s % 3600 == 0 ? 3600 : s % 60 == 0 ? 60 : 1;

	buf_printf(b, "%" PRIu64 "%c", s / unit,
	           unit == 86400  ? 'd'
	           : unit == 3600 ? 'h'
	           : unit == 60   ? 'm'
	                          : 's');
}

static void put_status(struct buf *cells, const struct past_status *st)
{
	char date[CTL_DATE_BYTES];

	buf_printf(cells, "mode\t%s\n", past_mode_name(st->mode));
	if (st->n_points > 0)
		buf_printf(cells, "oldest\t%s (point %" PRIu64 ")\n",
		           ctl_local_date(st->oldest_ns, date), st->oldest_index);
	buf_printf(cells, "size\t");
	put_bytes(cells, st->bytes);
	buf_printf(cells, " in %" PRIu64 " points%s\nlimits\t", st->n_points,
	           st->is_dropping ? "; dropped points are still being deleted" : "");
	put_duration(cells, st->keep_s);
	buf_printf(cells, ", ");
	put_bytes(cells, st->bytes_max);
	buf_printf(cells, "\nsnapshots\t%" PRIu64 "\nsampling\t%s\n", st->n_names,
	           st->is_full ? "stopped: the history is full. Delete snapshots, or raise --bytes"
	           : st->is_sampling ? "all files, because there were too many changes lately"
	                             : "only busy files");
	if (st->lost_ns != 0) {
		const struct ctl_history_loss loss = ctl_history_loss(st);

		buf_printf(cells, "not kept\t%s\n\tGet them from a backup. For the next time: %s\n",
		           loss.what, loss.command);
	}
}

static json_t *add_dir(struct buf *cells, json_t *list, struct fs_str path)
{
	json_t *o = json_object();

	ctl_json_set_bytes(o, "key", path.p, path.len);
	(void)json_array_append_new(list, o);
	text_put_escaped(cells, path.p, path.len);
	buf_printf(cells, "%s\n", path.p[0] != '/' ? "/" : "");
	return o;
}

static json_t *put_modes(struct buf *cells, const struct access_table *t)
{
	json_t *list = json_array();

	for (const struct access_dir *dir = t->dirs; dir < t->dirs + t->n_dirs; dir++) {
		if (dir->history == PAST_INHERIT || dir->path.len == 0)
			continue;
		buf_printf(cells, "%s\t%-10s  ", json_array_size(list) == 0 ? "own mode" : "",
		           past_mode_name(dir->history));
		(void)json_object_set_new(add_dir(cells, list, dir->path), "mode",
		                          json_string(past_mode_name(dir->history)));
	}
	return list;
}

static json_t *put_usage(struct buf *cells, const struct dir_use *use)
{
	json_t *list = json_array();

	for (size_t i = 0; use != NULL && i < DIRS_SHOWN; use = use->hh.next, i++) {
		char bytes[32];

		progress_format_bytes(use->bytes, bytes, sizeof(bytes));
		buf_printf(cells, "%s\t%-10s  ", i == 0 ? "used by" : "", bytes);
		ctl_json_set_nonzero(add_dir(cells, list, fs_str_of(use->path)), "bytes",
		                     use->bytes);
	}
	return list;
}

static void print_rows(const struct ctl *ctl, const struct past_status *st,
                       const struct access_table *t, const struct dir_use *usage)
{
	struct buf cells = {0}, table = {0};
	json_t *o = ctl_history_json(st);

	put_status(&cells, st);
	(void)json_object_set_new(o, "directories", put_modes(&cells, t));
	(void)json_object_set_new(o, "usage", put_usage(&cells, usage));
	buf_put_u8(&cells, 0);
	ctl_put_table(&table, (const char *)cells.data);
	if (ctl->args.json)
		ctl_json_print(json_incref(o));
	else
		(void)fwrite(table.data, 1, table.len, stdout);
	json_decref(o);
	buf_free(&cells);
	buf_free(&table);
}

int past_print_summary(struct ctl *ctl)
{
	struct own_rights rights = {0};
	struct dir_use *usage = NULL;
	struct past_status st;
	int rc = ctl_past_status(ctl, &st);

	if (rc == 0)
		rc = own_rights_get(ctl, &rights);
	if (rc == 0)
		rc = read_usage(ctl, &usage);
	if (rc == 0)
		print_rows(ctl, &st, rights.table, usage);
	free_usage(usage);
	own_rights_free(&rights);
	return rc == 0 ? CTL_DONE : ctl_past_failed(ctl, "history", rc, false);
}
