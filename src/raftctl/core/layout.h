/* Fits lines and tables into a terminal. Does no I/O. The rules of layout_text.h apply. */
#ifndef RFS_RAFTCTL_CORE_LAYOUT_H
#define RFS_RAFTCTL_CORE_LAYOUT_H

#include "layout_text.h"
#include "terminal.h"

#define LAYOUT_COLUMNS_MAX 16u

/* Append each line of `text` and a newline, and free `text`. For a person, long lines are wrapped and indented. */
void layout_put_lines(struct buf *out, const struct terminal *t, struct buf *text);

enum column_kind {
	COLUMN_WORD,   /* is never shortened */
	COLUMN_NUMBER, /* the same, but aligned to the right */
	COLUMN_NAME,   /* is clipped if the table is too wide */
	COLUMN_TEXT,   /* is wrapped; only for the last column */
};

struct column {
	const char *title; /* NULL ends the list of columns */
	enum column_kind kind;
	bool is_optional; /* a narrow screen omits such columns, the rightmost first */
};

/* Append a line of titles and the rows in `cells`, fitted into t->columns. Tabs separate the cells of a row, and a newline
 * ends each row. If a row has too few cells, its last cell spans the remaining columns, and is wrapped. */
void layout_put_table(struct buf *out, const struct terminal *t, const struct column *columns,
                      const char *cells);

#endif
