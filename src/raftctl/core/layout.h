/* Fits text and tables into the width of a terminal. Does no I/O.
 *
 * All text must be escaped already (base/text.h), and may contain the colours of terminal_put(). Widths are in columns
 * of the screen, in which a Chinese character takes two and a combining accent none. The functions that append to `out`
 * end it with a NUL, as buf_printf() does. */
#ifndef RFS_RAFTCTL_CORE_LAYOUT_H
#define RFS_RAFTCTL_CORE_LAYOUT_H

#include "terminal.h"

#define LAYOUT_COLUMNS_MAX 16u

size_t layout_width(const char *text);
/* Append `text`. If it is wider than `width`, "..." replaces its middle, because similar names differ at either end. */
void layout_put_clipped(struct buf *out, const char *text, size_t width);
/* Append the line `text` as lines of at most `width` columns. The first begins with `first`, and the others with `next`.
 * Lines break at spaces, and inside a word only if it is longer than a line.
 *
 * A command must stay on one line to be pasted, so it is never broken, and may exceed `width`. A command is what begins
 * with "raftctl " or "sudo ", either in single quotes, or after a colon and up to the end of its sentence. */
void layout_put_wrapped(struct buf *out, const char *first, const char *next, const char *text,
                        size_t width);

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
