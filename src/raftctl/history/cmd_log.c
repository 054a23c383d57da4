/* The command 'raftctl log': lists who changed what, newest first. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../base/units.h"
#include "../../cluster/dirs.h"
#include "../core/failed.h"
#include "../keys/calls/operands.h"
#include "../keys/calls/point.h"
#include "../keys/calls/take_key.h"
#include "print.h"

/* A command that changed more names than this is printed as one summary line. */
#define LINES_MAX 3u
/* With --json or -p, a new or removed directory is listed file by file if that takes at most this many lines. --all
 * lifts the limit. */
#define LISTED_MAX 8u
/* When counting the files in a directory for a summary line, stop at this number. */
#define COUNTED_MAX 1000u
#define BUSY_JOBS   16u
/* A job (a script, service or terminal) is *busy* if it overwrites files so often that the history keeps only one
 * version a minute. The log prints at most one line for a busy job in each BUSY_NS, which is just under a minute. */
#define BUSY_NS    (50 * (int64_t)NS_PER_S)
#define RECENT_NS  ((int64_t)NS_PER_S * 300 * 86400) /* older dates are printed with their year */
#define HAS_ENOUGH 1

struct log {
	struct ctl *ctl;
	char key[FS_PATH_BYTES_MAX + 1];
	struct history_query query;
	int64_t since_ns;
	const char *by;
	uint64_t groups_max;
	bool with_patches, lists_all;
	/* Print the short form, with summaries. It is off with --all, -p and --json. */
	bool sums_up;
	struct history_spans *spans;

	const struct history_group *group; /* the changes that are being printed */
	/* The author, log index and date that the lines of `group` show. take_group() sets them. */
	struct past_stamp stamp;
	uint64_t seen, groups, lines;
	/* The widths of the author and program columns. Each grows to fit the longest text printed so far. */
	size_t author_width, program_width;
	struct {
		uint64_t job;
		int64_t date_ns;
	} busy[BUSY_JOBS]; /* the busy jobs that were printed last, and when they ran */
	size_t n_busy;
	/* How many commands of busy jobs were skipped since the last printed line. */
	uint64_t omitted;
	/* The start of the line "and N more": the number, date and author of the first skipped command. */
	struct buf omitted_line;
	struct rfs_err err;
};

/* ---- one line ---- */

static void put_column(struct buf *b, const void *text, size_t len, size_t *width)
{
	const size_t begin = b->len;

	text_put_escaped(b, len > 0 ? text : "-", len > 0 ? len : 1);
	*width = MAX(*width, b->len - begin);
	buf_printf(b, "%*s  ", (int)(*width - (b->len - begin)), "");
}

static void put_prefix(struct log *l, struct buf *b)
{
	const struct past_stamp *stamp = &l->stamp;
	const bool is_recent = llabs((int64_t)clock_real_ns() - stamp->date_ns) < RECENT_NS;
	struct buf author = {0};

	buf_printf(b, "%4" PRIu64 "  %s  ", stamp->index,
	           shown_local_date(stamp->date_ns).text + (is_recent ? strlen("2026-") : 0));
	history_put_host_and_user(&author, stamp);
	put_column(b, author.data, author.len, &l->author_width);
	put_column(b, stamp->program.p, stamp->program.len, &l->program_width);
	buf_free(&author);
}

static const char busy_note[] = "  (busy: intermediate versions were not kept)";

static int print_text(struct log *l, const struct history_line *line, const char *note,
                      const struct buf *patch)
{
	struct buf b = {0};
	int rc;

	put_prefix(l, &b);
	buf_printf(&b, "%s  ", history_verb_name(line->verb));
	history_line_put_path(&b, line);
	buf_printf(&b, "%s\n", line->is_sampled ? busy_note : note);
	buf_put(&b, patch->data, patch->len);
	rc = ctl_print_lines(l->ctl, &b, true);
	buf_free(&b);
	return rc;
}

static void set_name(json_t *o, const char *field, struct fs_str name)
{
	if (name.len > 0)
		ctl_json_set_bytes(o, field, name.p, name.len);
	else
		(void)json_object_set_new(o, field, json_null());
}

static int print_json(const struct log *l, const struct history_line *line, const struct buf *patch)
{
	const struct past_stamp *stamp = &l->stamp;
	json_t *o = json_pack("{s:I, s:s, s:n, s:o?}", "index", (json_int_t)stamp->index, "time",
	                      shown_date(stamp->date_ns / (int64_t)NS_PER_S).text, "author", "uid",
	                      stamp->has_uid ? json_integer(stamp->uid) : NULL);

	set_name(o, "author", stamp->author);
	set_name(o, "user", history_user_name(stamp));
	set_name(o, "program", stamp->program);
	(void)json_object_set_new(
	        o, "job", stamp->job != 0 ? json_sprintf("%016" PRIx64, stamp->job) : json_null());
	(void)json_object_update_new(o, ctl_line_json(line));
	(void)json_object_update_new(
	        o, json_pack("{s:b, s:I, s:o?}", "sampled", line->is_sampled, "from",
	                     (json_int_t)line->from, "to",
	                     line->to != PAST_NOW ? json_integer((json_int_t)line->to) : NULL));
	if (l->with_patches)
		ctl_json_set_bytes(o, "diff", patch->data, patch->len);
	return ctl_print_item(l->ctl, o, l->lines);
}

static int print_line(struct log *l, const struct history_line *line, const char *note)
{
	struct history_patch p = {0};
	int rc = l->with_patches
	                 ? history_patch_make(l->ctl->cluster, line, true, NULL, &p, &l->err)
	                 : 0;

	if (rc == 0)
		rc = l->ctl->args.json ? print_json(l, line, &p.text)
		                       : print_text(l, line, note, &p.text);
	l->lines++;
	buf_free(&p.text);
	return rc;
}

/* ---- directories and renames ---- */

/* Print a new or removed directory, and the names in it if they are few. */
static int print_tree(struct log *l, const struct history_line *dir)
{
	const size_t most = l->sums_up ? LINES_MAX : l->lists_all ? SIZE_MAX : LISTED_MAX;
	struct history_listing all = {0};
	char note[64] = "  (with many files: --all lists them)";
	bool is_large;
	int rc;

	history_listing_add(&all, dir);
	rc = history_listing_expand(l->ctl->cluster, &all, l->sums_up ? COUNTED_MAX : most,
	                            &l->ctl->dialog);
	is_large = rc == -E2BIG || (rc == 0 && all.n > most);
	if (rc == 0)
		(void)snprintf(note, sizeof(note), "  (with %zu files: --all lists them)",
		               all.n - 1);
	for (size_t i = 0; i < all.n && rc == 0 && !is_large; i++)
		rc = print_line(l, &all.at[i], "");
	history_listing_free(&all);
	return is_large ? print_line(l, dir, note) : rc;
}

static int print_rename(struct log *l, const struct history_line *line)
{
	struct history_line renamed = *line;

	renamed.before = line->after;
	for (size_t i = 0; l->with_patches && i < l->group->n_lines; i++) {
		const struct history_line *source = &l->group->lines[i];

		if (source->verb == HISTORY_MOVED_AWAY && source->other == line->path) {
			renamed.before = source->before;
			renamed.from = source->from;
		}
	}
	return print_line(l, &renamed, line->before.ino != 0 ? "  (replaced)" : "");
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

/* Print the creation or removal of a file.
 *
 * To `raftctl log KEY`, a move into or out of KEY also looks like a creation or removal. But the inode of a moved file
 * exists both before and after the change. For such a file, find its other name in the whole tree, and print a
 * rename. */
static int print_new_or_removed(struct log *l, const struct history_line *line)
{
	const struct fs_op op = {
	        FS_OP_GETATTR, .ino = history_line_attr(line)->ino,
	        .at = cluster_at(line->verb == HISTORY_REMOVED ? line->to : line->from)};
	struct other_name o = {.line = *line};
	int rc;

	if (l->key[0] != '\0' && l->group->n_lines == 1 &&
	    cluster_ask(l->ctl->cluster, &op, NULL) == 0)
		(void)history_read_changes(l->ctl->cluster,
		                           &(struct history_query){"", line->from, .to = line->to},
		                           match_other_name, &o);
	rc = o.path == NULL && S_ISDIR(history_line_attr(line)->mode) ? print_tree(l, line)
	                                                              : print_line(l, &o.line, "");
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
static bool repeats_busy_job(struct log *l, const struct history_group *g)
{
	if (g->stamp.job == 0 || !is_busy(g))
		return false;
	for (size_t i = 0; i < BUSY_JOBS; i++)
		if (l->busy[i].job == g->stamp.job &&
		    llabs(l->busy[i].date_ns - g->stamp.date_ns) < BUSY_NS)
			return true;
	l->busy[l->n_busy % BUSY_JOBS].job = g->stamp.job;
	l->busy[l->n_busy++ % BUSY_JOBS].date_ns = g->stamp.date_ns;
	return false;
}

static int print_omitted(struct log *l)
{
	int rc;

	if (l->omitted == 0)
		return 0;
	buf_printf(&l->omitted_line, "and %" PRIu64 " more from busy programs: --all lists them\n",
	           l->omitted);
	rc = ctl_print_lines(l->ctl, &l->omitted_line, true);
	buf_clear(&l->omitted_line);
	l->omitted = 0;
	return rc;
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

/* Print "removed  500 files in app/" or "changed  app/db.conf and 12 more" for `n` names. */
static int print_summary(struct log *l, size_t n)
{
	const struct history_group *g = l->group;
	const struct history_line *shown = NULL;
	const size_t dir_len = common_dir_len(g);
	bool is_uniform =
	        g->lines[0].verb == HISTORY_CREATED || g->lines[0].verb == HISTORY_REMOVED;
	struct buf b = {0};
	int rc;

	for (const struct history_line *line = g->lines; line < g->lines + g->n_lines; line++) {
		is_uniform &=
		        line->verb == g->lines[0].verb && !S_ISDIR(history_line_attr(line)->mode);
		if (line->verb != HISTORY_MOVED_AWAY &&
		    (shown == NULL ||
		     (shown->verb == HISTORY_ATTRIBUTES && line->verb != shown->verb)))
			shown = line;
	}
	shown = shown != NULL ? shown : g->lines;
	put_prefix(l, &b);
	buf_printf(&b, "%s  ", history_verb_name(shown->verb));
	if (is_uniform) {
		buf_printf(&b, "%zu files in ", n);
		text_put_escaped(&b, dir_len > 0 ? shown->path : "/", MAX(dir_len, 1));
	} else {
		history_line_put_path(&b, shown);
		buf_printf(&b, " and %zu more", n - 1);
	}
	buf_printf(&b, "%s\n", is_busy(g) ? busy_note : "");
	rc = ctl_print_lines(l->ctl, &b, true);
	l->lines++;
	buf_free(&b);
	return rc;
}

static int print_lines(struct log *l, const struct history_group *g)
{
	size_t n = 0;
	int rc = 0;

	for (size_t i = 0; i < g->n_lines; i++)
		n += g->lines[i].verb != HISTORY_MOVED_AWAY;
	if (l->sums_up && n > LINES_MAX)
		return print_summary(l, n);
	for (const struct history_line *line = g->lines; line < g->lines + g->n_lines && rc == 0;
	     line++) {
		if (line->verb == HISTORY_CREATED || line->verb == HISTORY_REMOVED)
			rc = print_new_or_removed(l, line);
		else if (line->verb == HISTORY_RENAMED)
			rc = print_rename(l, line);
		else if (line->verb != HISTORY_MOVED_AWAY)
			rc = print_line(l, line, "");
	}
	return rc;
}

/* Prepare to print the command `g`: set l->group and l->stamp. The log shows each command with the log index and the
 * time of its last change. That change must be looked up in the history, because `g` does not include changes to other
 * keys or changes after --until. */
static int take_group(struct log *l, const struct history_group *g)
{
	struct history_span span;
	int rc;

	l->group = g;
	l->stamp = g->stamp;
	if (g->stamp.job == 0)
		return 0;
	rc = history_spans_find_command(l->spans, &g->stamp, 0, HISTORY_REACH_NS, &span);
	l->stamp.index = span.last;
	l->stamp.date_ns = span.last_ns;
	return rc;
}

static void expect_groups(struct reader page, void *log)
{
	const struct log *l = log;

	if (l->by == NULL)
		history_spans_expect(l->spans, page,
		                     l->groups_max != 0 ? l->groups_max - l->groups : SIZE_MAX);
}

static int print_group(const struct history_group *g, void *ctx)
{
	struct log *l = ctx;
	int rc;

	l->seen++;
	if (g->stamp.date_ns < l->since_ns || g->stamp.index <= l->query.from ||
	    g->stamp.index > l->query.to || (l->by != NULL && !is_by(&g->stamp, l->by)))
		return 0;
	if ((rc = take_group(l, g)) != 0)
		return rc;
	if (l->sums_up && repeats_busy_job(l, g)) {
		if (l->omitted++ == 0)
			put_prefix(l, &l->omitted_line);
		return 0;
	}
	if ((rc = print_omitted(l)) == 0)
		rc = print_lines(l, g);
	return rc == 0 && ++l->groups == l->groups_max ? HAS_ENOUGH : rc;
}

/* ---- options and the main function ---- */

/* Turn --since or --until into a log index. --since may lie before the beginning of the history. */
static int take_bound(struct log *l, enum option_id option, bool is_since, uint64_t *index)
{
	const char *text = ctl_args_option(&l->ctl->args, option);
	char age[64];
	struct past_point found;
	struct when w;
	bool is_age; /* the text is a duration such as "2h", which means "2h-ago" here */
	int rc;

	if (text == NULL)
		return CTL_DONE;
	is_age = (size_t)snprintf(age, sizeof(age), "%s-ago", text) < sizeof(age) &&
	         when_parse(fs_str_of(age), 0, &w) && w.by == PAST_BY_DATE;
	rc = ctl_parse_when(l->ctl, option, is_age ? age : text, &w);
	if (rc != CTL_DONE)
		return rc;
	if (is_since && w.by == PAST_BY_DATE) {
		l->since_ns = (int64_t)w.value;
		w.span_ns = 0;
	}
	rc = cluster_ask_point(l->ctl->cluster, &w, &found);
	if (rc == 0)
		*index = w.by == PAST_BY_INDEX ? w.value : found.stamp.index;
	return rc == 0 || (is_since && rc == RFS_ENOTKEPT) ? CTL_DONE
	                                                   : ctl_point_failed(l->ctl, text, rc);
}

static int take_options(struct log *l)
{
	const struct ctl_args *a = &l->ctl->args;
	int status = ctl_take_folder(l->ctl, 0, l->key);

	l->by = ctl_args_option(a, OPT_BY);
	l->with_patches = ctl_has_option(l->ctl, OPT_P);
	l->lists_all = ctl_has_option(l->ctl, OPT_ALL);
	l->sums_up = !l->lists_all && !l->with_patches && !a->json;
	l->query = (struct history_query){l->key, 0, PAST_NOW, .has_scratch = l->lists_all};
	if (status != CTL_DONE)
		return status;
	if (ctl_take_number(l->ctl, OPT_N, &l->groups_max) != CTL_DONE)
		return CTL_USAGE;
	status = take_bound(l, OPT_SINCE, true, &l->query.from);
	return status != CTL_DONE ? status : take_bound(l, OPT_UNTIL, false, &l->query.to);
}

/* If the whole history has no change of the key, check that the key exists: it may be mistyped. */
static int check_known(struct log *l)
{
	struct fs_attr attr;
	int rc;

	if (l->seen > 0 || l->query.from != 0 || l->query.to != PAST_NOW)
		return 0;
	rc = cluster_resolve(l->ctl->cluster, l->key, strlen(l->key), &attr);
	return rc == -ENOTDIR || rc == -ELOOP ? -ENOENT : rc;
}

static int log_run(struct ctl *ctl)
{
	struct log l = {.ctl = ctl};
	struct past_status st;
	int status = take_options(&l), rc;

	if (status != CTL_DONE)
		return status;
	cluster_send_ahead(ctl->cluster, &(struct fs_op){.kind = FS_OP_ACCESS_GET});
	history_read_groups_ahead(ctl->cluster, &l.query);
	if ((status = ctl_need_history(ctl, &st)) != CTL_DONE ||
	    (status = ctl_warn_of_off_dirs(ctl, l.key)) != CTL_DONE)
		return status;
	l.spans = history_spans_new(ctl->cluster, &ctl->dialog);
	l.query.hides_reports = true;
	l.query.preview = expect_groups;
	l.query.preview_ctx = &l;
	rc = history_read_groups(ctl->cluster, &l.query, print_group, &l);
	if (rc == 0)
		rc = print_omitted(&l);
	history_spans_free(l.spans);
	buf_free(&l.omitted_line);
	if (rc == 0)
		rc = check_known(&l);
	if (l.err.code != 0)
		return ctl_error(ctl, CTL_NO, "%s", l.err.msg);
	if (rc == -ENOENT)
		return ctl_error(ctl, CTL_NO, "%s: no such key, either now or in the history",
		                 l.key);
	if (rc < 0)
		return rc == -EPIPE ? CTL_DONE : ctl_past_failed(ctl, l.key, rc, false);
	if (ctl->args.json)
		(void)puts(l.lines > 0 ? "\n]" : "[]");
	else if (rc == 0 && l.query.from == 0 && (l.since_ns != 0 || l.lines == 0) &&
	         isatty(STDERR_FILENO))
		ctl_warn(ctl, "the history goes back to %s", shown_local_date(st.oldest_ns).text);
	return CTL_DONE;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_P, "also show the differences, as 'raftctl diff' does"),
        OPTION_OF(OPERAND_POINT, OPT_SINCE, "POINT",
                  "only later changes: 2h, yesterday, 2026-12-24, 1207 or a snapshot"),
        OPTION_OF(OPERAND_POINT, OPT_UNTIL, "POINT", "only changes up to this point"),
        OPTION_OF(OPERAND_CERT, OPT_BY, "AUTHOR",
                  "only changes by this host, certificate or user: web1, deploy, uid:1000"),
        OPTION_NUMBER(OPT_N, "COUNT", 1, UINT64_MAX, "only the newest COUNT changes"),
        OPTION_FLAG(OPT_ALL, "list every name instead of summaries, including editor swap files"),
        {0},
};

static const char details[] =
        "  raftctl log app/\n"
        "  raftctl log app/db.conf -p -n 1\n"
        "  raftctl log --since 2h --by web1\n"
        "\n"
        "Lists the commands that changed KEY or a key below it, newest first: number, local\n"
        "time, host and user, program, action, and key. The action is created, changed, removed,\n"
        "renamed or attributes. KEY may be a removed key. A command, such as a save in an editor\n"
        "or 'rm *', has the same number for all its keys; 'raftctl undo' accepts that number. A\n"
        "command that changed more than 3 names is summarized. A program that overwrites files\n"
        "so often that some versions are not kept is marked as busy, and gets one line per\n"
        "minute.\n"
        "\n"
        "With --json: an array with an object for each name: index, time, author, uid, user,\n"
        "program, job, action, key, old_key, type, sampled, and the points from and to; with -p\n"
        "also diff.\n"
        "\n"
        "Exit codes: 0 listed; 1 no such key, or the history is off; 2 wrong usage; 3 no\n"
        "answer from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_log = {
        .name = "log",
        .operands = "[KEY]",
        .summary = "list who changed what, and when",
        .details = details,
        .operands_max = 1,
        .options = options,
        .run = log_run,
        .kinds = {OPERAND_KEY},
        .find_operand = operand_find_key,
};
