/* Filters the groups of the history, and turns each into the lines of the log. */
#include "log.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../base/text.h"
#include "../../base/units.h"
#include "../../cluster/dirs.h"
#include "author.h"
#include "spans.h"

/* HISTORY_LOG_SHORT sums up a command or a directory with more names than this. */
#define LINES_MAX 3u
/* HISTORY_LOG_LONG lists a new or removed directory file by file if that takes at most this many lines. */
#define LISTED_MAX 8u
/* When counting the files in a directory for a summary line, stop at this number. */
#define COUNTED_MAX 1000u
#define BUSY_JOBS   16u
/* A busy job gets at most one line in this time, which is just under a minute. */
#define BUSY_NS    (50 * (int64_t)NS_PER_S)
#define HAS_ENOUGH 1

struct log_reader {
	const struct history_log *log;
	struct history_spans *spans;
	bool has_seen_change; /* also one that is not listed */
	uint64_t n_commands;
	struct {
		uint64_t job;
		int64_t date_ns;
	} busy[BUSY_JOBS]; /* the busy jobs that were listed last, and when they ran */
	size_t n_busy;
};

/* ---- directories and renames ---- */

/* List a new or removed directory, and the names in it if they are few. */
static int list_tree(const struct history_log *log, const struct history_line *dir)
{
	size_t listed_max = SIZE_MAX, counted_max = SIZE_MAX;
	struct history_listing all = {0};
	int rc;

	if (log->form == HISTORY_LOG_SHORT) {
		listed_max = LINES_MAX;
		counted_max = COUNTED_MAX;
	} else if (log->form == HISTORY_LOG_LONG) {
		listed_max = counted_max = LISTED_MAX;
	}
	history_listing_add(&all, dir);
	rc = history_listing_expand(log->cluster, &all, counted_max, log->dialog);
	if (rc == -E2BIG)
		rc = log->on_line(log->ctx, dir, false, HISTORY_LOG_MANY);
	else if (rc == 0 && all.n > listed_max)
		rc = log->on_line(log->ctx, dir, false, all.n - 1);
	else
		for (size_t i = 0; i < all.n && rc == 0; i++)
			rc = log->on_line(log->ctx, &all.at[i], false, 0);
	history_listing_free(&all);
	return rc;
}

static int list_rename(const struct history_log *log, const struct history_group *g,
                       const struct history_line *line)
{
	struct history_line renamed = *line;

	renamed.before = line->after;
	for (size_t i = 0; log->compares_renames && i < g->n_lines; i++) {
		const struct history_line *source = &g->lines[i];

		if (source->verb == HISTORY_MOVED_AWAY && source->other == line->path) {
			renamed.before = source->before;
			renamed.from = source->from;
		}
	}
	return log->on_line(log->ctx, &renamed, line->before.ino != 0, 0);
}

/* The state of a search for the other half of a rename. `raftctl log KEY` sees only one half if the file was moved into
 * or out of KEY. */
struct other_name {
	struct history_line line;
	char *path;
};

static int match_other_name(const struct past_change *c, void *ctx)
{
	struct other_name *o = ctx;
	struct history_line *line = &o->line;

	if (line->verb == HISTORY_REMOVED && c->after.ino == line->before.ino &&
	    c->before.ino != c->after.ino) {
		line->other = line->path;
		line->path = o->path = mem_strndup(c->path.p, c->path.len);
		line->after = c->after;
	} else if (line->verb == HISTORY_CREATED && c->before.ino == line->after.ino &&
	           c->after.ino == 0) {
		line->other = o->path = mem_strndup(c->old_path.p, c->old_path.len);
		line->before = c->before;
	} else {
		return 0;
	}
	line->verb = HISTORY_RENAMED;
	return HAS_ENOUGH;
}

/* List the creation or removal of a file.
 *
 * To `raftctl log KEY`, a move into or out of KEY also looks like a creation or removal. But the inode of a moved file
 * exists both before and after the change. For such a file, find its other name in the whole tree, and list a
 * rename. */
static int list_new_or_removed(const struct history_log *log, const struct history_group *g,
                               const struct history_line *line)
{
	const struct fs_attr *attr = history_line_attr(line);
	const uint64_t other_point = line->verb == HISTORY_REMOVED ? line->to : line->from;
	const struct fs_op op = {FS_OP_GETATTR, .ino = attr->ino, .at = cluster_at(other_point)};
	const struct history_query whole_tree = {"", line->from, .to = line->to};
	struct other_name o = {.line = *line};
	int rc;

	if (log->key[0] != '\0' && g->n_lines == 1 && cluster_ask(log->cluster, &op, NULL) == 0)
		(void)history_read_changes(log->cluster, &whole_tree, match_other_name, &o);
	if (o.path == NULL && S_ISDIR(attr->mode))
		rc = list_tree(log, line);
	else
		rc = log->on_line(log->ctx, &o.line, false, 0);
	free(o.path);
	return rc;
}

/* ---- the changes of one command ---- */

static bool is_by(const struct past_stamp *stamp, const char *by)
{
	uint64_t uid;

	if (strncmp(by, "uid:", 4) == 0 && text_to_number(by + 4, &uid))
		return stamp->has_uid && stamp->uid == uid;
	return fs_str_cmp(stamp->author, fs_str_of(by)) == 0 ||
	       (by[0] != '\0' && fs_str_cmp(history_user_name(stamp), fs_str_of(by)) == 0);
}

static bool is_busy(const struct history_group *g)
{
	for (size_t i = 0; i < g->n_lines; i++)
		if (g->lines[i].is_sampled)
			return true;
	return false;
}

/* Whether to omit the command `g` from the log. A script that overwrites files all the time would flood the log, so it
 * gets only one line in each BUSY_NS. If this returns false for such a script, it also records the date of `g`. */
static bool repeats_busy_job(struct log_reader *r, const struct history_group *g)
{
	if (g->stamp.job == 0 || !is_busy(g))
		return false;
	for (size_t i = 0; i < BUSY_JOBS; i++)
		if (r->busy[i].job == g->stamp.job &&
		    llabs(r->busy[i].date_ns - g->stamp.date_ns) < BUSY_NS)
			return true;
	r->busy[r->n_busy % BUSY_JOBS].job = g->stamp.job;
	r->busy[r->n_busy++ % BUSY_JOBS].date_ns = g->stamp.date_ns;
	return false;
}

/* Returns the length of the longest directory prefix, including its final slash, that all paths in `g` share. */
static size_t common_dir_len(const struct history_group *g)
{
	const char *first = g->lines[0].path, *last = g->lines[g->n_lines - 1].path;
	size_t len = 0;

	for (size_t i = 0; first[i] != '\0' && first[i] == last[i]; i++)
		if (first[i] == '/')
			len = i + 1;
	return len;
}

static struct history_log_summary sum_up_group(const struct history_group *g, size_t n_names)
{
	const enum history_verb verb = g->lines[0].verb;
	struct history_log_summary s = {.n_names = n_names,
	                                .is_uniform =
	                                        verb == HISTORY_CREATED || verb == HISTORY_REMOVED,
	                                .dir_len = common_dir_len(g),
	                                .is_busy = is_busy(g)};

	for (const struct history_line *line = g->lines; line < g->lines + g->n_lines; line++) {
		s.is_uniform &= line->verb == verb && !S_ISDIR(history_line_attr(line)->mode);
		if (line->verb == HISTORY_MOVED_AWAY)
			continue;
		if (s.example == NULL ||
		    (s.example->verb == HISTORY_ATTRIBUTES && line->verb != HISTORY_ATTRIBUTES))
			s.example = line;
	}
	return s;
}

static int list_lines(const struct history_log *log, const struct history_group *g)
{
	size_t n = 0;
	int rc = 0;

	for (size_t i = 0; i < g->n_lines; i++)
		n += g->lines[i].verb != HISTORY_MOVED_AWAY;
	if (log->form == HISTORY_LOG_SHORT && n > LINES_MAX) {
		const struct history_log_summary summary = sum_up_group(g, n);

		return log->on_summary(log->ctx, &summary);
	}
	for (const struct history_line *line = g->lines; line < g->lines + g->n_lines && rc == 0;
	     line++) {
		if (line->verb == HISTORY_CREATED || line->verb == HISTORY_REMOVED)
			rc = list_new_or_removed(log, g, line);
		else if (line->verb == HISTORY_RENAMED)
			rc = list_rename(log, g, line);
		else if (line->verb != HISTORY_MOVED_AWAY)
			rc = log->on_line(log->ctx, line, false, 0);
	}
	return rc;
}

/* The log shows each command with the log index and the time of its last change. That change must be looked up in the
 * history, because `g` does not include changes to other keys or changes after log->to. */
static int find_last_change(struct log_reader *r, const struct history_group *g,
                            struct past_stamp *stamp)
{
	struct history_span span;
	int rc;

	*stamp = g->stamp;
	if (g->stamp.job == 0)
		return 0;
	rc = history_spans_find_command(r->spans, &g->stamp, 0, HISTORY_REACH_NS, &span);
	stamp->index = span.last;
	stamp->date_ns = span.last_ns;
	return rc;
}

static bool is_wanted(const struct history_log *log, const struct past_stamp *stamp)
{
	return stamp->date_ns >= log->since_ns && stamp->index > log->from &&
	       stamp->index <= log->to && (log->by == NULL || is_by(stamp, log->by));
}

static int list_group(const struct history_group *g, void *reader)
{
	struct log_reader *r = reader;
	const struct history_log *log = r->log;
	struct past_stamp stamp;
	int rc;

	r->has_seen_change = true;
	if (!is_wanted(log, &g->stamp))
		return 0;
	if ((rc = find_last_change(r, g, &stamp)) != 0)
		return rc;
	if (log->form == HISTORY_LOG_SHORT && repeats_busy_job(r, g))
		return log->on_command(log->ctx, &stamp, true);
	if ((rc = log->on_command(log->ctx, &stamp, false)) != 0 || (rc = list_lines(log, g)) != 0)
		return rc;
	return ++r->n_commands == log->commands_max ? HAS_ENOUGH : 0;
}

/* ---- the whole log ---- */

static int find_bound(struct cluster *cluster, const struct when *w, uint64_t *index)
{
	struct past_point found;
	const int rc = cluster_ask_point(cluster, w, &found);

	if (rc == 0)
		*index = w->by == PAST_BY_INDEX ? w->value : found.stamp.index;
	return rc;
}

int history_log_set_since(struct history_log *log, struct when since)
{
	int rc;

	if (since.by == PAST_BY_DATE) {
		log->since_ns = (int64_t)since.value;
		since.span_ns = 0;
	}
	rc = find_bound(log->cluster, &since, &log->from);
	return rc == RFS_ENOTKEPT ? 0 : rc;
}

int history_log_set_until(struct history_log *log, struct when until)
{
	return find_bound(log->cluster, &until, &log->to);
}

static struct history_query query_of_log(struct history_log *log)
{
	return (struct history_query){log->key, log->from, log->to,
	                              .has_scratch = log->form == HISTORY_LOG_ALL,
	                              .off_paths = &log->off_paths};
}

void history_log_read_ahead(struct history_log *log)
{
	const struct history_query q = query_of_log(log);

	history_read_groups_ahead(log->cluster, &q);
}

static void expect_groups(struct reader page, void *reader)
{
	const struct log_reader *r = reader;
	const uint64_t most = r->log->commands_max;

	if (r->log->by == NULL)
		history_spans_expect(r->spans, page, most != 0 ? most - r->n_commands : SIZE_MAX);
}

int history_log_read(struct history_log *log)
{
	struct log_reader r = {log, .spans = history_spans_new(log->cluster, log->dialog)};
	struct history_query q = query_of_log(log);
	struct fs_attr attr;
	int rc;

	q.hides_reports = true;
	q.preview = expect_groups;
	q.preview_ctx = &r;
	rc = history_read_groups(log->cluster, &q, list_group, &r);
	history_spans_free(r.spans);
	log->is_cut = rc == HAS_ENOUGH;
	if (rc < 0)
		return rc;
	if (r.has_seen_change || log->from != 0 || log->to != PAST_NOW)
		return 0;
	/* The whole history has no change of the key, so the key may be mistyped. */
	rc = cluster_resolve(log->cluster, log->key, strlen(log->key), &attr);
	return rc == -ENOTDIR || rc == -ELOOP ? -ENOENT : rc;
}
