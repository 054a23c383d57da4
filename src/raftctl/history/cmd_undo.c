/* The command 'raftctl undo': undoes the changes of one user command, as 'raftctl log' shows it. With --job, it undoes
 * all commands of that script or terminal. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../client/uv/local_source.h"
#include "../../model/shown.h"
#include "../core/offer.h"
#include "../core/typed.h"
#include "../keys/calls/take_key.h"
#include "keyboard.h"
#include "restore.h"
#include "screen.h"

/* The terminal rows that the menu needs for its headings, the author, the line "and 9 more", the hints on which keys to
 * press, and the prompt. */
#define MENU_ROWS    9u
#define INDENT       "      "
#define OTHERS_SHOWN 3u

static struct shell_line undo_line(const struct restoring *r, uint64_t number, bool is_job)
{
	return ctl_on_same_cluster(
	        r->ctl,
	        SHELL_LINE("raftctl", "undo", is_job ? "--job" : NULL, shell_number(number).text,
	                   ctl_has_option(r->ctl, OPT_DRY_RUN) ? "--dry-run" : NULL));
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

/* ---- what the user may have meant instead ---- */

static void name_covered_command(const struct restoring *r)
{
	struct history_found covered = {0};

	if (undo_find_covered(&r->u, &covered))
		(void)ctl_offer(
		        r->ctl, CTL_DONE, undo_line(r, covered.number, false).text,
		        "while that job was running, %s changed %s. To undo this change instead",
		        plain_who(&covered).text, covered.lines[0].path);
	history_found_free(&covered);
}

static void name_adjacent_job(const struct restoring *r)
{
	char key[FS_PATH_BYTES_MAX + 1];
	const uint64_t index = undo_find_adjacent(&r->u, key);

	if (index != 0)
		(void)ctl_offer(
		        r->ctl, CTL_DONE, undo_line(r, index, true).text,
		        "a pause or 'su -c' splits a script into several jobs. Another job "
		        "on that host changed %s at about the same time. To undo that job too",
		        key);
}

static void offer_revert(void *restoring, const struct undo_revert *v)
{
	const struct restoring *r = restoring;
	const bool is_before = v->command != 0;
	const struct shell_line revert = SHELL_LINE(
	        "raftctl", "revert", shell_key(v->key).text, is_before ? "--before" : "--to",
	        shell_number(is_before ? v->command : v->point).text,
	        r->u.options.touches ? "--touch" : NULL,
	        v->outlook == REVERT_SKIPS_SOME ? "--skip-missing" : NULL,
	        v->key[0] == '\0' ? "--force" : NULL);
	SCOPED(buf_free) struct buf others = {0};

	(void)ctl_report(r->ctl, v->failure);
	for (size_t i = 0; i < MIN(v->others.n, OTHERS_SHOWN); i++)
		buf_printf(&others, "%s%s", i > 0 ? ", " : ", such as ", v->others.at[i]);
	if (v->others.n > OTHERS_SHOWN)
		buf_printf(&others, " and %zu more", v->others.n - OTHERS_SHOWN);
	buf_put_u8(&others, '\0');
	if (v->outlook == REVERT_FAILS)
		(void)ctl_offer(r->ctl, CTL_DONE,
		                SHELL_LINE("raftctl", "log", "-p", shell_key(v->key).text).text,
		                "the contents of %s at point %" PRIu64
		                " were not kept either. To see the remaining versions",
		                v->key, v->point);
	else
		(void)ctl_offer_on_cluster(
		        r->ctl, CTL_DONE, revert,
		        "a revert also rolls back what other programs wrote%s. To revert "
		        "to %s%s, and lose all later changes there",
		        (const char *)others.data,
		        is_before ? "the state before the command" : "the nearest earlier version",
		        v->outlook == REVERT_REMOVES ? ", in which this key does not exist" : "");
}

static void print_notices(struct restoring *r, bool is_by_key)
{
	struct ctl *ctl = r->ctl;
	const struct history_found *g = &r->u.part;

	(void)progress_end(&r->progress);
	if (r->u.is_job)
		name_adjacent_job(r);
	if (r->u.left_key != NULL && r->u.cut_index == 0)
		(void)ctl_offer(ctl, CTL_DONE, undo_line(r, r->u.all.number, false).text,
		                "this command also changed keys outside %s, such as %s. To undo "
		                "all its changes",
		                r->u.key, r->u.left_key);
	if (r->u.paused.last != 0 && !r->u.is_job && !r->u.is_of_job)
		(void)ctl_offer(ctl, CTL_DONE, undo_line(r, g->number, true).text,
		                "to undo all changes of that process");
	if (!r->u.is_of_job || r->ask != NULL)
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
 * to undo that whole job. Returns r->u.failure.code. */
static int choose_extent(struct restoring *r)
{
	const struct history_found *g = &r->u.part;
	const char *me = local_source_of_raftctl()->user;
	struct failure f = {0};
	char *text;

	(void)progress_end(&r->progress);
	text = mem_printf("command %" PRIu64 " was run by %s at %s", g->number, g->who,
	                  shown_local_date(g->stamp.date_ns).text);
	if (g->user[0] != '\0' && strcmp(g->user, me) != 0)
		plan_warn(&r->u.plan, "%s", text);
	else if (isatty(STDERR_FILENO))
		ctl_warn(r->ctl, "%s", text);
	free(text);
	undo_find_neighbours(&r->u, &f);
	(void)ctl_report(r->ctl, &f);
	if (r->u.is_of_job && r->ask == NULL && r->u.plan.user.can_ask)
		r->u.is_job = ctl_user_agrees(r->ctl,
		                              "It was part of a script or loop. Undo the whole job "
		                              "instead of only this command?");
	if (r->u.is_job && undo_widen_to_job(&r->u) == 0)
		ctl_warn(r->ctl, "the job ran %zu command%s, from %s to %s", g->choice.n,
		         g->choice.n == 1 ? "" : "s", shown_local_date(g->span.first_ns).text,
		         shown_local_date(g->span.last_ns).text);
	return r->u.failure.code;
}

static int undo_found(struct restoring *r, bool is_by_key)
{
	struct undo *u = &r->u;
	SCOPED(mem_free_text)
	char *who = mem_strdup(u->part.who); /* choose_extent() may replace u->part */
	int status;

	if (choose_extent(r) == 0)
		(void)undo_read_changes(u);
	status = restoring_report(r);
	if (status == CTL_DONE || u->needs_revert)
		print_notices(r, is_by_key);
	r->again = undo_line(r, u->part.number, u->is_job);
	SHELL_ADD(&r->again, u->options.touches ? "--touch" : NULL);
	r->point = u->part.from;
	r->who = who;
	if (status == CTL_DONE)
		status = restoring_run(r);
	if (u->needs_revert)
		undo_advise_revert(u, offer_revert, r);
	return status;
}

static int undo_number(struct restoring *r, const char *text, uint64_t number)
{
	if (undo_find_number(&r->u, number) != 0)
		return restoring_report(r);
	if (r->u.part.n > 0)
		return undo_found(r, false);
	(void)ctl_error(r->ctl, CTL_NO, "%s: 'raftctl log' has no change with this number%s%s",
	                text, r->u.is_job ? "" : ". If you meant the key with this name, use /",
	                r->u.is_job ? "" : text);
	undo_advise_for_lost_number(&r->u, number, offer_revert, r);
	return CTL_NO;
}

static int fail_without_change(struct ctl *ctl)
{
	return ctl_error(ctl, CTL_NO, "%s: the history has no changes for this key",
	                 ctl->args.operands[0]);
}

static int undo_at_key(struct restoring *r, const char *key, const struct past_stamp *chosen)
{
	if (undo_find_at_key(&r->u, key, chosen) != 0)
		return restoring_report(r);
	return r->u.part.n > 0 ? undo_found(r, true) : fail_without_change(r->ctl);
}

/* ---- the interactive menu ---- */

struct menu {
	struct restoring r; /* must be first: confirm_choice() casts it to the menu */
	struct recent list;
	size_t chosen;
	bool is_job;
	bool has_asked, has_new_choice; /* both are reset for each request `r` */
	unsigned n_keys;
};

/* Returns how many leading bytes to omit from each printed timestamp. The year is always omitted. The month and day are
 * omitted too if all commands ran today. */
static size_t count_obvious_date_bytes(const struct recent *list)
{
	const size_t day_len = strlen("2026-12-24 ");

	for (size_t i = 0; i < list->n; i++)
		if (strncmp(shown_local_date(list->at[i].found.stamp.date_ns).text,
		            shown_local_date((int64_t)clock_real_ns()).text, day_len) != 0)
			return strlen("2026-");
	return day_len;
}

/* Print `head` and the command's summary on one line, or on two lines if the terminal is too narrow. Returns the number
 * of terminal rows used. */
static size_t print_command(const char *head, const struct recent_command *c)
{
	const char *mark = c->is_running ? "  (still running)" : "";
	const size_t len = c->summary.len + strlen(mark);
	const bool fits = screen_rows_of(strlen(head) + strlen("  ") + len) == 1;

	text_print(stderr, "%s", head);
	(void)fputs(fits ? "  " : "\n" INDENT, stderr);
	(void)fwrite(c->summary.data, 1, c->summary.len, stderr);
	(void)fprintf(stderr, "%s\n", mark);
	if (c->n_omitted > 0)
		(void)fprintf(stderr, INDENT "and %zu similar command%s\n", c->n_omitted,
		              c->n_omitted == 1 ? "" : "s");
	return screen_rows_of(strlen(head)) + (fits ? 0 : screen_rows_of(strlen(INDENT) + len)) +
	       (c->n_omitted > 0);
}

/* Print the list on standard error, and mark entry `chosen` with a star. Returns the number of terminal rows used. */
static size_t print_recent(const struct recent *list, size_t chosen)
{
	const size_t skipped = count_obvious_date_bytes(list);
	size_t rows = 0;
	int width = 0;

	for (size_t i = 0; i < list->n; i++)
		width = MAX(width, (int)strlen(list->at[i].found.who));
	for (size_t i = 0; i < list->n; i++) {
		const struct history_found *f = &list->at[i].found;
		SCOPED(mem_free_text)
		char *head = mem_printf("%s [%zu] %5" PRIu64 "  %s  %-*s", i == chosen ? "*" : " ",
		                        i + 1, f->number,
		                        shown_local_date(f->stamp.date_ns).text + skipped, width,
		                        f->who);

		rows += print_command(head, &list->at[i]);
	}
	return rows;
}

/* Prompt for one key press, unless there is nothing to choose. Returns whether the user confirmed the plan. */
static bool ask_for_choice(struct menu *m, bool has_plan)
{
	const bool has_job = m->r.u.is_of_job || m->is_job;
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
	key = keyboard_ask(m->r.ctl,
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

static int confirm_choice(struct restoring *r)
{
	struct menu *m = (struct menu *)r;
	const bool has_plan = r->u.trees.n_steps > 0, agrees = ask_for_choice(m, has_plan);

	static_assert(offsetof(struct menu, r) == 0, "a menu begins with its undo");
	if (m->has_new_choice)
		return CTL_NO;
	screen_end();
	return agrees || !has_plan ? CTL_DONE : ctl_error(r->ctl, CTL_NO, "nothing was changed");
}

/* Show the recent commands and the plan for undoing the chosen one. Run the plan if the user confirms it. */
static int offer_choice(struct ctl *ctl, struct menu *m, const char *key)
{
	size_t rows;
	int status;

	m->has_asked = m->has_new_choice = false;
	text_print(stderr, "Recent commands that changed %s:\n", shown_key(key));
	rows = print_recent(&m->list, m->chosen);
	(void)fprintf(stderr, "To undo %s[%zu]%s:\n", m->is_job ? "the whole job of " : "",
	              m->chosen + 1,
	              m->list.at[m->chosen].is_running ? ", which is still running" : "");
	(void)restoring_begin(&m->r, ctl);
	status = restoring_report(&m->r);
	m->r.u.is_job = m->is_job;
	m->r.ask = confirm_choice;
	m->r.ask_rows = rows + MENU_ROWS;
	if (status == CTL_DONE)
		status = undo_at_key(&m->r, key, &m->list.at[m->chosen].found.stamp);
	if (status == CTL_NO && !m->has_asked && !interrupts_pending())
		(void)ask_for_choice(m, false);
	undo_end(&m->r.u);
	return status;
}

static int undo_by_menu(struct ctl *ctl, const char *key)
{
	struct menu m = {0};
	struct failure f = {0};
	int status;

	(void)recent_read(ctl->cluster, key, &m.list, &ctl->dialog, &f);
	status = ctl_report(ctl, &f);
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

static int undo_key(struct restoring *r, const char *key)
{
	struct ctl *ctl = r->ctl;

	if (undo_find_interrupted(&r->u, key) != 0)
		return restoring_report(r);
	if (r->u.number != 0 || ctl->args.json || ctl_is_decided(ctl) || !has_person(ctl))
		return undo_at_key(r, key, NULL);
	(void)progress_end(&r->progress);
	return undo_by_menu(ctl, key);
}

static int undo_command(struct ctl *ctl)
{
	const char *job = ctl_args_option(&ctl->args, OPT_JOB),
	           *text = ctl->args.n_operands > 0 ? ctl->args.operands[0] : job;
	struct restoring r;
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
	(void)restoring_begin(&r, ctl);
	status = restoring_report(&r);
	r.u.is_job = job != NULL;
	if (status == CTL_DONE)
		status = is_number ? undo_number(&r, text, number) : undo_key(&r, key);
	undo_end(&r.u);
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
        "what it will do. Press y to confirm, or a digit to choose another command. A script\n"
        "gets no list. It needs --yes if undo warns of a risk, for example of lost contents, a\n"
        "lock, or a command of another user.\n"
        "\n"
        "A job is a series of commands from one terminal, script or service with no pause of\n"
        "2 s. If the command was part of a job, undo offers to undo all of it, as --job does.\n"
        "A program that paused and has exited, such as 'rm -i', belongs to one job. To undo only\n"
        "its last part, a script needs --yes.\n"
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
        "An undo is atomic up to 75,000 steps and 64 MiB. A larger undo needs confirmation and\n"
        "takes a snapshot; if it is interrupted, run it again.\n"
        "\n"
        "With --json: an object with done, point (the restored one), atomic, index (of the\n"
        "undo), snapshot, by (who ran the command), and lists. Each of the steps has key, and\n"
        "the action create, restore, remove, rename, link or mtime. It can also have from (the\n"
        "existing name) and loses_contents. Each entry of skipped has key, and the reason\n"
        "vanishes, scratch, not_kept or destroyed. history_off names the directories whose\n"
        "history is or was off. lost, locked and warnings are as for 'raftctl deploy'.\n"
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
        .kinds = {OPERAND_KEY},
};
