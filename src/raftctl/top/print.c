/* Formats the summary of `raftctl top` as text and as JSON. */
#include <inttypes.h>
#include <string.h>
#include "../../base/minmax.h"
#include "../core/layout.h"
#include "../core/output.h"
#include "top.h"

#define SILENT_HOSTS_MAX 5u
#define NARROW_COLUMNS   68u /* a narrower screen has no room for all rates */

const char *const top_order_names[SUMMARY_ORDERS] = {
        [SUMMARY_BY_RANK] = "all",          [SUMMARY_BY_READS] = "reads",
        [SUMMARY_BY_UNCACHED] = "uncached", [SUMMARY_BY_COMMITS] = "commits",
        [SUMMARY_BY_BYTES] = "bytes",       [SUMMARY_BY_WAIT] = "wait",
};

static double per_second(const struct activity_counts *rates, enum activity_column column)
{
	return (double)rates->of[column] / SUMMARY_RATE_S;
}

static const char *state_name(enum top_node_state state)
{
	switch (state) {
	case TOP_NODE_WITHOUT_DATA: return "has no usable data";
	case TOP_NODE_ANSWERED: return NULL;
	case TOP_NODE_ASKED:
	case TOP_NODE_SILENT: break;
	}
	return "does not answer";
}

/* ---- cells ---- */

static void put_name(struct buf *b, const char *name, const char *if_unknown)
{
	if (name[0] == '\0')
		buf_printf(b, "%s", if_unknown);
	else
		text_put_escaped(b, name, strlen(name));
}

static void put_program(struct buf *b, const struct activity_program *p)
{
	if (p->way == ACTIVITY_BY_ETCD)
		buf_printf(b, "(etcd client)");
	else
		put_name(b, p->name, p->way == ACTIVITY_BY_CLIENT ? "(client)" : "(unknown)");
	if (p->parent[0] != '\0') {
		buf_printf(b, " from ");
		put_name(b, p->parent, "");
	}
}

/* Such as "sqlite3[4711] on web1". */
static void put_process(struct buf *b, const struct activity_program *p)
{
	put_program(b, p);
	if (p->pid != 0)
		buf_printf(b, "[%" PRIu32 "]", p->pid);
	buf_printf(b, " on ");
	put_name(b, p->host, "?");
}

static void put_file(struct buf *b, const struct activity_file *f)
{
	if (f->is_nameless)
		buf_printf(b, "(removed files)");
	else if (f->name.len == 0)
		buf_printf(b, "/");
	else
		text_put_escaped(b, f->name.p, f->name.len);
	if (f->is_range)
		buf_printf(b, "*");
}

/* At most five characters, such as "0.5", "812", "48k" or "3.1M". `units` has a letter for each power of `base`. */
static void put_amount(struct buf *b, double value, double base, const char *units)
{
	char unit[2] = "";

	for (; value >= 9999.5 && *units != '\0'; units++) {
		value /= base;
		unit[0] = *units;
	}
	buf_printf(b, value > 0 && value < 9.95 ? "%.1f%s" : "%.0f%s", value, unit);
}

static void put_count(struct buf *b, const struct activity_counts *rates,
                      enum activity_column column)
{
	put_amount(b, per_second(rates, column), 1000, "kMG");
}

static void put_bytes(struct buf *b, const struct activity_counts *rates)
{
	put_amount(b,
	           per_second(rates, ACTIVITY_BYTES_READ) +
	                   per_second(rates, ACTIVITY_BYTES_WRITTEN),
	           1024, "KMGT");
}

/* clang-format off */
#define RATE_COLUMNS(is_narrow) \
	{"READS", COLUMN_NUMBER, false}, {"UNCACHED", COLUMN_NUMBER, is_narrow}, {"COMMITS", COLUMN_NUMBER, false}, \
	{"BYTES", COLUMN_NUMBER, is_narrow}, {"WAIT", COLUMN_NUMBER, false}
/* clang-format on */

static void put_rates(struct buf *b, const struct activity_counts *rates)
{
	static const enum activity_column counts[] = {ACTIVITY_READS, ACTIVITY_UNCACHED,
	                                              ACTIVITY_COMMITS};

	for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
		buf_printf(b, "\t");
		put_count(b, rates, counts[i]);
	}
	buf_printf(b, "\t");
	put_bytes(b, rates);
	buf_printf(b, "\t%.0f%%", per_second(rates, ACTIVITY_WAIT_MS) / 10);
}

/* ---- tables ---- */

static void put_table(struct buf *out, const struct terminal *t, const struct column *columns,
                      struct buf *cells)
{
	if (cells->len > 0) {
		buf_printf(out, "\n");
		layout_put_table(out, t, columns, (const char *)cells->data);
	}
	buf_free(cells);
}

static void put_programs(struct buf *out, const struct terminal *t,
                         const struct summary_table *programs, size_t rows_max)
{
	const struct column columns[] = {{"HOST", COLUMN_NAME, false},
	                                 {"PROGRAM", COLUMN_NAME, false},
	                                 {"PID", COLUMN_NUMBER, false},
	                                 {"USER", COLUMN_NAME, true},
	                                 RATE_COLUMNS(t->columns < NARROW_COLUMNS),
	                                 {"BUSIEST FILE", COLUMN_NAME, true},
	                                 {0}};
	struct buf cells = {0};

	for (size_t i = 0; i < min_u64(programs->n, rows_max); i++) {
		const struct summary_row *row = &programs->at[i];

		put_name(&cells, row->program.host, "?");
		buf_printf(&cells, "\t");
		put_program(&cells, &row->program);
		if (row->program.pid != 0)
			buf_printf(&cells, "\t%" PRIu32 "\t", row->program.pid);
		else
			buf_printf(&cells, "\t-\t");
		put_name(&cells, row->program.user, "-");
		put_rates(&cells, &row->rates);
		buf_printf(&cells, row->has_file ? "\t" : "\t-");
		if (row->has_file)
			put_file(&cells, &row->file);
		buf_printf(&cells, "\n");
	}
	put_table(out, t, columns, &cells);
}

static void put_files(struct buf *out, const struct terminal *t, const struct summary_table *files,
                      size_t rows_max)
{
	const struct column columns[] = {{"FILE", COLUMN_NAME, false},
	                                 RATE_COLUMNS(t->columns < NARROW_COLUMNS),
	                                 {"MOSTLY BY", COLUMN_NAME, false},
	                                 {0}};
	struct buf cells = {0};

	for (size_t i = 0; i < min_u64(files->n, rows_max); i++) {
		const struct summary_row *row = &files->at[i];

		put_file(&cells, &row->file);
		put_rates(&cells, &row->rates);
		buf_printf(&cells, "\t");
		put_program(&cells, &row->program);
		buf_printf(&cells, " on ");
		put_name(&cells, row->program.host, "?");
		buf_printf(&cells, "\n");
	}
	put_table(out, t, columns, &cells);
}

static void put_locks(struct buf *out, const struct terminal *t, const struct summary *s,
                      size_t rows_max)
{
	static const struct column columns[] = {{"LOCKED FILE", COLUMN_NAME, false},
	                                        {"HELD BY", COLUMN_NAME, false},
	                                        {"WANTED BY", COLUMN_NAME, false},
	                                        {0}};
	struct buf cells = {0};

	for (size_t i = 0; i < min_u64(s->n_locks, rows_max); i++) {
		const struct activity_lock *l = &s->locks[i];

		put_file(&cells, &l->file);
		buf_printf(&cells, "\t");
		put_process(&cells, &l->holder);
		buf_printf(&cells, "\t");
		put_process(&cells, &l->waiter);
		if (l->n_waiting > 1)
			buf_printf(&cells, " +%" PRIu32, l->n_waiting - 1);
		buf_printf(&cells, "\n");
	}
	put_table(out, t, columns, &cells);
}

/* ---- the lines above the tables ---- */

static void end_line(struct buf *out, struct buf *line, const struct terminal *t)
{
	layout_put_wrapped(out, "", "  ", (const char *)line->data, t->columns);
	buf_free(line);
}

static void put_total(struct buf *out, const struct terminal *t, const struct summary *s)
{
	struct buf line = {0};

	buf_printf(&line, "%s. Per second: ", text_count(s->n_mounts, "mount", "mounts").text);
	put_count(&line, &s->total, ACTIVITY_READS);
	buf_printf(&line, " reads (");
	put_count(&line, &s->total, ACTIVITY_UNCACHED);
	buf_printf(&line, " uncached), ");
	put_count(&line, &s->total, ACTIVITY_COMMITS);
	buf_printf(&line, " commits, ");
	put_bytes(&line, &s->total);
	buf_printf(&line, " bytes%s", s->is_filtered ? ", of the files that you may read." : ".");
	end_line(out, &line, t);
}

static size_t count_silent_mounts(const struct summary *s)
{
	size_t n = 0;

	for (size_t at = 0; at < s->silent.len; at++)
		n += s->silent.data[at] == '\0';
	return n;
}

static void put_silent_mounts(struct buf *out, const struct terminal *t, const struct summary *s)
{
	const size_t n = count_silent_mounts(s);
	const char *host = (const char *)s->silent.data;
	struct buf line = {0};

	if (n == 0)
		return;
	buf_printf(&line, "Missing: %s not answer", text_count(n, "mount does", "mounts do").text);
	for (size_t i = 0; i < n && i <= SILENT_HOSTS_MAX && !s->is_filtered; i++) {
		buf_printf(&line, i == 0 ? ", on " : ", ");
		put_name(&line, i < SILENT_HOSTS_MAX ? host : "", "...");
		host += strlen(host) + 1;
	}
	end_line(out, &line, t);
}

static void put_gaps(struct buf *out, const struct terminal *t, const struct top_round *r)
{
	struct buf line = {0};

	if (r->refusal.code != 0) {
		terminal_put(&line, t, TONE_PLAIN, "%s", r->refusal.msg);
		end_line(out, &line, t);
	}
	for (const struct top_node *n = r->nodes; n < r->nodes + r->n_nodes; n++) {
		if (state_name(n->state) == NULL)
			continue;
		buf_printf(&line, "Missing: node %" PRIu64 " %s", n->id, state_name(n->state));
		end_line(out, &line, t);
	}
	put_silent_mounts(out, t, &r->summary);
	if (r->summary.n_omitted > 0) {
		buf_printf(&line, "Missing: %s that the answers had no room for",
		           text_count(r->summary.n_omitted, "mount", "mounts").text);
		end_line(out, &line, t);
	}
}

void top_put_text(struct buf *out, const struct top_round *r, const struct terminal *t,
                  size_t rows_max)
{
	if (r->n_answered > 0)
		put_total(out, t, &r->summary);
	put_gaps(out, t, r);
	put_locks(out, t, &r->summary, rows_max);
	put_programs(out, t, &r->summary.programs, rows_max);
	put_files(out, t, &r->summary.files, rows_max);
}

/* ---- JSON ---- */

static json_t *rates_json(const struct activity_counts *rates)
{
	static const char *const names[ACTIVITY_COLUMNS] = {
	        [ACTIVITY_READS] = "reads",
	        [ACTIVITY_UNCACHED] = "uncached_reads",
	        [ACTIVITY_COMMITS] = "commits",
	        [ACTIVITY_BYTES_READ] = "bytes_read",
	        [ACTIVITY_BYTES_WRITTEN] = "bytes_written",
	        [ACTIVITY_WAIT_MS] = "wait_ms",
	        [ACTIVITY_REFUSED_LOCKS] = "refused_locks",
	};
	json_t *o = json_object();

	for (enum activity_column i = 0; i < ACTIVITY_COLUMNS; i++) {
		/* Quarters are exact in binary, so they are printed with few digits. */
		const uint64_t quarters = (rates->of[i] * 4 + SUMMARY_RATE_S - 1) / SUMMARY_RATE_S;

		(void)json_object_set_new(o, names[i], json_real((double)quarters / 4));
	}
	return o;
}

static json_t *program_json(const struct activity_program *p)
{
	json_t *o = json_object();
	const char *way = "mount";

	if (p->way != ACTIVITY_BY_MOUNT)
		way = p->way == ACTIVITY_BY_ETCD ? "etcd" : "client";
	ctl_json_set_text(o, "host", p->host);
	ctl_json_set_text(o, "program", p->name);
	ctl_json_set_text(o, "parent", p->parent);
	ctl_json_set_text(o, "user", p->user);
	(void)json_object_set_new(o, "pid", p->pid != 0 ? json_integer(p->pid) : json_null());
	(void)json_object_set_new(o, "via", json_string(way));
	return o;
}

static void set_file(json_t *o, const struct activity_file *f)
{
	if (f == NULL || f->is_nameless)
		(void)json_object_set_new(o, "key", json_null());
	else
		ctl_json_set_bytes(o, "key", f->name.len > 0 ? f->name.p : "", f->name.len);
	(void)json_object_set_new(o, "is_range", json_boolean(f != NULL && f->is_range));
}

static json_t *table_json(const struct summary_table *t, size_t rows_max)
{
	json_t *list = json_array();

	for (size_t i = 0; i < min_u64(t->n, rows_max); i++) {
		json_t *o = program_json(&t->at[i].program);

		set_file(o, t->at[i].has_file ? &t->at[i].file : NULL);
		(void)json_object_set_new(o, "per_second", rates_json(&t->at[i].rates));
		(void)json_array_append_new(list, o);
	}
	return list;
}

static json_t *locks_json(const struct summary *s, size_t rows_max)
{
	json_t *list = json_array();

	for (size_t i = 0; i < min_u64(s->n_locks, rows_max); i++) {
		const struct activity_lock *l = &s->locks[i];
		json_t *o = json_pack("{s:o, s:o, s:s, s:I}", "holder", program_json(&l->holder),
		                      "waiter", program_json(&l->waiter), "mode",
		                      l->is_shared ? "shared" : "exclusive", "waiting",
		                      (json_int_t)l->n_waiting);

		set_file(o, &l->file);
		(void)json_array_append_new(list, o);
	}
	return list;
}

json_t *top_json(const struct top_round *r, size_t rows_max)
{
	const struct summary *s = &r->summary;
	json_t *missing_nodes = json_array();

	for (const struct top_node *n = r->nodes; n < r->nodes + r->n_nodes; n++)
		if (n->state != TOP_NODE_ANSWERED)
			(void)json_array_append_new(missing_nodes, json_integer((json_int_t)n->id));
	return json_pack(
	        "{s:I, s:I, s:o, s:b, s:o, s:o, s:o, s:o}", "mounts", (json_int_t)s->n_mounts,
	        "missing_mounts", (json_int_t)count_silent_mounts(s) + s->n_omitted,
	        "missing_nodes", missing_nodes, "is_filtered", s->is_filtered, "per_second",
	        rates_json(&s->total), "locks", locks_json(s, rows_max), "programs",
	        table_json(&s->programs, rows_max), "files", table_json(&s->files, rows_max));
}
