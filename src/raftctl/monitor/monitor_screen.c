/* Draw the output of `raftctl monitor` on a terminal. Each change redraws everything. What does not
 * fit is cut at the bottom. */
#include <inttypes.h>
#include <langinfo.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>
#include "../../base/time_zone.h"
#include "../core/full_screen.h"
#include "../core/layout.h"
#include "monitor.h"

#define WAIT_MS             250
#define SUSPEND_SECONDS     5u /* if the user types no number */
#define SUSPEND_SECONDS_MAX 3600u
#define ADMIN_MS            10000u
#define CHART_COLUMN        25

enum asking { ASK_NOTHING, ASK_TRANSFER, ASK_SUSPEND };

struct screen {
	struct monitor *m;
	bool utf8, ended, paused;
	raft_id chosen; /* the selected node; 0: none */
	enum asking asking;
	uint64_t seconds; /* the number that the user is typing */
};

enum { COLOUR_NONE, COLOUR_GOOD, COLOUR_BAD, COLOUR_WARN, COLOUR_DIM };

/* ---- drawing ---- */

/* Draw one line. Draw the lines from top to bottom: a long text continues in the next line. */
__attribute__((format(printf, 4, 5))) static void draw_line(int y, attr_t attributes, short colour,
                                                            const char *fmt, ...)
{
	va_list ap;

	if (move(y, 0) == ERR)
		return;
	(void)clrtoeol();
	va_start(ap, fmt);
	(void)vw_printw(stdscr, fmt, ap);
	va_end(ap);
	(void)mvchgat(y, 0, -1, attributes, colour, NULL);
}

/* Returns the width for text. The first column is a margin, and text in the last one would move the cursor on. */
static size_t text_columns(void)
{
	return COLS > 2 ? (size_t)COLS - 2 : 1;
}

/* Draw `text`, wrapped, but not into the last line. Returns the next free line. */
static int draw_wrapped(int y, short colour, const char *text)
{
	SCOPED(buf_free) struct buf lines = {0};

	layout_put_wrapped(&lines, "", "  ", text, text_columns());
	for (char *rest = (char *)lines.data; rest != NULL && *rest != '\0' && y < LINES - 1;)
		draw_line(y++, A_NORMAL, colour, " %s", strsep(&rest, "\n"));
	return y;
}

/* Append the part of the title that follows the cluster's name. */
static void put_title_facts(struct buf *out, const struct screen *sc, bool has_commit)
{
	const struct monitor *m = sc->m;
	const time_t now = time(NULL);
	char when[16];
	struct tm tm;

	buf_printf(out, "   %zu of %zu nodes up   ", m->up, m->n);
	if (m->leader != 0)
		buf_printf(out, "leader %" PRIu64 ", term %" PRIu64, m->leader, m->term);
	else
		buf_printf(out, "NO LEADER");
	if (has_commit)
		buf_printf(out, "   commit %" PRIu64, m->commit);
	(void)strftime(when, sizeof(when), "%H:%M:%S", localtime_r(&now, &tm));
	if (sc->paused)
		buf_printf(out, "   PAUSED");
	else
		buf_printf(out, "   %s%s", when, time_zone_suffix());
}

/* A narrow screen omits the commit index, which the table has too, and then shortens the name. */
static void draw_title(const struct screen *sc)
{
	const size_t room = text_columns() - MIN(text_columns(), strlen("cluster "));
	SCOPED(buf_free) struct buf name = {0}, facts = {0};

	put_title_facts(&facts, sc, true);
	if (layout_width(sc->m->cluster) + facts.len > room) {
		buf_clear(&facts);
		put_title_facts(&facts, sc, false);
	}
	layout_put_clipped(&name, sc->m->cluster,
	                   MAX(room - MIN(room, facts.len), LAYOUT_ROOM_MIN));
	draw_line(0, A_REVERSE, COLOUR_NONE, " cluster %s%s", (const char *)name.data,
	          (const char *)facts.data);
}

static short colour_of(const struct survey_node *n)
{
	if (!n->reachable || n->status.is_diverged)
		return COLOUR_BAD;
	if (view_health_of(n->survey, n->at.id) != NODE_WORKS)
		return COLOUR_WARN;
	if (strcmp(n->status.role, "leader") == 0)
		return COLOUR_GOOD;
	return strcmp(n->status.role, "follower") == 0 ? COLOUR_NONE : COLOUR_WARN;
}

/* Draw the table of nodes. Returns the next free line. */
static int draw_nodes(const struct screen *sc, int y)
{
	const struct terminal t = {.is_for_person = true, .columns = text_columns()};
	SCOPED(buf_free) struct buf table = {0};
	char *rest;

	monitor_put_table(sc->m, &t, &table);
	rest = (char *)table.data;
	draw_line(y++, A_BOLD, COLOUR_NONE, " %s", strsep(&rest, "\n"));
	for (size_t i = 0; i < sc->m->n; i++) {
		const struct survey_node *n = sc->m->nodes[i];

		do
			draw_line(y++, n->at.id == sc->chosen ? A_REVERSE : A_NORMAL, colour_of(n),
			          " %s", strsep(&rest, "\n"));
		while (rest[0] == ' ');
	}
	return y;
}

/* Draw the warnings and the tolerance. Returns the next free line. */
static int draw_verdict(const struct screen *sc, int y)
{
	SCOPED(buf_free) struct buf text = {0};
	char *rest, *line;

	monitor_put_verdict(sc->m, &text);
	rest = (char *)text.data;
	while ((line = strsep(&rest, "\n")) != NULL && line[0] != '\0')
		y = draw_wrapped(y, rest[0] != '\0' ? COLOUR_WARN : COLOUR_NONE, line);
	return y;
}

/* Draw a bar chart in one line, with the latest value at the right. `text` shows it as a number. */
static void draw_chart(const struct screen *sc, int y, const char *name, const char *text,
                       const double values[MONITOR_SAMPLES])
{
	static const char *const blocks[] = {" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
	static const char *const signs[] = {" ", ".", ":", "-", "=", "+", "*", "#", "@"};
	double most = 0;
	int width = COLS - CHART_COLUMN - 1;

	draw_line(y, A_NORMAL, COLOUR_NONE, " %-12s %10s ", name, text);
	width = width > (int)MONITOR_SAMPLES ? (int)MONITOR_SAMPLES : width;
	for (int i = 0; i < width; i++)
		most = values[i] > most ? values[i] : most;
	for (int i = 0; i < width; i++) {
		int level = values[i] > 0 ? 1 + (int)(values[i] / most * 7) : 0;

		(void)mvaddstr(y, CHART_COLUMN + width - 1 - i,
		               sc->utf8 ? blocks[level] : signs[level]);
	}
	(void)mvchgat(y, CHART_COLUMN, -1, A_NORMAL, COLOUR_GOOD, NULL);
}

static void draw_foot(const struct screen *sc)
{
	int y = LINES - 1;

	switch (sc->asking) {
	case ASK_NOTHING:
		draw_line(y, A_REVERSE, COLOUR_NONE,
		          " q quit  up/down choose a node  t make it the leader  s suspend it  "
		          "p pause");
		break;
	case ASK_TRANSFER:
		draw_line(y, A_REVERSE | A_BOLD, COLOUR_NONE,
		          " Transfer the leadership to node %" PRIu64 "?  y yes, n no", sc->chosen);
		break;
	case ASK_SUSPEND:
		draw_line(y, A_REVERSE | A_BOLD, COLOUR_NONE,
		          " Suspend node %" PRIu64 " for how many seconds? %" PRIu64
		          "_  Enter, or Esc",
		          sc->chosen, sc->seconds);
		break;
	}
}

static void draw_screen(const struct screen *sc)
{
	const struct monitor *m = sc->m;
	char text[64], p50[24], p99[24];
	int y;

	draw_title(sc);
	y = draw_verdict(sc, draw_nodes(sc, 1));
	draw_line(y++, A_NORMAL, COLOUR_NONE, " ");
	(void)snprintf(text, sizeof(text), "%.0f", m->writes[0]);
	draw_chart(sc, y++, "writes/s", text, m->writes);
	(void)snprintf(text, sizeof(text), "%.0f", m->reads[0]);
	draw_chart(sc, y++, "reads/s", text, m->reads);
	monitor_time(m->p50_us[0], p50, sizeof(p50));
	monitor_time(m->p99_us[0], p99, sizeof(p99));
	(void)snprintf(text, sizeof(text), "%s/%s", p50, p99);
	draw_chart(sc, y++, "p50/p99", text, m->p99_us);
	draw_line(y++, A_NORMAL, COLOUR_NONE, " ");
	for (size_t i = 0; y < LINES - 1; i++)
		y = draw_wrapped(y, i == 0 ? COLOUR_NONE : COLOUR_DIM,
		                 i < MONITOR_EVENTS ? m->events[i] : "");
	draw_foot(sc);
	(void)refresh();
}

/* ---- keys ---- */

static void move_selection(struct screen *sc, size_t step)
{
	const struct monitor *m = sc->m;
	size_t at = 0;

	if (m->n == 0)
		return;
	while (at < m->n && m->nodes[at]->at.id != sc->chosen)
		at++;
	sc->chosen = m->nodes[at < m->n ? (at + step) % m->n : 0]->at.id;
}

static void on_admin(void *ctx, int code, const char *text)
{
	struct monitor *m = ctx;

	if (text[0] == '\0')
		text = code == 0 ? "done" : rfs_strerror(code);
	monitor_add_event(m, "%s", text);
}

/* Transfer the leadership to the selected node, or suspend it. */
static void send_request(struct screen *sc, enum wire_admin_kind kind)
{
	const struct monitor *m = sc->m;
	bool suspends = kind == WIRE_ADMIN_SUSPEND;
	const struct wire_admin what = {
	        .kind = kind, .member = suspends ? 0 : sc->chosen, .period_ms = sc->seconds * 1000};

	for (size_t i = 0; i < m->n; i++) {
		if (m->nodes[i]->at.id != sc->chosen)
			continue;
		monitor_add_event(sc->m,
		                  suspends ? "asking node %" PRIu64 " to suspend"
		                           : "transferring the leadership to node %" PRIu64,
		                  sc->chosen);
		client_admin(m->ctl->cluster->client, suspends ? &m->nodes[i]->at : NULL, &what,
		             ADMIN_MS, on_admin, sc->m);
	}
}

static void answer_question(struct screen *sc, int key)
{
	bool is_enter = key == '\n' || key == KEY_ENTER;

	if (sc->asking == ASK_TRANSFER) {
		if (key == 'y' || key == 'Y')
			send_request(sc, WIRE_ADMIN_TRANSFER);
		sc->asking = ASK_NOTHING;
	} else if (key >= '0' && key <= '9' && sc->seconds * 10 <= SUSPEND_SECONDS_MAX) {
		sc->seconds = sc->seconds * 10 + (uint64_t)(key - '0');
	} else if (key == KEY_BACKSPACE || key == 127 || key == '\b') {
		sc->seconds /= 10;
	} else if (is_enter && sc->seconds > 0) {
		send_request(sc, WIRE_ADMIN_SUSPEND);
		sc->asking = ASK_NOTHING;
	} else if (key == 27 || key == 'n' || key == 'q') {
		sc->asking = ASK_NOTHING;
	}
}

static void handle_key(struct screen *sc, int key)
{
	switch (key) {
	case 'q':
	case 'Q': sc->ended = true; break;
	case KEY_UP:
	case 'k': move_selection(sc, sc->m->n - 1); break;
	case KEY_DOWN:
	case 'j':
	case '\t': move_selection(sc, 1); break;
	case 'p': sc->paused = !sc->paused; break;
	case 't':
	case 's':
		move_selection(sc, 0);
		sc->asking = key == 't' ? ASK_TRANSFER : ASK_SUSPEND;
		sc->seconds = SUSPEND_SECONDS;
		break;
	default: break;
	}
}

/* ---- the loop ---- */

static void update_until_quit(struct screen *sc)
{
	bool changed = true;
	time_t drawn = 0;

	while (!sc->ended && !interrupts_pending()) {
		int key;

		if (changed || time(NULL) != drawn) {
			drawn = time(NULL);
			draw_screen(sc);
		}
		if ((connection_poll(sc->m->ctl->connection, STDIN_FILENO, WAIT_MS) & ~POLLIN) != 0)
			break; /* the terminal was closed */
		for (changed = false; (key = getch()) != ERR; changed = true) {
			if (sc->asking != ASK_NOTHING && key != KEY_RESIZE)
				answer_question(sc, key);
			else
				handle_key(sc, key);
		}
		if (!sc->paused)
			changed = monitor_work(sc->m) || changed;
	}
}

int monitor_screen(struct monitor *m)
{
	struct screen sc = {.m = m};
	SCREEN *terminal = full_screen_open();

	if (terminal == NULL)
		return ctl_error(m->ctl, CTL_USAGE,
		                 "monitor: cannot draw on a terminal of type '%s' ($TERM). To "
		                 "print text: raftctl monitor --once",
		                 getenv("TERM") != NULL ? getenv("TERM") : "");
	sc.utf8 = strcmp(nl_langinfo(CODESET), "UTF-8") == 0;
	if (has_colors() && terminal_allows_color()) {
		(void)start_color();
		(void)use_default_colors();
		(void)init_pair(COLOUR_GOOD, COLOR_GREEN, -1);
		(void)init_pair(COLOUR_BAD, COLOR_RED, -1);
		(void)init_pair(COLOUR_WARN, COLOR_YELLOW, -1);
		(void)init_pair(COLOUR_DIM, COLOR_CYAN, -1);
	}
	update_until_quit(&sc);
	full_screen_close(terminal);
	return CTL_DONE;
}
