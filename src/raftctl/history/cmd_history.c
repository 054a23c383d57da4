/* The command 'raftctl history': shows and sets what the history keeps. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "../../history/settings.h"
#include "../../status/history_loss.h"
#include "../core/confirm.h"
#include "../core/failed.h"
#include "../core/offer.h"
#include "../keys/calls/condition.h"
#include "../keys/calls/point.h"
#include "../keys/calls/take_key.h"
#include "cmd_destroy.h"

#define DIRS_SHOWN 10u

/* ---- limits and modes ---- */

static int set_limits(struct ctl *ctl)
{
	struct history_limits limits = {.keep = ctl_args_option(&ctl->args, OPT_KEEP)};
	struct fs_result result;
	struct failure f = {0};

	if (limits.keep == NULL && !ctl_has_option(ctl, OPT_BYTES))
		return ctl_usage_error(ctl, "history set needs --keep, --bytes or both", NULL);
	if (ctl_take_number(ctl, OPT_KEEP, &limits.keep_s) != CTL_DONE ||
	    ctl_take_number(ctl, OPT_BYTES, &limits.bytes_max) != CTL_DONE)
		return CTL_USAGE;
	if (history_set_limits(ctl->cluster, &limits, &ctl->dialog, &result, &f) != 0)
		return ctl_report(ctl, &f);
	return ctl_finish_change(ctl, "history", 0, &result, NULL);
}

/* Ask whether the whole history may be deleted. Returns an exit code. */
static int confirm_deletion(struct ctl *ctl)
{
	struct past_status st;
	const int rc = cluster_history_status(ctl->cluster, &st);

	if (rc != 0)
		return ctl_past_failed(ctl, "history", rc, false);
	if (st.mode == PAST_OFF || ctl_has_option(ctl, OPT_YES))
		return CTL_DONE;
	return ctl_confirm(ctl,
	                   "this deletes the whole history since %s and %s, and cannot be undone",
	                   shown_local_date(st.oldest_ns).text,
	                   text_count(st.n_names, "snapshot", "snapshots").text);
}

static int set_dir_mode(struct ctl *ctl, const char *dir, enum past_mode mode)
{
	struct history_mode_change change = {dir, mode, geteuid(), .gid = getegid()};
	struct fs_result result;
	struct failure f = {0};

	if (history_find_mode_dir(ctl->cluster, &change, &f) != 0)
		return ctl_report(ctl, &f);
	if (ctl_check_new_key(ctl, dir) != CTL_DONE)
		return CTL_USAGE;
	/* After a typo, the user would believe that the history keeps nothing of the intended directory. */
	if (change.is_new && mode != PAST_ON && !ctl_has_option(ctl, OPT_CREATE))
		return ctl_error(
		        ctl, CTL_NO,
		        "%s: no such directory, so nothing was changed. To create it with this "
		        "mode, add --create",
		        dir);
	if (history_set_dir_mode(ctl->cluster, &change, &ctl->dialog, &result, &f) != 0)
		return ctl_report(ctl, &f);
	(void)ctl_finish_change(ctl, dir, 0, &result, NULL);
	if (change.is_new && !ctl_has_option(ctl, OPT_CREATE))
		ctl_warn(ctl, "%s: created this directory, because it did not exist", dir);
	else if (!change.is_new && (mode == PAST_OFF || mode == PAST_METADATA))
		(void)ctl_offer_on_cluster(
		        ctl, CTL_DONE,
		        SHELL_LINE("raftctl", "history", "forget", "--recursive",
		                   shell_key(dir).text),
		        "%s: the existing old versions remain in the history. To delete them", dir);
	if (mode == PAST_ON || mode == PAST_METADATA)
		history_warn_if_overruled(ctl->cluster, dir, &ctl->dialog);
	return CTL_DONE;
}

static int set_mode(struct ctl *ctl)
{
	const enum past_mode mode = (enum past_mode)ctl_find_subcommand(&ctl->args)->variant;
	char dir[FS_PATH_BYTES_MAX + 1];
	struct fs_result result;
	struct failure f = {0};
	int status = ctl_take_folder(ctl, 1, dir);

	if (status != CTL_DONE)
		return status;
	if (dir[0] != '\0')
		return set_dir_mode(ctl, dir, mode);
	if (mode == PAST_INHERIT)
		return ctl_usage_error(ctl, "history inherit needs a DIR below the top directory",
		                       NULL);
	if (mode == PAST_OFF && (status = confirm_deletion(ctl)) != CTL_DONE)
		return status;
	if (history_set_cluster_mode(ctl->cluster, mode, &ctl->dialog, &result, &f) != 0)
		return ctl_report(ctl, &f);
	return ctl_finish_change(ctl, "history", 0, &result, NULL);
}

/* ---- the summary: each function adds its rows to the text table and to the JSON ---- */

static void put_duration(struct buf *b, uint64_t s)
{
	if (s % 86400 == 0)
		buf_printf(b, "%" PRIu64 "d", s / 86400);
	else if (s % 3600 == 0)
		buf_printf(b, "%" PRIu64 "h", s / 3600);
	else if (s % 60 == 0)
		buf_printf(b, "%" PRIu64 "m", s / 60);
	else
		buf_printf(b, "%" PRIu64 "s", s);
}

static const char *describe_sampling(const struct past_status *st)
{
	if (st->is_full)
		return "stopped: the history is full. Delete snapshots, or increase --bytes";
	if (st->is_sampling)
		return "all files, because there were too many changes recently";
	return "only busy files";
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
	buf_printf(cells, "\nsnapshots\t%" PRIu64, st->n_names);
	if (st->large_bytes > 0)
		buf_printf(cells, ", with another %s for large files",
		           shown_size(st->large_bytes).text);
	buf_printf(cells, "\nsampling\t%s\n", describe_sampling(st));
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
        OPTION_FLAG(OPT_CREATE, "metadata, off: create DIR if it does not exist"),
        CTL_OPTIONS_DESTROY,
        CTL_OPTION_YES,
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
        "The units of TIME are s, m (minutes), h, d, w, mo (30 days) and y. The command needs\n"
        "confirmation before it deletes versions, drops contents from snapshots, or shortens\n"
        "TIME to less than a day.\n"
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
        .kinds = {OPERAND_OTHER, OPERAND_KEY},
        .subcommands = &subcommands,
        .run = print_summary,
        .leaves_session_empty = true,
};
