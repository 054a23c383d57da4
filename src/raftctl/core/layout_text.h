/* Measures, clips and wraps a line of text. Does no I/O.
 *
 * All text must be escaped already (base/text.h), and may contain the colours of terminal_put(). Widths are in columns
 * of the screen, in which a Chinese character takes two and a combining accent none. The functions that append to `out`
 * end it with a NUL, as buf_printf() does. */
#ifndef RFS_RAFTCTL_CORE_LAYOUT_TEXT_H
#define RFS_RAFTCTL_CORE_LAYOUT_TEXT_H

#include "../../base/buf.h"

#define LAYOUT_ROOM_MIN 8u /* a smaller width is useless for a name or a text */
/* Continues a wrapped line that users may paste into a shell. Its first word could otherwise run as a command, but a
 * line that begins with "|" is a syntax error. */
#define LAYOUT_GUTTER "  | "

size_t layout_width(const char *text);
size_t layout_measure(const char *text, size_t len); /* the width of the first `len` bytes */
/* Append `text`. If it is wider than `width`, "..." replaces its middle, because similar names differ at either end. */
void layout_put_clipped(struct buf *out, const char *text, size_t width);
/* Append the line `text` as lines of at most `width` columns. The first begins with `first`, and the others with `next`.
 * Lines break at spaces, and inside a word only if it is longer than a line.
 *
 * A command must stay on one line to be pasted, so it is never broken, and may exceed `width`. A command is what begins
 * with "raftctl " or "sudo ", either in single quotes, or after a colon and up to the end of its sentence. */
void layout_put_wrapped(struct buf *out, const char *first, const char *next, const char *text,
                        size_t width);

#endif
