/* The command 'raftctl diff': shows how the files differ between two points in the history. */
#include <errno.h>
#include <inttypes.h>
#include <unistd.h>
#include "../../model/shown.h"
#include "../core/failed.h"
#include "../core/pager.h"
#include "../core/layout.h"
#include "../keys/calls/point.h"
#include "../keys/calls/take_key.h"
#include "print.h"

#define OBSTACLES_SHOWN_MAX 10u
#define KEY_INDENT          "            " /* the column of the keys in a list */

struct diff {
	struct ctl *ctl;
	struct terminal terminal;
	char key[FS_PATH_BYTES_MAX + 1];
	struct history_diff compared;
	bool names_only, counts;
	uint64_t printed, incomplete, obstacles, added, removed;
	struct rfs_err err;
};

/* ---- printing ---- */

static int print_json(const struct diff *d, const struct history_line *line,
                      const struct history_patch *p)
{
	json_t *o = ctl_line_json(line);

	if (!d->names_only)
		(void)json_object_update_new(
		        o, json_pack("{s:I, s:I, s:b}", "added", (json_int_t)p->added, "removed",
		                     (json_int_t)p->removed, "kept", !p->is_incomplete));
	if (!d->names_only && !d->counts)
		ctl_json_set_bytes(o, "diff", p->text.data, p->text.len);
	return ctl_print_item(d->ctl, o, d->printed);
}

/* Print the line of --name-status or --stat. */
static int print_name(const struct diff *d, const struct history_line *line,
                      const struct history_patch *p)
{
	const struct terminal *t = &d->terminal;
	const char *verb = history_verb_name(line->verb);
	SCOPED(buf_free) struct buf action = {0}, rest = {0}, out = {0};

	terminal_put(&action, t, ctl_tone_of_verb(line->verb), "%s", verb);
	buf_printf(&action, "%*s", (int)(strlen(KEY_INDENT) - strlen(verb)), "");
	history_line_put_path(&rest, line);
	if (p->added + p->removed > 0) {
		buf_printf(&rest, "  ");
		terminal_put(&rest, t, TONE_GOOD, "+%" PRIu64, p->added);
		buf_printf(&rest, " ");
		terminal_put(&rest, t, TONE_BAD, "-%" PRIu64, p->removed);
	}
	buf_printf(&rest, "%s", p->is_incomplete ? "  (contents not kept)" : "");
	if (t->is_for_person)
		layout_put_wrapped(&out, (const char *)action.data, KEY_INDENT,
		                   (const char *)rest.data, t->columns);
	else
		buf_printf(&out, "%s%s\n", (const char *)action.data, (const char *)rest.data);
	return ctl_print_lines(d->ctl, &out, false);
}

static int print_text(const struct diff *d, const struct history_line *line,
                      const struct history_patch *p)
{
	if (d->names_only || d->counts)
		return print_name(d, line, p);
	if (d->terminal.is_for_person)
		return ctl_print_patch(d->ctl, &d->terminal, &p->text);
	return ctl_print_lines(d->ctl, &p->text, isatty(STDOUT_FILENO) || pager_is_running());
}

/* Warn if patch(1) cannot apply the change in `line`. `obstacle` is what patch(1) cannot do, such as "change the
 * owner", or NULL. Also warn about a new or removed empty directory, because patch(1) creates and removes directories
 * only together with their files. */
static void warn_of_obstacle(struct diff *d, const struct history_line *line, const char *obstacle)
{
	if (d->names_only || d->counts || d->ctl->args.json)
		return;
	if ((line->before.ino == 0 || line->after.ino == 0) &&
	    S_ISDIR(history_line_attr(line)->mode) &&
	    (line + 1 == d->compared.listing.at + d->compared.listing.n ||
	     !access_path_is_below(fs_str_of(line[1].path), fs_str_of(line->path))))
		obstacle = "create or remove an empty directory";
	if (obstacle != NULL && d->obstacles++ < OBSTACLES_SHOWN_MAX)
		ctl_warn(d->ctl, "%s: patch cannot %s", shown_key(line->path), obstacle);
}

static int print_line(struct diff *d, struct history_line *line)
{
	struct history_patch p;
	int rc = history_patch_make(d->ctl->cluster, line, !d->names_only, NULL, &p, &d->err);

	if (rc == 0 && p.text.len > 0) {
		if (line->verb == HISTORY_CHANGED && !p.has_other_contents)
			line->verb = HISTORY_ATTRIBUTES;
		rc = d->ctl->args.json ? print_json(d, line, &p) : print_text(d, line, &p);
		warn_of_obstacle(d, line, p.obstacle);
		d->printed++;
		d->incomplete += p.is_incomplete;
		d->added += p.added;
		d->removed += p.removed;
	}
	buf_free(&p.text);
	return rc;
}

static int print_differences(struct diff *d)
{
	int rc = 0;

	for (size_t i = 0; i < d->compared.listing.n && rc == 0; i++)
		if (d->compared.listing.at[i].verb != HISTORY_MOVED_AWAY)
			rc = print_line(d, &d->compared.listing.at[i]);
	if (rc == 0 && d->obstacles > 0)
		ctl_warn(d->ctl,
		         "patch cannot apply all of this diff (keys: %" PRIu64
		         "). To restore an earlier tree, use 'raftctl revert'",
		         d->obstacles);
	if (rc == 0 && d->ctl->args.json)
		(void)puts(d->printed > 0 ? "\n]" : "[]");
	else if (rc == 0 && d->counts && d->printed > 0)
		(void)printf("keys: %" PRIu64 ", lines: +%" PRIu64 " -%" PRIu64 "\n", d->printed,
		             d->added, d->removed);
	return rc;
}

/* ---- the command ---- */

/* Without --from: compare the history points just before and after the key's last change up to --to.
 * Returns an exit code. */
static int find_last_change(struct diff *d)
{
	const int rc = history_diff_last_change(&d->compared);
	char to[24] = "now";

	if (rc < 0)
		return ctl_past_failed(d->ctl, d->key, rc, false);
	if (rc == 0)
		return ctl_error(d->ctl, CTL_NO, "%s: the history has no changes for this key",
		                 shown_key(d->key));
	if (d->compared.to != PAST_NOW)
		(void)snprintf(to, sizeof(to), "%" PRIu64, d->compared.to);
	ctl_warn(d->ctl,
	         "comparing the kept versions before and after the last change: --from %" PRIu64
	         " --to %s",
	         d->compared.from, to);
	return CTL_DONE;
}

static int take_options(struct diff *d)
{
	const struct ctl_args *a = &d->ctl->args;
	const char *from = ctl_args_option(a, OPT_FROM), *to = ctl_args_option(a, OPT_TO);
	struct past_status st;
	int status = ctl_take_folder(d->ctl, 0, d->key);

	d->names_only = ctl_has_option(d->ctl, OPT_NAME_STATUS);
	d->counts = ctl_has_option(d->ctl, OPT_STAT);
	if (status != CTL_DONE || (status = terminal_detect(d->ctl, &d->terminal)) != CTL_DONE)
		return status;
	if (from == NULL && a->n_operands == 0)
		return ctl_usage_error(d->ctl, "diff needs a KEY or --from, such as --from 2h-ago",
		                       NULL);
	if (d->names_only && d->counts)
		return ctl_usage_error(d->ctl, "--stat and --name-status cannot be combined", NULL);
	if ((from != NULL &&
	     (status = ctl_find_point(d->ctl, OPT_FROM, from, &d->compared.from)) != CTL_DONE) ||
	    (status = ctl_find_point(d->ctl, OPT_TO, to != NULL ? to : "now", &d->compared.to)) !=
	            CTL_DONE)
		return status;
	d->compared.from = (d->compared.from & EXACT_BETWEEN) != 0 ? PAST_NOW : d->compared.from;
	d->compared.to = (d->compared.to & EXACT_BETWEEN) != 0 ? PAST_NOW : d->compared.to;
	status = ctl_need_history(d->ctl, &st);
	return status == CTL_DONE && from == NULL ? find_last_change(d) : status;
}

static int diff_run(struct ctl *ctl)
{
	struct diff d = {ctl, .compared = {ctl->cluster, &ctl->dialog, .key = d.key}};
	int status = take_options(&d), rc;
	bool is_off;

	if (status != CTL_DONE ||
	    (status = ctl_warn_of_off_dirs(ctl, d.key, &is_off)) != CTL_DONE ||
	    (d.compared.to == PAST_NOW &&
	     (status = ctl_refuse_unchanged_link(ctl, d.key, d.compared.from)) != CTL_DONE))
		return status;
	rc = history_list_differences(&d.compared);
	if (rc == 0) {
		pager_begin(ctl);
		rc = print_differences(&d);
	}
	d.incomplete += d.compared.incomplete + d.compared.listing.unkept;
	history_listing_free(&d.compared.listing);
	if (d.err.code != 0)
		return ctl_error(ctl, CTL_NO, "%s", d.err.msg);
	if (rc != 0 && rc != -EPIPE)
		return ctl_past_failed(ctl, d.key, rc, false);
	if (rc == 0 && d.incomplete > 0)
		return ctl_error(ctl, CTL_NO,
		                 "the diff is incomplete: the contents of %s not kept. Use "
		                 "--name-status to list only the keys",
		                 text_count(d.incomplete, "key was", "keys were").text);
	if (rc == 0 && is_off && d.compared.to == PAST_NOW)
		return ctl_error(ctl, CTL_NO,
		                 "the diff is incomplete, because the history of %s is off", d.key);
	return CTL_DONE;
}

static const struct ctl_option options[] = {
        OPTION_OF(OPERAND_POINT, OPT_FROM, "POINT",
                  "the older state: 1207, 2h-ago, 2026-12-24T18:00 or a snapshot"),
        OPTION_OF(OPERAND_POINT, OPT_TO, "POINT", "the newer state (default: now)"),
        OPTION_FLAG(OPT_NAME_STATUS, "only list the keys that differ"),
        OPTION_FLAG(OPT_STAT, "list the keys, and count the added and removed lines"),
        TERMINAL_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl diff app/db.conf\n"
        "  raftctl diff app/ --from 2h-ago\n"
        "  raftctl diff --from before-upgrade --to 1207 --name-status\n"
        "  raftctl diff --from yesterday --color | less -R\n"
        "\n"
        "Shows how KEY, or the whole tree, differs between two points in the history. The output\n"
        "is a unified diff with git headers, which 'patch -p1' can apply. Lines that start with\n"
        "# describe what a patch cannot express: owners, extended attributes, directories,\n"
        "binary files, and contents that were not kept. Times are not compared. On a terminal,\n"
        "control characters are shown as \\xNN. With --json: an array of objects with action,\n"
        "key, type, added, removed, kept and diff.\n"
        "\n"
        "Without --from, it compares the points before and after the last change of KEY.\n"
        "Directories below KEY whose history is off are named, but not compared.\n"
        "\n"
        "Exit codes: 0 shown, whether or not something differs; 1 no such key, or a point or\n"
        "contents are not kept; 2 wrong usage; 3 no response from a majority in time; 4\n"
        "permission denied.\n";

const struct ctl_command cmd_diff = {
        .name = "diff",
        .operands = "[KEY]",
        .summary = "show how files differ from an earlier time",
        .details = details,
        .operands_max = 1,
        .options = options,
        .run = diff_run,
        .kinds = {OPERAND_KEY},
};
