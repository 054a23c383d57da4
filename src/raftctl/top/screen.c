/* Shows `raftctl top` on a terminal, and refreshes it. */
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include "../../base/minmax.h"
#include "../core/full_screen.h"
#include "top.h"

#define POLL_MS 100

struct screen {
	struct cluster *cluster;
	enum summary_order order;
	size_t rows_max;
	bool has_ended, is_paused;

	/* A refresh is a survey, and then the round `next`. */
	struct survey *survey;
	bool is_asking;
	uint64_t began_ms;
	struct top_round rounds[2], *shown, *next;
	unsigned n_rounds; /* that have ended since the mounts began to count */
};

/* ---- asking ---- */

/* Returns whether there is a new sample. */
static bool refresh_sample(struct screen *sc)
{
	struct cluster *c = sc->cluster;
	struct top_round *old = sc->shown;

	if (sc->survey == NULL && !sc->is_asking &&
	    cluster_now_ms(c) >= sc->began_ms + ACTIVITY_PERIOD_MS) {
		sc->began_ms = cluster_now_ms(c);
		sc->survey = cluster_survey_start(c, TOP_SURVEY_MS + 2 * client_slack_ms(c->client),
		                                  TOP_GRACE_MS);
	}
	if (sc->survey != NULL && sc->survey->pending == 0) {
		top_round_begin(sc->next, c, sc->survey);
		survey_end(sc->survey);
		sc->survey = NULL;
		sc->is_asking = true;
	}
	if (!sc->is_asking || top_round_is_pending(sc->next))
		return false;
	sc->is_asking = false;
	top_round_end(sc->next);
	if (!sc->is_paused) {
		sc->shown = sc->next;
		sc->next = old;
		sc->n_rounds++;
	}
	top_round_free(sc->next);
	return !sc->is_paused;
}

/* ---- drawing ---- */

static size_t count_lines(const struct buf *text)
{
	size_t n = 0;

	for (size_t i = 0; i < text->len; i++)
		n += text->data[i] == '\n';
	return n;
}

/* Append the tables with as many rows as fit above the last line. */
static void put_fitting_tables(const struct screen *sc, struct buf *text)
{
	const struct terminal t = {.columns = (size_t)COLS};
	size_t rows_max = min_u64(sc->rows_max, (uint64_t)LINES);

	summary_make(&sc->shown->summary, sc->order);
	do {
		buf_clear(text);
		top_put_text(text, sc->shown, &t, rows_max);
	} while (count_lines(text) >= (size_t)LINES && --rows_max > 0);
}

static void draw_screen(const struct screen *sc)
{
	const bool is_first = sc->n_rounds == 0 || (sc->n_rounds == 1 && sc->shown->n_answered > 0);
	SCOPED(buf_free) struct buf text = {0};
	bool is_title = false;
	const char *line, *end;
	int y = 0;

	if (is_first)
		buf_printf(&text, "Counting...\n");
	else
		put_fitting_tables(sc, &text);
	buf_printf(&text, "%s", "");
	(void)erase();
	for (line = (const char *)text.data; (end = strchr(line, '\n')) != NULL && y < LINES - 1;
	     line = end + 1) {
		(void)attrset(is_title ? A_BOLD : A_NORMAL);
		(void)mvaddnstr(y++, 0, line, (int)(end - line));
		is_title = end == line;
	}
	(void)attrset(A_NORMAL);
	(void)mvprintw(LINES - 1, 0, "%s by %s. Keys: r u c b w a sort, p pause, q quit",
	               sc->is_paused ? "PAUSED. Sorted" : "Sorted", top_order_names[sc->order]);
	(void)refresh();
}

/* ---- the loop ---- */

static void handle_key(struct screen *sc, int key)
{
	sc->has_ended |= key == 'q' || key == 'Q';
	sc->is_paused ^= key == 'p';
	for (enum summary_order order = 0; order < SUMMARY_ORDERS; order++)
		if (key == top_order_names[order][0])
			sc->order = order;
}

static void refresh_until_quit(struct ctl *ctl, struct screen *sc)
{
	bool has_changed = true;
	int key;

	while (!sc->has_ended && !interrupts_pending()) {
		if (refresh_sample(sc) || has_changed)
			draw_screen(sc);
		if ((connection_poll(ctl->connection, STDIN_FILENO, POLL_MS) & ~POLLIN) != 0)
			break; /* the terminal was closed */
		for (has_changed = false; (key = getch()) != ERR; has_changed = true)
			handle_key(sc, key);
	}
}

bool top_run_screen(struct ctl *ctl, enum summary_order order, size_t rows_max)
{
	struct screen sc = {.cluster = ctl->cluster, .order = order, .rows_max = rows_max};
	SCREEN *terminal = full_screen_open();

	if (terminal == NULL)
		return false;
	sc.shown = &sc.rounds[0];
	sc.next = &sc.rounds[1];
	refresh_until_quit(ctl, &sc);
	full_screen_close(terminal);
	while (top_round_is_pending(sc.next))
		cluster_turn(sc.cluster, POLL_MS);
	top_round_free(sc.shown);
	top_round_free(sc.next);
	return true;
}
