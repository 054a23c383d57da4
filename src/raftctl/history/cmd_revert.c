/* The command 'raftctl revert': restores a directory as it was at a point in the history. */
#include <inttypes.h>
#include "../core/failed.h"
#include "../core/offer.h"
#include "../keys/calls/point.h"
#include "../keys/calls/take_key.h"
#include "print.h"
#include "restore.h"

/* Ask before reverting changes that other commands made while `command` was running. `raftctl log` lists those changes
 * as older than `command`, so the user expects them to be kept. */
static int confirm_overlap(struct ctl *ctl, const char *key, const struct history_found *command)
{
	const struct plan plan = {ctl->cluster, ctl_plan_user(ctl, NULL), .must_ask = true};
	char other[FS_PATH_BYTES_MAX + 1];
	const int rc = undo_find_overlap(ctl->cluster, key, command, other);
	struct failure f = {0};

	if (rc < 0)
		return ctl_past_failed(ctl, key, rc, false);
	if (rc == 0 || ctl_has_option(ctl, OPT_FORCE))
		return CTL_DONE;
	(void)ctl_offer_on_cluster(
	        ctl, CTL_DONE, SHELL_LINE("raftctl", "undo", shell_number(command->number).text),
	        "another command changed %s while command %" PRIu64
	        " was running, and that change would be reverted too. To keep it",
	        other, command->number);
	(void)plan_confirm(&plan, &f);
	return ctl_report(ctl, &f);
}

/* For --before: find the history point that has the key as it was just before the first change of the command with the
 * number `text`. */
static int find_point_before(struct ctl *ctl, const char *key, const char *text, uint64_t *point)
{
	struct history_found found = {0};
	struct history_spans *spans;
	struct past_status history;
	struct failure f = {0};
	uint64_t number;
	char index[24];
	int status;

	if (!text_to_number(text, &number) || number == 0)
		return ctl_usage_error(ctl, "--before must be a number from 'raftctl log'", text);
	if ((status = ctl_need_history(ctl, &history)) != CTL_DONE)
		return status;
	spans = history_spans_new(ctl->cluster, &ctl->dialog);
	(void)history_find_number(ctl->cluster, spans, number, &found, &f);
	status = ctl_report(ctl, &f);
	(void)snprintf(index, sizeof(index), "%" PRIu64,
	               undo_index_before(ctl->cluster, key, &found));
	if (status == CTL_DONE && found.n == 0)
		status = ctl_error(ctl, CTL_NO, "%s: 'raftctl log' has no change with this number",
		                   text);
	else if (status == CTL_DONE &&
	         (status = ctl_find_point(ctl, OPT_BEFORE, index, point)) == CTL_NO)
		(void)ctl_offer_on_cluster(
		        ctl, CTL_NO, SHELL_LINE("raftctl", "undo", text),
		        "the state just before command %s is point %s. To undo only this command",
		        text, index);
	if (status == CTL_DONE)
		status = confirm_overlap(ctl, key, &found);
	history_found_free(&found);
	history_spans_free(spans);
	return status;
}

static int revert_run(struct ctl *ctl)
{
	const char *to = ctl_args_option(&ctl->args, OPT_TO),
	           *before = ctl_args_option(&ctl->args, OPT_BEFORE);
	char key[FS_PATH_BYTES_MAX + 1];
	uint64_t point = PAST_NOW;
	struct restoring r;
	int status;

	if (to == NULL && before == NULL)
		return ctl_usage_error(ctl, "revert needs --to POINT or --before INDEX", NULL);
	if (to != NULL && before != NULL)
		return ctl_usage_error(ctl, "--to and --before cannot be combined", NULL);
	if ((status = ctl_take_folder(ctl, 0, key)) != CTL_DONE ||
	    (key[0] == '\0' && (status = ctl_check_replacing_top(ctl)) != CTL_DONE) ||
	    (status = to != NULL ? ctl_find_point(ctl, OPT_TO, to, &point)
	                         : find_point_before(ctl, key, before, &point)) != CTL_DONE)
		return status;
	if (point == PAST_NOW)
		return ctl_usage_error(ctl, "--to must be a point in the past", to);
	if ((status = ctl_refuse_unchanged_link(ctl, key, point)) != CTL_DONE)
		return status;
	if (restoring_begin(&r, ctl) == 0 && undo_read_point(&r.u, key, point) == 0) {
		r.point = exact_index_of(point);
		r.again = ctl_on_same_cluster(ctl,
		                              SHELL_LINE("raftctl", "revert", shell_key(key).text,
		                                         "--to", shell_number(r.point).text,
		                                         r.u.options.touches ? "--touch" : NULL,
		                                         key[0] == '\0' ? "--force" : NULL));
		status = restoring_run(&r);
	} else {
		status = restoring_report(&r);
	}
	undo_end(&r.u);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_OF(OPERAND_POINT, OPT_TO, "POINT", "1207, 2h-ago, 2026-12-24T18:00 or a snapshot"),
        OPTION_TEXT(OPT_BEFORE, "INDEX",
                    "revert to just before the command with this number in the log"),
        UNDO_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl revert app --to before-upgrade --dry-run\n"
        "  raftctl revert app --to 2h-ago\n"
        "  raftctl revert app --before 1195\n"
        "\n"
        "Restores DIR, or a single file, to its state at POINT: names, contents, modes, owners,\n"
        "mtimes, extended attributes and links. Newer files are removed. Reverting the whole\n"
        "tree, with / or without DIR, needs --force. Files that are owned by a session or have a\n"
        "time to live are left alone. revert needs confirmation if it warns of a risk, for\n"
        "example before it removes over half of the files.\n"
        "\n"
        "A revert is a new change: 'raftctl log' shows it, and it can be undone. It fails if\n"
        "another client changes one of the files while it runs. It is atomic up to 75,000 steps\n"
        "and 64 MiB. A larger revert needs confirmation and takes a snapshot; if it is\n"
        "interrupted, run it again. If another program holds an exclusive lock on a file that\n"
        "must be written, revert waits up to 3 s and then fails.\n"
        "\n"
        "With --json, revert prints the same object as 'raftctl undo', without history_off.\n"
        "\n"
        "Exit codes: 0 done; 1 not done, or not completely; 2 wrong usage; 3 no answer from a\n"
        "majority in time; 4 permission denied.\n";

const struct ctl_command cmd_revert = {
        .name = "revert",
        .operands = "[DIR] --to POINT",
        .summary = "restore a directory to an earlier state",
        .details = details,
        .operands_max = 1,
        .options = options,
        .offers_commands = true,
        .run = revert_run,
        .leaves_session_empty = true,
        .kinds = {OPERAND_KEY},
};
