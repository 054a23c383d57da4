/* The command 'raftctl undo': undoes the changes of one user command, as 'raftctl log' shows it. With --job, it undoes
 * all commands of that script or terminal. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../client/uv/local_source.h"
#include "../core/confirm.h"
#include "../core/failed.h"
#include "../core/offer.h"
#include "../core/typed.h"
#include "../keys/calls/point.h"
#include "../keys/calls/take_key.h"
#include "keyboard.h"
#include "../../history/undo/own_undos.h"
#include "../../history/undo/recent.h"
#include "screen.h"
#include "../../history/undo/undo_advice.h"
#include "../../history/undo/undo_marks.h"
#include "../../history/undo/undo_request.h"

/* If a script made the newest change, the user may want to undo an older command instead. These constants limit how far
 * back name_covered_command() searches for such a command: the time, the pages of history points made by the script
 * itself, and the number of points before those pages. */
#define COVERED_NS_MAX     (600ll * 1000000000)
#define COVERED_PAGES_MAX  4u
#define COVERED_POINTS_MAX 32u

/* The terminal rows that the menu needs for its headings, the author, the line "and 9 more", the hints on which keys to
 * press, and the prompt. */
#define MENU_ROWS 9u

static struct shell_line undo_line(const struct undo_request *r, uint64_t number, bool is_job)
{
	return ctl_on_same_cluster(
	        r->u.ctl,
	        SHELL_LINE("raftctl", "undo", is_job ? "--job" : NULL, shell_number(number).text,
	                   ctl_has_option(r->u.ctl, OPT_DRY_RUN) ? "--dry-run" : NULL));
}

struct plain_who {
	char text[160];
};

/* Returns found->who without its parentheses, which ctl_offer() would escape. */
static struct plain_who plain_who(const struct history_found *found)
{
	struct plain_who plain = {""};
	size_t n = 0;

	for (const char *c = found->who; *c != '\0' && n < sizeof(plain.text) - 1; c++)
		if (*c != '(' && *c != ')')
			plain.text[n++] = *c;
	return plain;
}

/* ---- finding the command ---- */

/* Look for an interrupted undo at or below `key`, so that repeating `raftctl undo KEY` continues it. If there is one,
 * set r->u.number to the command that it was undoing. */
static int find_interrupted(struct undo_request *r, const char *key)
{
	bool is_newest;

	if (r->u.history.n_names == 0 ||
	    (r->u.number = history_find_unfinished(r->u.ctl, key, &is_newest)) == 0)
		return CTL_DONE;
	(void)progress_end(&r->u.progress);
	if (is_newest) {
		ctl_warn(r->u.ctl, "continuing the interrupted undo of command %" PRIu64,
		         r->u.number);
		return CTL_DONE;
	}
	return ctl_offer(
	        r->u.ctl, CTL_NO, undo_line(r, r->u.number, false).text,
	        "an undo was interrupted here, and other commands have run since. To undo one of "
	        "those, give its number from 'raftctl log', or delete the snapshot whose name "
	        "begins with unfinished-undo. To continue the interrupted undo");
}

/* Find the command that made the change `chosen`. If `chosen` is NULL, find the last command that changed `key`. */
static int find_by_key(struct undo_request *r, const char *key, const struct past_stamp *chosen)
{
	struct ctl *ctl = r->u.ctl;
	const uint64_t to = chosen != NULL ? chosen->index : r->u.number;
	const struct history_query q = {key, .to = to != 0 ? to : PAST_NOW, .hides_reports = true};
	const bool is_known = chosen != NULL && chosen->job != 0;
	int status = is_known ? CTL_DONE : history_find_newest(ctl, &q, &r->part);
	const struct past_stamp change = is_known ? *chosen : r->part.stamp;

	if (status != CTL_DONE || change.index == 0)
		return status;
	if (change.job == 0)
		return r->key != NULL ? history_find_number(ctl, r->spans, change.index, &r->all)
		                      : CTL_DONE;
	if (r->key != NULL)
		status = history_find_command(ctl, r->spans, &change, "", HISTORY_REACH_NS, &r->all);
	return status == CTL_DONE
	               ? history_find_command(ctl, r->spans, &change, key,
	                                   r->key != NULL ? HISTORY_REACH_NS : HISTORY_REACH_ALL,
	                                   &r->part)
	               : status;
}

/* Another command may have changed the same files while this command ran. In that case only the changes after the other
 * command's last one can be undone. Narrow r->part to these, and set r->cut_index. */
static int cut_at_other_change(struct undo_request *r, const char *key)
{
	uint32_t command = r->part.stamp.command;
	const struct history_choice choice = {r->part.stamp.job, &command, 1};
	struct history_span span = r->part.span;
	uint64_t other = 0;
	int status;

	for (size_t i = 0; i < r->part.n; i++)
		other = MAX(other, r->part.lines[i].other_index);
	if (other == 0 || other >= r->part.stamp.index)
		return CTL_DONE;
	span.first = other + 1;
	r->cut_index = other;
	status = history_find_choice(r->u.ctl, &choice, &span, key, &r->part);
	return status == CTL_DONE && r->key != NULL
	               ? history_find_choice(r->u.ctl, &choice, &span, "", &r->all)
	               : status;
}

static int widen_to_job(struct undo_request *r)
{
	struct ctl *ctl = r->u.ctl;
	const uint64_t number = r->part.number;
	struct history_choice job = {0};
	struct history_span span;
	int rc, status;

	if (r->part.stamp.job == 0)
		return ctl_error(
		        ctl, CTL_NO,
		        "%" PRIu64
		        ": the history has no job for this change, because an older release of "
		        "raftfs made it. Use 'raftctl revert DIR --before NUMBER'",
		        number);
	rc = history_spans_find_job(r->spans, &r->part.stamp, &r->part.span, &job, &span);
	status = rc == 0 ? history_find_choice(ctl, &job, &span, "", &r->part)
	                 : ctl_past_failed(ctl, "history", rc, false);
	r->part.number = number;
	/* history_find_choice() leaves the job id 0 if the job has no net effect, such as creating a file and removing it
	 * again. So set the id here. */
	r->part.stamp.job = job.job;
	free(job.commands);
	if (status != CTL_DONE ||
	    (status = history_find_undos_of_job(ctl, &r->part, &r->undos)) != CTL_DONE)
		return status;
	ctl_warn(ctl, "the job ran %zu command%s, from %s to %s", job.n, job.n == 1 ? "" : "s",
	         shown_local_date(span.first_ns).text, shown_local_date(span.last_ns).text);
	return CTL_DONE;
}

/* ---- what the user may have meant instead ---- */

/* Whether the command was part of a longer job, such as a script. That is the case if the job ran other commands that
 * made visible changes, without a pause in between. */
static bool is_part_of_job(const struct undo_request *r)
{
	const struct history_found *g = &r->part;
	struct history_found others = {0};
	struct history_choice job = {0};
	struct history_span span;
	size_t n = 0;
	bool has_others;

	if (g->stamp.job == 0 || r->is_job)
		return false;
	has_others = history_spans_find_neighbours(r->spans, &g->stamp, &g->span, &job, &span) ==
	             HISTORY_HAS_MANY;
	for (size_t i = 0; i < job.n; i++)
		if (job.commands[i] != g->stamp.command)
			job.commands[n++] = job.commands[i];
	job.n = n;
	/* If there are only one or two other commands, check that they have made a visible change. They may only have
	 * created and removed a text editor's swap file. */
	if (n > 0 && !has_others)
		(void)history_find_newest(r->u.ctl,
		                       &(struct history_query){"", span.first - 1, span.last,
		                                            .choice = &job, .source.job = job.job},
		                       &others);
	has_others |= others.n > 0;
	history_found_free(&others);
	free(job.commands);
	return has_others;
}

/* The search for a command that the user may have meant instead of `newest`. For example, a script keeps writing to a
 * directory, and the user edits a file there. The newest change is then the script's, but the user wants to undo the
 * edit. So find the last command of another job that ran between two changes of the job of `newest`. */
struct covered_search {
	const struct past_stamp *newest;
	struct history_found found;
	bool is_covered;
};

static int take_covered(const struct history_group *g, void *ctx)
{
	struct covered_search *s = ctx;

	if (g->stamp.job != s->newest->job && s->found.n == 0)
		history_found_set(&s->found, g);
	s->is_covered = s->found.n > 0 && (g->stamp.job == s->newest->job);
	return s->is_covered || s->newest->date_ns - g->stamp.date_ns > COVERED_NS_MAX;
}

/* Returns the log index of the last history point before `change` that another job may have made, or 0. This reads only
 * the points, which is far cheaper than reading their changes. */
static uint64_t find_point_of_other_job(struct ctl *ctl, const struct past_stamp *change)
{
	struct history_points page = {.n = HISTORY_POINTS_PAGE};
	uint64_t index = change->index;

	for (unsigned n = 0; n < COVERED_PAGES_MAX && page.n == HISTORY_POINTS_PAGE; n++) {
		(void)history_read_points(ctl, index, &page);
		for (size_t i = 0; i < page.n; i++) {
			index = page.at[i].stamp.index;
			if (page.at[i].stamp.job != change->job)
				return index;
		}
	}
	return 0;
}

static void name_covered_command(const struct undo_request *r)
{
	const char *key = r->key != NULL ? r->key : "";
	struct covered_search s = {.newest = &r->part.stamp};
	const struct history_query q = {key, .to = find_point_of_other_job(r->u.ctl, s.newest),
	                             .points_max = COVERED_POINTS_MAX, .hides_reports = true};
	struct history_span span;

	(void)history_read_groups(r->u.ctl, &q, take_covered, &s);
	if (s.is_covered && s.found.stamp.job != 0 &&
	    history_spans_find_command(r->spans, &s.found.stamp, 0, HISTORY_REACH_NS, &span) == 0)
		(void)ctl_offer(
		        r->u.ctl, CTL_DONE, undo_line(r, span.last, false).text,
		        "while that job was running, %s changed %s. To undo this change instead",
		        plain_who(&s.found).text, s.found.lines[0].path);
	history_found_free(&s.found);
}

static void print_notices(struct undo_request *r, bool is_by_key)
{
	struct ctl *ctl = r->u.ctl;
	const struct history_found *g = &r->part;

	(void)progress_end(&r->u.progress);
	if (r->cut_index != 0)
		ctl_warn(ctl,
		         "another command changed the same files while this one was running, so "
		         "undo covers only the changes after index %" PRIu64,
		         r->cut_index);
	else if (r->left_key != NULL)
		(void)ctl_offer(ctl, CTL_DONE, undo_line(r, r->all.number, false).text,
		                "this command also changed keys outside %s, such as %s. To undo "
		                "all its changes",
		                r->key, r->left_key);
	if (!r->is_of_job || r->u.ask != NULL)
		return;
	(void)ctl_offer(ctl, CTL_DONE, undo_line(r, g->number, true).text,
	                "command %" PRIu64
	                ", by %s, was part of a script or loop. To undo the whole job",
	                g->number, plain_who(g).text);
	if (is_by_key)
		name_covered_command(r);
}

/* ---- running the undo ---- */

/* Print who ran the command that will be undone. If the command was part of a script or loop, ask on a terminal whether
 * to undo that whole job. */
static int choose_extent(struct undo_request *r)
{
	const struct history_found *g = &r->part;
	const char *me = local_source_of_raftctl()->user;
	char *text;

	(void)progress_end(&r->u.progress);
	r->u.who = mem_strdup(g->who);
	text = mem_printf("command %" PRIu64 " was run by %s at %s", g->number, g->who,
	                  shown_local_date(g->stamp.date_ns).text);
	if (g->user[0] != '\0' && strcmp(g->user, me) != 0)
		plan_warn(&r->u.plan, "%s", text);
	else if (isatty(STDERR_FILENO))
		ctl_warn(r->u.ctl, "%s", text);
	free(text);
	if (!r->is_job && !plan_can_ask(&r->u.plan))
		history_find_gap_ahead(r->u.ctl, g, r->key != NULL ? r->key : "");
	history_find_loss_ahead(r->u.ctl, &r->u.history, g);
	r->is_of_job = is_part_of_job(r);
	if (r->is_of_job && r->u.ask == NULL && plan_can_ask(&r->u.plan) &&
	    ctl_agrees_if_typed(r->u.ctl, false,
	                        "It was part of a script or loop. Undo the whole job instead of "
	                        "only this command?"))
		r->is_job = true;
	if (!r->is_job)
		return CTL_DONE;
	r->is_of_job = false;
	r->key = NULL;
	r->cut_index = 0;
	return widen_to_job(r);
}

static int undo_found(struct undo_request *r, bool is_by_key)
{
	struct undo *u = &r->u;
	const struct history_found *g = &r->part;
	struct shell_line again;
	int status;

	u->status = choose_extent(r);
	status = undo_read_request(r);
	if (status == CTL_DONE || u->needs_revert)
		print_notices(r, is_by_key);
	again = undo_line(r, g->number, r->is_job);
	SHELL_ADD(&again, u->touches ? "--touch" : NULL);
	u->again = mem_strdup(again.text);
	u->number = u->number != 0 ? u->number : g->number;
	if (status == CTL_DONE)
		status = undo_run(u, g->from);
	if (u->needs_revert)
		undo_advise_revert(r);
	return status;
}

static int undo_number(struct undo_request *r, const char *text, uint64_t number)
{
	struct ctl *ctl = r->u.ctl;
	int status = history_find_number(ctl, r->spans, number, &r->part);

	if (status != CTL_DONE)
		return status;
	if (r->part.n > 0)
		return undo_found(r, false);
	(void)ctl_error(ctl, CTL_NO, "%s: 'raftctl log' has no change with this number%s%s", text,
	                r->is_job ? "" : ". If you meant the key with this name, use /",
	                r->is_job ? "" : text);
	undo_advise_for_lost_number(r, number);
	return CTL_NO;
}

static int fail_without_change(struct ctl *ctl)
{
	return ctl_error(ctl, CTL_NO, "%s: the history has no changes for this key",
	                 ctl->args.operands[0]);
}

static int undo_at_key(struct undo_request *r, const char *key, const struct past_stamp *chosen)
{
	int status;

	r->key = key[0] != '\0' ? key : NULL;
	status = find_by_key(r, key, chosen);
	if (status == CTL_DONE)
		status = cut_at_other_change(r, key);
	if (status == CTL_DONE && r->part.n == 0)
		return fail_without_change(r->u.ctl);
	return status == CTL_DONE ? undo_found(r, true) : status;
}

/* ---- the interactive menu ---- */

struct menu {
	struct undo_request r; /* must be first: confirm_choice() casts &r.u to the menu */
	struct recent list;
	size_t chosen;
	bool is_job;
	bool has_asked, has_new_choice; /* both are reset for each request `r` */
	unsigned n_keys;
};

/* Prompt for one key press, unless there is nothing to choose. Returns whether the user confirmed the plan. */
static bool ask_for_choice(struct menu *m, bool has_plan)
{
	const bool has_job = m->r.is_of_job || m->is_job;
	const size_t n = m->list.n;
	int key;

	m->has_asked = true;
	if (!has_plan && !has_job && n == 1)
		return false;
	if (n > 1)
		(void)fprintf(stderr, "Press 1 to %zu to choose another command.\n", n);
	if (has_job)
		(void)fputs(m->is_job ? "Press j to undo only this command.\n"
		                      : "This command was part of a script or loop. Press j to "
		                        "undo the whole job.\n",
		            stderr);
	key = keyboard_ask(m->r.u.ctl,
	                   has_plan ? "Continue? [y/N] " : "Or press q to quit: ", m->n_keys++ > 0);
	if (n > 0 && (key == KEYBOARD_UP || key == KEYBOARD_DOWN))
		m->chosen = (m->chosen + (key == KEYBOARD_UP ? n - 1 : 1)) % n;
	else if (key >= '1' && key < '1' + (int)n)
		m->chosen = (size_t)(key - '1');
	else if (key != 'j' || !has_job)
		return key == 'y' && has_plan;
	m->is_job = key == 'j' && !m->is_job;
	m->has_new_choice = true;
	(void)fputc('\n', stderr);
	return false;
}

static int confirm_choice(struct undo *u)
{
	struct menu *m = (struct menu *)u;
	const bool has_plan = u->trees.n_steps > 0, agrees = ask_for_choice(m, has_plan);

	_Static_assert(offsetof(struct menu, r.u) == 0, "a menu begins with its undo");
	if (m->has_new_choice)
		return CTL_NO;
	screen_end();
	return agrees || !has_plan ? CTL_DONE : ctl_error(u->ctl, CTL_NO, "nothing was changed");
}

/* Show the recent commands and the plan for undoing the chosen one. Run the plan if the user confirms it. */
static int offer_choice(struct ctl *ctl, struct menu *m, const char *key)
{
	size_t rows;
	int status;

	m->r = (struct undo_request){.spans = history_spans_new(ctl), .is_job = m->is_job};
	m->has_asked = m->has_new_choice = false;
	text_print(stderr, "Recent commands that changed %s:\n", key[0] != '\0' ? key : "/");
	rows = recent_print(&m->list, m->chosen);
	(void)fprintf(stderr, "To undo %s[%zu]%s:\n", m->is_job ? "the whole job of " : "",
	              m->chosen + 1,
	              m->list.at[m->chosen].is_running ? ", which is still running" : "");
	status = undo_begin(&m->r.u, ctl);
	m->r.u.ask = confirm_choice;
	m->r.u.ask_rows = rows + MENU_ROWS;
	if (status == CTL_DONE)
		status = undo_at_key(&m->r, key, &m->list.at[m->chosen].found.stamp);
	if (status == CTL_NO && !m->has_asked && !interrupts_pending())
		(void)ask_for_choice(m, false);
	undo_request_free(&m->r);
	return status;
}

static int undo_by_menu(struct ctl *ctl, const char *key)
{
	struct menu m = {0};
	int status = recent_read(ctl, key, &m.list);

	if (status == CTL_DONE && m.list.n == 0)
		status = fail_without_change(ctl);
	screen_begin();
	for (m.has_new_choice = status == CTL_DONE; m.has_new_choice;)
		status = offer_choice(ctl, &m, key);
	screen_end();
	recent_free(&m.list);
	return status;
}

/* ---- the command ---- */

static bool has_person(const struct ctl *ctl)
{
	return isatty(STDIN_FILENO) && (isatty(STDERR_FILENO) || ctl_is_foreground_job()) &&
	       ctl_is_typed(ctl);
}

static int undo_key(struct undo_request *r, const char *key)
{
	struct ctl *ctl = r->u.ctl;
	const int status = find_interrupted(r, key);

	if (status != CTL_DONE)
		return status;
	if (r->u.number != 0 || ctl->args.json || plan_is_decided(&r->u.plan))
		return undo_at_key(r, key, NULL);
	/* A script that has a terminal does not get the menu. But release 1.1.0 showed the menu to such scripts, so a
	 * script may send "no" to it. Honour that answer. */
	if (!has_person(ctl))
		return tcgetpgrp(STDIN_FILENO) == getpid() && ctl_script_has_refused(ctl)
		               ? ctl_error(ctl, CTL_NO, "nothing was changed")
		               : undo_at_key(r, key, NULL);
	(void)progress_end(&r->u.progress);
	return undo_by_menu(ctl, key);
}

static int undo_command(struct ctl *ctl)
{
	const char *job = ctl_args_option(&ctl->args, OPT_JOB),
	           *text = ctl->args.n_operands > 0 ? ctl->args.operands[0] : job;
	struct undo_request r = {.is_job = job != NULL};
	char key[FS_PATH_BYTES_MAX + 1];
	uint64_t number = 0;
	bool is_number;
	int status;

	if (text == NULL)
		return ctl_usage_error(ctl, "too few arguments: give KEY, INDEX or --job INDEX",
		                       NULL);
	if (job != NULL && ctl->args.n_operands > 0)
		return ctl_usage_error(ctl, "--job cannot be combined with KEY or INDEX", NULL);
	if (ctl_take_number(ctl, OPT_JOB, &number) != CTL_DONE)
		return ctl_error(ctl, CTL_USAGE, "'raftctl log' shows the number of each command");
	is_number = text_to_number(text, &number) && number != 0;
	if (!is_number && (status = ctl_take_folder(ctl, 0, key)) != CTL_DONE)
		return status;
	if (text[0] == '\0')
		return ctl_usage_error(
		        ctl, "KEY is empty. To undo the last change of any key, use /", NULL);
	r.spans = history_spans_new(ctl);
	status = undo_begin(&r.u, ctl);
	if (status == CTL_DONE)
		status = is_number ? undo_number(&r, text, number) : undo_key(&r, key);
	undo_request_free(&r);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_NUMBER(OPT_JOB, "INDEX", 1, UINT64_MAX,
                      "undo the whole script or loop that ran this command"),
        UNDO_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl undo app/db.conf\n"
        "  raftctl undo app\n"
        "  raftctl undo 1207\n"
        "  raftctl undo --job 1207\n"
        "\n"
        "Undoes the command with the number INDEX in 'raftctl log', such as a save in an editor,\n"
        "an rsync or 'rm *'. With KEY, it undoes the last command's changes to KEY and below it,\n"
        "and says so if that command also changed other keys. If a key is a number, start it\n"
        "with a slash: /1207.\n"
        "\n"
        "When run interactively with KEY, it first lists the recent commands there, and shows\n"
        "what it will do. Press y to confirm, or a digit to choose another command.\n"
        "\n"
        "A job is a series of commands from one terminal, script or service with no pause of\n"
        "2 s. If the command was part of a job, undo offers to undo all of it, as --job does.\n"
        "\n"
        "Undo refuses to overwrite later changes. An undo is itself a change, so a second\n"
        "'raftctl undo KEY' reverses the first. To go further back, undo by number, newest\n"
        "first, or use 'raftctl revert'. Files that are owned by a session or have a time to\n"
        "live are not restored.\n"
        "\n"
        "Undo also fails if the history did not keep the version just before the command. In\n"
        "both cases, it changes nothing, and suggests a 'raftctl revert' command instead.\n"
        "\n"
        "If another program holds an exclusive lock on a file that must be written, undo waits\n"
        "up to 3 s and then fails.\n"
        "\n"
        "An undo is atomic up to 75,000 steps and 64 MiB. A larger undo asks first and takes a\n"
        "snapshot; if it is interrupted, run it again.\n"
        "\n"
        "Exit codes: 0 done; 1 not done, or not completely; 2 wrong usage; 3 no answer from a\n"
        "majority in time; 4 permission denied.\n";

const struct ctl_command cmd_undo = {
        .name = "undo",
        .operands = "[KEY|INDEX]",
        .summary = "undo a change",
        .details = details,
        .operands_max = 1,
        .options = options,
        .offers_commands = true,
        .run = undo_command,
        .leaves_session_empty = true,
};
