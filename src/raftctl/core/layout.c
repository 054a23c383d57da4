#include "layout.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/check.h"
#include "../../base/mem.h"

#define GAP              2u  /* between columns */
#define ROOM_COMFORTABLE 24u /* optional columns are omitted before a name or a text gets less */

void layout_put_lines(struct buf *out, const struct terminal *t, struct buf *text)
{
	buf_put_u8(text, 0);
	for (char *rest = (char *)text->data; rest != NULL && *rest != '\0';) {
		const char *line = strsep(&rest, "\n");

		if (t->is_for_person)
			layout_put_wrapped(out, "", "  ", line, t->columns);
		else
			buf_printf(out, "%s\n", line);
	}
	buf_free(text);
}

/* ---- tables ---- */

struct grid {
	const struct column *columns;
	size_t n;
	size_t widths[LAYOUT_COLUMNS_MAX]; /* 0: the column is omitted */
};

static bool can_shrink(const struct column *c)
{
	return c->kind == COLUMN_NAME || c->kind == COLUMN_TEXT;
}

static void measure_cells(struct grid *g, const char *cells)
{
	size_t i = 0;

	for (const char *at = cells; *at != '\0';) {
		const size_t len = strcspn(at, "\t\n");
		const bool spans = at[len] != '\t' && i + 1 < g->n;

		rfs_check(i < g->n && at[len] != '\0');
		if (!spans)
			g->widths[i] = MAX(g->widths[i], layout_measure(at, len));
		i = at[len] == '\t' ? i + 1 : 0;
		at += len + 1;
	}
}

/* Returns the width of the table if no name or text gets more than `room` columns. */
static size_t measure_grid(const struct grid *g, size_t room)
{
	size_t total = 0;

	for (size_t i = 0; i < g->n; i++) {
		const size_t width = g->widths[i];

		if (width > 0)
			total += GAP + (can_shrink(&g->columns[i]) ? MIN(width, room) : width);
	}
	return total - MIN(total, GAP);
}

static void fit_grid(struct grid *g, size_t width)
{
	size_t room = MAX(width, LAYOUT_ROOM_MIN);

	for (size_t i = g->n; i-- > 0 && measure_grid(g, ROOM_COMFORTABLE) > width;)
		if (g->columns[i].is_optional)
			g->widths[i] = 0;
	while (room > LAYOUT_ROOM_MIN && measure_grid(g, room) > width)
		room--;
	for (size_t i = 0; i < g->n; i++)
		if (can_shrink(&g->columns[i]))
			g->widths[i] = MIN(g->widths[i], room);
}

static void pad_line(struct buf *line, size_t column)
{
	const size_t width = line->len > 0 ? layout_width((const char *)line->data) : 0;

	buf_printf(line, "%*s", (int)(column - MIN(column, width)), "");
}

/* Append a row to `out`, and cut `row` into its cells. */
static void put_row(struct buf *out, const struct grid *g, char *row, size_t width)
{
	SCOPED(buf_free) struct buf line = {0};
	const char *wrapped = "";
	char *indent;
	size_t column = 0;

	for (size_t i = 0; row != NULL; i++) {
		const char *cell = strsep(&row, "\t");
		const enum column_kind kind = g->columns[i].kind;
		const bool spans = row == NULL && i + 1 < g->n;

		if (cell[0] != '\0' && (spans || (kind == COLUMN_TEXT && g->widths[i] > 0))) {
			pad_line(&line, column);
			wrapped = cell;
		} else if (cell[0] != '\0' && g->widths[i] > 0) {
			pad_line(&line, kind == COLUMN_NUMBER
			                        ? column + g->widths[i] - layout_width(cell)
			                        : column);
			layout_put_clipped(&line, cell, g->widths[i]);
		}
		if (row != NULL && g->widths[i] > 0)
			column += g->widths[i] + GAP;
	}
	indent = mem_printf("%*s", (int)column, "");
	layout_put_wrapped(out, line.len > 0 ? (const char *)line.data : "", indent, wrapped,
	                   MAX(width, column + LAYOUT_ROOM_MIN));
	free(indent);
}

void layout_put_table(struct buf *out, const struct terminal *t, const struct column *columns,
                      const char *cells)
{
	struct grid g = {.columns = columns};
	SCOPED(buf_free) struct buf rows = {0};

	for (; columns[g.n].title != NULL; g.n++) {
		terminal_put(&rows, t, TONE_STRONG, "%s", columns[g.n].title);
		buf_printf(&rows, "%c", columns[g.n + 1].title != NULL ? '\t' : '\n');
	}
	rfs_check(g.n > 0 && g.n <= LAYOUT_COLUMNS_MAX);
	buf_printf(&rows, "%s", cells);
	measure_cells(&g, (const char *)rows.data);
	fit_grid(&g, t->columns);
	for (char *rest = (char *)rows.data; *rest != '\0';)
		put_row(out, &g, strsep(&rest, "\n"), t->columns);
}
