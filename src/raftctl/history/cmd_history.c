/* The command 'raftctl history': shows and sets what the history keeps. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/units.h"
#include "../../cluster/dirs.h"
#include "../../history/settings.h"
#include "../../status/history_loss.h"
#include "../core/confirm.h"
#include "../core/failed.h"
#include "../core/offer.h"
#include "../keys/calls/condition.h"
#include "../keys/calls/point.h"
#include "../keys/calls/take_key.h"
#include "cmd_destroy.h"

/* Shortening --keep below this needs a confirmation, because the user has probably mistaken the unit. */
#define SHORT_KEEP_S 86400u
#define DIRS_SHOWN   10u

static const struct {
	int code;
	const char *text;
} reasons[] = {
        {-E2BIG, "contains more than 50,000 files and directories, too many to get its own history "
                 "mode. Set the mode on an empty directory, and move the files into it"},
        {-EXDEV,
         "cannot have its own history mode: a file in it has a hard link outside the directory. "
         "Find the file in a mount with 'find -type f -links +1', and replace it with a copy"},
        {-EUSERS, "the limit of 1,024 directories with access rules or their own history mode is "
                  "reached. Remove a mode with 'raftctl history inherit DIR'"},
        {-ENOTDIR, "a component of this path is a file, but only directories can have a history "
                   "mode. Move the file into a directory of its own"},
};

/* If the error `rc` is in `reasons`, print why the history mode cannot be set, and return CTL_NO. Otherwise return
 * CTL_DONE. */
static int explain_refusal(struct ctl *ctl, const char *what, int rc)
{
	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (reasons[i].code == rc)
			return ctl_error(ctl, CTL_NO, "%s: %s", what, reasons[i].text);
	return CTL_DONE;
}

static int change_history(struct ctl *ctl, const char *what, const struct fs_op *op)
{
	struct fs_result result;
	const int rc = cluster_ask(ctl->cluster, op, &result),
	          status = explain_refusal(ctl, what, rc);

	if (status != CTL_DONE)
		return status;
	if (rc == -EOPNOTSUPP)
		return ctl_past_failed(ctl, what, rc, true);
	return ctl_finish_change(ctl, what, rc, &result, NULL);
}

/* ---- limits ---- */

/* Append to `out` a warning that says which old versions the new value of --keep would delete. Appends nothing if the
 * change is harmless. */
static void put_loss_by_age(struct ctl *ctl, const struct past_status *st, const char *keep,
                            uint64_t keep_s, struct buf *out)
{
	const int64_t limit_ns = (int64_t)clock_real_ns() - (int64_t)keep_s * (int64_t)NS_PER_S;
	const bool loses_now =
	        keep_s < st->keep_s && history_has_versions_before(ctl->cluster, st, limit_ns);
	const int digits = (int)strspn(keep, "0123456789.");
	char a[WHEN_TEXT_BYTES], b[WHEN_TEXT_BYTES];

	if (!loses_now && (keep_s >= st->keep_s || keep_s >= SHORT_KEEP_S))
		return;
	buf_printf(out, " --keep %s shortens the history from %s to %s.", keep,
	           when_format_duration(st->keep_s, a), when_format_duration(keep_s, b));
	if (loses_now)
		buf_printf(out, " The old versions from %s to %s will be permanently deleted",
		           shown_local_date(st->oldest_ns).text, shown_local_date(limit_ns).text);
	else
		buf_printf(out, " Each old version will be permanently deleted after %s", b);
	buf_printf(out, "%s.", st->n_names > 0 ? ", except in snapshots" : "");
	if (strcmp(keep + digits, "m") == 0)
		buf_printf(out, " If you meant months, use %.*smo.", digits, keep);
}

static void put_loss_by_size(const struct past_status *st, uint64_t bytes_max, struct buf *out)
{
	if (bytes_max >= st->bytes || bytes_max >= st->bytes_max)
		return;
	buf_printf(out,
	           " --bytes shrinks the history from %s to %s. The oldest versions will be "
	           "permanently deleted%s.",
	           shown_size(st->bytes).text, shown_size(bytes_max).text,
	           st->n_names > 0 ? ", except in snapshots" : "");
}

/* Ask the user before setting limits that would delete old versions. A limit that is passed as 0 is not changed.
 * Returns an exit code. */
static int confirm_limits(struct ctl *ctl, const char *keep, uint64_t keep_s, uint64_t bytes_max)
{
	struct buf loss = {0};
	struct past_status st;
	const int rc = cluster_history_status(ctl->cluster, &st);
	int status = CTL_DONE;

	if (rc != 0)
		return ctl_past_failed(ctl, "history", rc, false);
	if (keep != NULL)
		put_loss_by_age(ctl, &st, keep, keep_s, &loss);
	if (bytes_max != 0)
		put_loss_by_size(&st, bytes_max, &loss);
	if (loss.len > 0)
		status = ctl_confirm_if_typed(ctl, "history:%.*s", (int)loss.len,
		                              (const char *)loss.data);
	buf_free(&loss);
	return status;
}

static int set_limits(struct ctl *ctl)
{
	const char *keep = ctl_args_option(&ctl->args, OPT_KEEP);
	uint64_t keep_s = 0, bytes_max = 0;
	int status;

	if (keep == NULL && !ctl_has_option(ctl, OPT_BYTES))
		return ctl_usage_error(ctl, "history set needs --keep, --bytes or both", NULL);
	if (ctl_take_number(ctl, OPT_KEEP, &keep_s) != CTL_DONE ||
	    ctl_take_number(ctl, OPT_BYTES, &bytes_max) != CTL_DONE)
		return CTL_USAGE;
	if ((status = confirm_limits(ctl, keep, keep_s, bytes_max)) != CTL_DONE)
		return status;
	return change_history(
	        ctl, "history",
	        &(struct fs_op){FS_OP_PAST_SET,
	                        .settings = {.keep_s = keep_s, .bytes_max = bytes_max}});
}

/* ---- modes ---- */

/* Ask on the terminal whether the whole history may be deleted. Returns an exit code. */
static int confirm_deletion(struct ctl *ctl)
{
	char answer[64] = "";
	struct past_status st;
	const int rc = cluster_history_status(ctl->cluster, &st);

	if (rc != 0)
		return ctl_past_failed(ctl, "history", rc, false);
	if (st.mode == PAST_OFF || ctl_has_option(ctl, OPT_YES))
		return CTL_DONE;
	ctl_warn(ctl, "this deletes the whole history since %s and %s, and cannot be undone",
	         shown_local_date(st.oldest_ns).text,
	         text_count(st.n_names, "snapshot", "snapshots").text);
	if (!isatty(STDIN_FILENO))
		return ctl_error(ctl, CTL_USAGE, "to confirm, run: raftctl history off --yes");
	(void)fputs("Type yes to continue: ", stderr);
	if (connection_read(ctl->connection, STDIN_FILENO, answer, sizeof(answer) - 1) > 0 &&
	    strcmp(answer, "yes\n") == 0)
		return CTL_DONE;
	return ctl_error(ctl, CTL_NO, "nothing was changed");
}

/* Ask the user before setting a history mode that keeps no contents. Returns an exit code. */
static int confirm_loss_in_snapshots(struct ctl *ctl, const char *dir, enum past_mode mode)
{
	uint64_t n;
	const int rc = history_mode_thins_snapshots(ctl->cluster, dir, mode, &n);

	if (rc != 0)
		return ctl_past_failed(ctl, dir, rc, false);
	if (n == 0)
		return CTL_DONE;
	return ctl_confirm_if_typed(
	        ctl,
	        "%s: from now on, when a file in this directory is changed or removed, its current "
	        "contents are also lost from the existing snapshots (%" PRIu64
	        "). To save a snapshot first, run 'raftctl export --at NAME'",
	        dir[0] != '\0' ? dir : "/", n);
}

/* Warn if the new history mode of `dir` has no effect yet, because the history is off above it or for the whole
 * cluster. */
static void warn_if_overruled(struct ctl *ctl, const char *dir)
{
	const struct access_dir *off;
	struct own_rights rights;
	struct past_status st;

	if (cluster_history_status(ctl->cluster, &st) == 0 && st.mode == PAST_OFF) {
		ctl_warn(ctl, "%s: nothing is kept until you run 'raftctl history on'", dir);
	} else if (own_rights_get(ctl->cluster, &rights) == 0) {
		if ((off = history_find_off_dir(rights.table, dir)) != NULL)
			ctl_warn(ctl, "%s: nothing is kept while the history is off in %.*s", dir,
			         (int)off->path.len, off->path.p);
		own_rights_free(&rights);
	}
}

/* Check in advance whether the history can be turned off in `dir`. The state machine would add a history point even for
 * a request that it then refuses. `attr` is NULL if `dir` does not exist. Prints errors, and returns an exit code. */
static int check_off(struct ctl *ctl, const char *dir, const struct fs_attr *attr)
{
	const int rc = attr != NULL && !S_ISDIR(attr->mode)
	                       ? -ENOTDIR
	                       : history_check_new_zone(ctl->cluster, attr != NULL ? attr->ino : 0);
	const int status = explain_refusal(ctl, dir, rc);

	return rc == 0 || status != CTL_DONE ? status : ctl_past_failed(ctl, dir, rc, false);
}

static int set_dir_mode(struct ctl *ctl, const char *dir, enum past_mode mode)
{
	const struct fs_op op = {FS_OP_ACCESS_SET,
	                         .access = {fs_str_of(dir), FS_ACCESS_HISTORY, mode,
	                                    .uid = geteuid(), .gid = getegid()}};
	struct fs_attr attr;
	/* Find out whether the directory exists, so that its creation can be reported. After a typo, the user would
	 * otherwise believe that the intended directory has the new mode. */
	int rc = cluster_resolve(ctl->cluster, dir, strlen(dir), &attr), status;
	const bool is_new = rc == -ENOENT && mode != PAST_INHERIT;

	if (rc != 0 && !is_new)
		return ctl_past_failed(ctl, dir, rc, false);
	if ((status = ctl_check_new_key(ctl, dir)) != CTL_DONE)
		return status;
	if (mode == PAST_OFF && (status = check_off(ctl, dir, is_new ? NULL : &attr)) != CTL_DONE)
		return status;
	if ((!is_new && (status = confirm_loss_in_snapshots(ctl, dir, mode)) != CTL_DONE) ||
	    (status = change_history(ctl, dir, &op)) != CTL_DONE)
		return status;
	if (is_new)
		ctl_warn(ctl, "%s: created this directory, because it did not exist", dir);
	else if (mode == PAST_OFF || mode == PAST_METADATA)
		(void)ctl_offer(
		        ctl, CTL_DONE,
		        ctl_on_same_cluster(ctl, SHELL_LINE("raftctl", "history", "forget",
		                                            "--recursive", shell_key(dir).text))
		                .text,
		        "%s: the existing old versions remain in the history. To delete them", dir);
	if (mode == PAST_ON || mode == PAST_METADATA)
		warn_if_overruled(ctl, dir);
	return CTL_DONE;
}

static int set_mode(struct ctl *ctl)
{
	const enum past_mode mode = (enum past_mode)ctl_find_subcommand(&ctl->args)->variant;
	char dir[FS_PATH_BYTES_MAX + 1];
	int status = ctl_take_folder(ctl, 1, dir);

	if (status != CTL_DONE)
		return status;
	if (dir[0] != '\0')
		return set_dir_mode(ctl, dir, mode);
	if (mode == PAST_INHERIT)
		return ctl_usage_error(ctl, "history inherit needs a DIR below the top directory",
		                       NULL);
	status =
	        mode == PAST_OFF ? confirm_deletion(ctl) : confirm_loss_in_snapshots(ctl, "", mode);
	if (status != CTL_DONE)
		return status;
	return change_history(ctl, "history",
	                      &(struct fs_op){FS_OP_PAST_SET, .settings.mode = mode});
}

/* ---- the summary: each function adds its rows to the text table and to the JSON ---- */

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
	buf_printf(cells, "mode\t%s\n", past_mode_name(st->mode));
	if (st->n_points > 0)
		buf_printf(cells, "oldest\t%s (point %" PRIu64 ")\n",
		           shown_local_date(st->oldest_ns).text, st->oldest_index);
	buf_printf(cells, "size\t%s in %" PRIu64 " points%s\nlimits\t", shown_size(st->bytes).text,
	           st->n_points, st->is_dropping ? "; dropped points are still being deleted" : "");
	put_duration(cells, st->keep_s);
	buf_printf(cells, ", %s", shown_size(st->bytes_max).text);
	buf_printf(cells, "\nsnapshots\t%" PRIu64 "\nsampling\t%s\n", st->n_names,
	           st->is_full
	                   ? "stopped: the history is full. Delete snapshots, or increase --bytes"
	           : st->is_sampling ? "all files, because there were too many changes recently"
	                             : "only busy files");
	if (st->lost_ns != 0) {
		const struct history_loss loss = history_loss_of(st);

		buf_printf(cells,
		           "not kept\t%s\n"
		           "\tRestore them from a backup. To avoid this in future: %s\n",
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

static json_t *put_usage(struct buf *cells, const struct history_use *use)
{
	json_t *list = json_array();

	for (size_t i = 0; use != NULL && i < DIRS_SHOWN; use = use->hh.next, i++) {
		buf_printf(cells, "%s\t%-10s  ", i == 0 ? "used by" : "",
		           shown_size(use->bytes).text);
		ctl_json_set_nonzero(add_dir(cells, list, fs_str_of(use->path)), "bytes",
		                     use->bytes);
	}
	return list;
}

static void print_rows(const struct ctl *ctl, const struct past_status *st,
                       const struct access_table *t, const struct history_use *usage)
{
	struct buf cells = {0};
	json_t *o = ctl_history_json(st);

	put_status(&cells, st);
	(void)json_object_set_new(o, "directories", put_modes(&cells, t));
	(void)json_object_set_new(o, "usage", put_usage(&cells, usage));
	ctl_print_table(ctl, o, &cells);
}

static int print_summary(struct ctl *ctl)
{
	struct own_rights rights = {0};
	struct history_use *usage = NULL;
	struct past_status st;
	int rc = cluster_history_status(ctl->cluster, &st);

	if (rc == 0)
		rc = own_rights_get(ctl->cluster, &rights);
	if (rc == 0)
		rc = history_read_usage(ctl->cluster, &usage);
	if (rc == 0)
		print_rows(ctl, &st, rights.table, usage);
	history_free_usage(usage);
	own_rights_free(&rights);
	return rc == 0 ? CTL_DONE : ctl_past_failed(ctl, "history", rc, false);
}

/* ---- the command ---- */

static int forget_versions(struct ctl *ctl)
{
	return ctl_destroy(ctl, 1, false);
}

static const struct ctl_subcommand rows[] = {
        {"on", set_mode, 0, 1, {OPERAND_KEY}, .variant = PAST_ON},
        {"metadata", set_mode, 0, 1, {OPERAND_KEY}, .variant = PAST_METADATA},
        {"off", set_mode, 0, 1, {OPERAND_KEY}, .variant = PAST_OFF},
        {"inherit", set_mode, 0, 1, {OPERAND_KEY}, .variant = PAST_INHERIT},
        {"set",
         set_limits,
         0,
         0,
         {OPERAND_KEY},
         .options = CTL_OPTION_LIST(OPT_KEEP, OPT_BYTES),
         .too_many = "history set does not take a DIR: the limits apply to the whole history"},
        {"forget", forget_versions, 0, 1, .kinds = {OPERAND_KEY}},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the subcommand of history must be on, metadata, off, inherit, set or forget",
        .foreign_option = "--keep and --bytes only work with 'history set'",
};

static const struct ctl_option options[] = {
        OPTION_PERIOD(OPT_KEEP, "TIME", 1, PAST_KEEP_S_MAX,
                      "set: how long to keep changes, such as 90d or 6mo (default: 30d)"),
        OPTION_AMOUNT(OPT_BYTES, "N", PAST_BYTES_MIN, PAST_BYTES_MAX,
                      "set: maximum size of the history, such as 1G (default: 256M)"),
        CTL_OPTIONS_DESTROY,
        OPTION_FLAG(OPT_YES, "do not ask before deleting"),
        {0},
};

static const char details[] =
        "  raftctl history\n"
        "  raftctl history set --keep 90d --bytes 1G\n"
        "  raftctl history metadata secrets\n"
        "\n"
        "Without a subcommand, shows how far back the history goes, its size and limits, and an\n"
        "estimate of which directories use the most space. Changing it needs the role admin:\n"
        "\n"
        "  on [DIR]        keep changes with their contents\n"
        "  metadata [DIR]  keep authors, times and names, but no contents\n"
        "  off DIR         keep nothing new in DIR and below it\n"
        "  off             delete the whole history and all snapshots, and keep nothing\n"
        "  inherit DIR     make DIR use the mode of its parent again\n"
        "  set             change the limits; if exceeded, the oldest changes are dropped\n"
        "  forget KEY      destroy the old values of KEY, as 'raftctl destroy' does\n"
        "\n"
        "The units of TIME are s, m (minutes), h, d, w, mo (30 days) and y. When run\n"
        "interactively, the command asks before it deletes versions, drops contents from\n"
        "snapshots, or shortens TIME to less than a day.\n"
        "\n"
        "Only admins can rename or remove a directory with its own mode. Files cannot be renamed\n"
        "or linked into or out of it (EXDEV); mv copies them instead.\n"
        "\n"
        "Exit codes: 0 done; 1 not possible; 2 wrong usage; 3 no response from a majority in\n"
        "time; 4 permission denied.\n";

const struct ctl_command cmd_history = {
        .name = "history",
        .operands = "[on|metadata|off|inherit|set|forget] [DIR]",
        .summary = "show or set what the history keeps",
        .details = details,
        .operands_max = 2,
        .options = options,
        .offers_commands = true,
        .subcommands = &subcommands,
        .run = print_summary,
        .leaves_session_empty = true,
};
