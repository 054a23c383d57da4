#include "layout_text.h"

#include <limits.h>
#include <locale.h>
#include <string.h>
#include <sys/param.h>
#include <wchar.h>
#include "../../base/text.h"

#define CLIP_MARK "..."
#define COLOR_END "\033[0m"

/* ---- widths ---- */

/* A character or a colour sequence, or several characters that must stay together. */
struct piece {
	size_t len, width;
};

/* Returns the character or the colour sequence at `at`, which must not be the end of the text. Names are printed as UTF-8
 * in every locale, so they are measured as UTF-8 too. */
static struct piece read_character(const char *at)
{
	static locale_t utf8;
	locale_t previous;
	size_t len;
	wchar_t c;
	int width;

	if (text_has_prefix(at, "\033[")) {
		len = 2 + strspn(at + 2, "0123456789;");
		return (struct piece){len + (at[len] == 'm'), 0};
	}
	if (utf8 == (locale_t)0)
		utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
	previous = uselocale(utf8);
	len = mbrtowc(&c, at, strnlen(at, MB_LEN_MAX), &(mbstate_t){});
	width = len <= MB_LEN_MAX ? wcwidth(c) : -1;
	(void)uselocale(previous);
	return (struct piece){len <= MB_LEN_MAX ? len : 1, width >= 0 ? (size_t)width : 1};
}

size_t layout_measure(const char *text, size_t len)
{
	size_t width = 0;

	for (const char *at = text; at < text + len;) {
		const struct piece c = read_character(at);

		width += c.width;
		at += c.len;
	}
	return width;
}

size_t layout_width(const char *text)
{
	return layout_measure(text, strlen(text));
}

void layout_put_clipped(struct buf *out, const char *text, size_t width)
{
	const size_t total = layout_width(text);
	const size_t kept = width - MIN(width, strlen(CLIP_MARK));
	size_t head = kept / 2, column = 0;
	bool is_marked = false, is_shown = true;

	buf_printf(out, "%s", total <= width ? text : "");
	for (const char *at = text; total > width && *at != '\0';) {
		const struct piece c = read_character(at);

		if (!is_marked && column + c.width > head) {
			buf_printf(out, "%.*s", (int)(width - kept), CLIP_MARK);
			is_marked = true;
			head = column;
		}
		if (c.width > 0) /* an accent shares the fate of its letter */
			is_shown = !is_marked || total - column <= kept - head;
		if (is_shown || *at == '\033')
			buf_printf(out, "%.*s", (int)c.len, at);
		column += c.width;
		at += c.len;
	}
}

/* ---- wrapping ---- */

struct wrapper {
	struct buf *out;
	const char *next;
	size_t width, column;
	bool is_line_empty;
	const char *color; /* the colour sequence that is in effect, or NULL */
};

/* Each line sets and ends its own colour, because a pager may show it without the line before. */
static void break_line(struct wrapper *w)
{
	if (w->color != NULL)
		buf_printf(w->out, COLOR_END "\n%s%.*s", w->next, (int)read_character(w->color).len,
		           w->color);
	else
		buf_printf(w->out, "\n%s", w->next);
	w->column = layout_width(w->next);
	w->is_line_empty = true;
}

static void put_word(struct wrapper *w, const char *word, size_t len, bool may_break)
{
	for (const char *at = word; at < word + len;) {
		struct piece c = read_character(at);

		/* A backslash must stay with the character that it escapes. */
		if (at[0] == '\\' && at + 1 < word + len && at[1] > ' ' && at[1] <= '~')
			c = (struct piece){2, 2};
		if (may_break && c.width > 0 && !w->is_line_empty && w->column + c.width > w->width)
			break_line(w);
		if (*at == '\033')
			w->color = text_has_prefix(at, COLOR_END) ? NULL : at;
		buf_printf(w->out, "%.*s", (int)c.len, at);
		w->column += c.width;
		w->is_line_empty &= c.width == 0;
		at += c.len;
	}
}

static bool begins_with_word(const char *text, const char *word)
{
	return text_has_prefix(text, word) && text[strlen(word)] == ' ';
}

/* Returns the length of the command that begins at `at` in `text`, or 0 if none begins there. */
static size_t measure_command(const char *text, const char *at)
{
	const bool is_quoted = at[0] == '\'';
	const bool follows_colon = at >= text + 2 && text_has_prefix(at - 2, ": ");
	const char *name = at + is_quoted, *end;

	if (!begins_with_word(name, "raftctl") && !begins_with_word(name, "sudo"))
		return 0;
	if (!is_quoted && !follows_colon)
		return 0;
	end = strstr(name, is_quoted ? "'" : ". ");
	return end != NULL ? (size_t)(end - at) + strcspn(end, " ") : strlen(at);
}

void layout_put_wrapped(struct buf *out, const char *first, const char *next, const char *text,
                        size_t width)
{
	struct wrapper w = {out, next, width, layout_width(first), .is_line_empty = true};
	const size_t room = width - MIN(width, layout_width(next));

	buf_printf(out, "%s", first);
	for (const char *at = text; at[strspn(at, " ")] != '\0';) {
		const size_t spaces = strspn(at, " ");
		const char *word = at + spaces;
		const size_t command_len = measure_command(text, word);
		const size_t len = command_len > 0 ? command_len : strcspn(word, " ");
		const size_t word_width = layout_measure(word, len);
		/* A word that has to be broken anyway may as well begin in this line. */
		const size_t needed =
		        command_len == 0 && word_width > room ? LAYOUT_ROOM_MIN : word_width;

		if (!w.is_line_empty && w.column + spaces + needed > width)
			break_line(&w);
		else
			put_word(&w, at, spaces, true);
		put_word(&w, word, len, command_len == 0);
		at = word + len;
	}
	buf_printf(out, "\n");
}
