/* The command 'raftctl log': lists who changed what, newest first. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/units.h"
#include "../core/failed.h"
#include "../core/pager.h"
#include "../core/layout.h"
#include "../keys/calls/point.h"
#include "../keys/calls/take_key.h"
#include "print.h"

#define RECENT_NS ((int64_t)NS_PER_S * 300 * 86400) /* older dates are printed with their year */
#define BUSY_NOTE "  (busy: intermediate versions were not kept)"
#define INDENT    "      " /* of the further lines of a change that is too long for the screen */
/* For a person, a longer author or program does not widen its column in the following lines. */
#define PADDED_WIDTH_MAX 16u

struct log {
	struct ctl *ctl;
	struct terminal terminal;
	bool with_patches;
	const struct past_stamp *stamp; /* of the command that is being printed */
	uint64_t lines;
	/* The widths of the author and program columns. Each grows to fit the longest text printed so far. */
	size_t author_width, program_width;
	/* How many commands of busy jobs were skipped since the last printed line. */
	uint64_t omitted;
	/* The start of the line "and N more": the number, date and author of the first skipped command. */
	struct buf omitted_line;
	struct rfs_err err;
};

/* ---- one line ---- */

static void put_column(const struct log *l, struct buf *b, const void *text, size_t len,
                       size_t *width)
{
	const size_t begin = b->len;
	size_t used;

	text_put_escaped(b, len > 0 ? text : "-", len > 0 ? len : 1);
	used = b->len - begin;
	if (l->terminal.is_for_person)
		used = layout_measure((const char *)b->data + begin, used);
	if (!l->terminal.is_for_person || used <= PADDED_WIDTH_MAX)
		*width = MAX(*width, used);
	buf_printf(b, "%*s  ", (int)(*width - MIN(*width, used)), "");
}

static void put_prefix(struct log *l, struct buf *b)
{
	const struct past_stamp *stamp = l->stamp;
	const bool is_recent = llabs((int64_t)clock_real_ns() - stamp->date_ns) < RECENT_NS;
	SCOPED(buf_free) struct buf author = {0};

	terminal_put(b, &l->terminal, TONE_ACCENT, "%4" PRIu64, stamp->index);
	buf_printf(b, "  %s  ",
	           shown_local_date(stamp->date_ns).text + (is_recent ? strlen("2026-") : 0));
	history_put_host_and_user(&author, stamp);
	put_column(l, b, author.data, author.len, &l->author_width);
	put_column(l, b, stamp->program.p, stamp->program.len, &l->program_width);
}

static void put_verb(const struct log *l, struct buf *b, enum history_verb verb)
{
	terminal_put(b, &l->terminal, ctl_tone_of_verb(verb), "%s", history_verb_name(verb));
	buf_printf(b, "  ");
}

/* Print `prefix` and `change` as one line, and free them. If that is too long for a person's screen, `change` begins
 * a new line, so that nothing is cut. */
static int print_change(const struct log *l, struct buf *prefix, struct buf *change)
{
	const char *left = (const char *)prefix->data, *right = (const char *)change->data;
	const size_t columns = l->terminal.columns;
	SCOPED(buf_free) struct buf out = {0};
	int rc;

	if (!l->terminal.is_for_person || layout_width(left) + layout_width(right) <= columns) {
		buf_printf(&out, "%s%s\n", left, right);
	} else {
		layout_put_wrapped(&out, "", INDENT, left, columns);
		layout_put_wrapped(&out, INDENT, INDENT "  ", right, columns);
	}
	rc = ctl_print_lines(l->ctl, &out, false);
	buf_free(prefix);
	buf_free(change);
	return rc;
}

static int print_text(struct log *l, const struct history_line *line, bool has_replaced,
                      size_t n_unlisted, const struct buf *patch)
{
	struct buf prefix = {0}, b = {0};
	int rc;

	put_prefix(l, &prefix);
	put_verb(l, &b, line->verb);
	history_line_put_path(&b, line);
	if (line->is_sampled)
		buf_printf(&b, BUSY_NOTE);
	else if (has_replaced)
		buf_printf(&b, "  (replaced)");
	else if (n_unlisted == HISTORY_LOG_MANY)
		buf_printf(&b, "  (with many files: --all lists them)");
	else if (n_unlisted > 0)
		buf_printf(&b, "  (with %zu files: --all lists them)", n_unlisted);
	buf_put_u8(&b, 0);
	rc = print_change(l, &prefix, &b);
	return rc == 0 ? ctl_print_patch(l->ctl, &l->terminal, patch) : rc;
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
	const struct past_stamp *stamp = l->stamp;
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

static int print_line(void *log, const struct history_line *line, bool has_replaced,
                      size_t n_unlisted)
{
	struct log *l = log;
	struct history_patch p = {0};
	int rc = 0;

	if (l->with_patches)
		rc = history_patch_make(l->ctl->cluster, line, true, NULL, &p, &l->err);
	if (rc == 0 && l->ctl->args.json)
		rc = print_json(l, line, &p.text);
	else if (rc == 0)
		rc = print_text(l, line, has_replaced, n_unlisted, &p.text);
	l->lines++;
	buf_free(&p.text);
	return rc;
}

/* ---- the changes of one command ---- */

/* Print "removed  500 files in app/" or "changed  app/db.conf and 12 more". */
static int print_summary(void *log, const struct history_log_summary *s)
{
	struct log *l = log;
	struct buf prefix = {0}, b = {0};

	put_prefix(l, &prefix);
	put_verb(l, &b, s->example->verb);
	if (s->is_uniform) {
		buf_printf(&b, "%zu files in ", s->n_names);
		text_put_escaped(&b, s->dir_len > 0 ? s->example->path : "/", MAX(s->dir_len, 1));
	} else {
		history_line_put_path(&b, s->example);
		buf_printf(&b, " and %zu more", s->n_names - 1);
	}
	buf_printf(&b, "%s", s->is_busy ? BUSY_NOTE : "");
	l->lines++;
	return print_change(l, &prefix, &b);
}

static int print_omitted(struct log *l)
{
	struct buf b = {0};

	if (l->omitted == 0)
		return 0;
	buf_printf(&b, "and %" PRIu64 " more from busy programs: --all lists them", l->omitted);
	l->omitted = 0;
	return print_change(l, &l->omitted_line, &b);
}

static int begin_command(void *log, const struct past_stamp *stamp, bool is_omitted)
{
	struct log *l = log;

	l->stamp = stamp;
	if (!is_omitted)
		return print_omitted(l);
	if (l->omitted++ == 0)
		put_prefix(l, &l->omitted_line);
	return 0;
}

/* ---- options and the main function ---- */

/* Read --since or --until, and pass it to `set`. */
static int take_bound(struct ctl *ctl, enum option_id option, struct history_log *log,
                      int (*set)(struct history_log *log, struct when bound))
{
	const char *text = ctl_args_option(&ctl->args, option);
	char age[64];
	struct when w;
	bool is_age; /* the text is a duration such as "2h", which means "2h-ago" here */
	int rc;

	if (text == NULL)
		return CTL_DONE;
	is_age = (size_t)snprintf(age, sizeof(age), "%s-ago", text) < sizeof(age) &&
	         when_parse(fs_str_of(age), 0, &w) && w.by == PAST_BY_DATE;
	if (ctl_parse_when(ctl, option, is_age ? age : text, &w) != CTL_DONE)
		return CTL_USAGE;
	rc = set(log, w);
	return rc == 0 ? CTL_DONE : ctl_point_failed(ctl, text, rc);
}

static int take_options(struct ctl *ctl, struct history_log *log)
{
	int status;

	log->by = ctl_args_option(&ctl->args, OPT_BY);
	if (ctl_has_option(ctl, OPT_ALL))
		log->form = HISTORY_LOG_ALL;
	else if (ctl_has_option(ctl, OPT_P) || ctl->args.json)
		log->form = HISTORY_LOG_LONG;
	if (ctl_take_number(ctl, OPT_N, &log->commands_max) != CTL_DONE)
		return CTL_USAGE;
	if ((status = take_bound(ctl, OPT_SINCE, log, history_log_set_since)) != CTL_DONE)
		return status;
	return take_bound(ctl, OPT_UNTIL, log, history_log_set_until);
}

static int log_run(struct ctl *ctl)
{
	char key[FS_PATH_BYTES_MAX + 1];
	struct log l = {ctl, .with_patches = ctl_has_option(ctl, OPT_P)};
	struct history_log log = {
	        .cluster = ctl->cluster,
	        .dialog = &ctl->dialog,
	        .key = key,
	        .to = PAST_NOW,
	        .compares_renames = l.with_patches,
	        .on_command = begin_command,
	        .on_line = print_line,
	        .on_summary = print_summary,
	        .ctx = &l,
	};
	struct past_status st;
	int status = ctl_take_folder(ctl, 0, key), rc;

	if (status != CTL_DONE || (status = terminal_detect(ctl, &l.terminal)) != CTL_DONE ||
	    (status = take_options(ctl, &log)) != CTL_DONE)
		return status;
	cluster_send_ahead(ctl->cluster, &(struct fs_op){.kind = FS_OP_ACCESS_GET});
	history_log_read_ahead(&log);
	if ((status = ctl_need_history(ctl, &st)) != CTL_DONE ||
	    (status = ctl_warn_of_off_dirs(ctl, key, &(bool){})) != CTL_DONE)
		return status;
	pager_begin(ctl);
	if ((rc = history_log_read(&log)) == 0)
		rc = print_omitted(&l);
	buf_free(&l.omitted_line);
	ctl_warn_of_former_off_paths(ctl, &log.off_paths);
	text_list_free(&log.off_paths);
	if (l.err.code != 0)
		return ctl_error(ctl, CTL_NO, "%s", l.err.msg);
	if (rc == -ENOENT)
		return ctl_error(ctl, CTL_NO, "%s: no such key, either now or in the history", key);
	if (rc < 0)
		return rc == -EPIPE ? CTL_DONE : ctl_past_failed(ctl, key, rc, false);
	if (ctl->args.json)
		(void)puts(l.lines > 0 ? "\n]" : "[]");
	else if (!log.is_cut && log.from == 0 && (log.since_ns != 0 || l.lines == 0) &&
	         (isatty(STDERR_FILENO) || pager_is_running()))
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
        TERMINAL_OPTIONS,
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
        "minute. On a terminal, the output goes to $PAGER, or to less.\n"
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
};
