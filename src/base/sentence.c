/* Finds the %s arguments of a format string, and escapes those that would be dangerous in a shell. */
#include "sentence.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "check.h"
#include "mem.h"
#include "text.h"

/* Whether `text` contains shell metacharacters that need escaping. Characters after a backslash are already escaped. */
static bool is_awkward(const char *text, bool is_name)
{
	for (const char *c = text; *c != '\0'; c++) {
		if (*c == '\\') {
			if (*++c == '\0')
				return true;
		} else if (strchr(is_name ? "$`<>|&;!'\"" : "$`<>|&", *c) != NULL ||
		           (*c == ';' && c[1] != ' ')) {
			return true;
		} else if (is_name && *c == '(' && (c == text || c[-1] != ' ' || c[1] == ')')) {
			return true; /* in zsh, the glob *(e:program:) runs a program */
		}
	}
	return false;
}

/* Format only the part of `fmt` before `end`, and return the length of the result. */
__attribute__((format(printf, 1, 0))) static size_t measure_until(const char *fmt, const char *end,
                                                                  va_list ap)
{
	SCOPED(mem_free_text) char *beginning = mem_strndup(fmt, (size_t)(end - fmt));
	va_list copy;
	int len;

	va_copy(copy, ap);
	len = vsnprintf(NULL, 0, beginning, copy);
	va_end(copy);
	rfs_check(len >= 0);
	return (size_t)len;
}

static bool is_place_of_name(const char *text, size_t at)
{
	return at == 0 || text[at - 1] == '/' ||
	       (text[at - 1] == ' ' && (at == 1 || text[at - 2] != ':'));
}

/* Whether `part` is just an absolute path. An error message such as "/etc/x: Permission denied" is not. */
static bool is_absolute_path(const char *part)
{
	return part[0] == '/' && strstr(part, ": ") == NULL;
}

/* Append the formatted sentence to `out`. Returns whether any argument had to be escaped. */
__attribute__((format(printf, 3, 0))) static bool
put_sentence(struct buf *out, bool names_are_paths, const char *fmt, va_list ap)
{
	size_t done = 0;
	va_list copy;
	char *raw;

	va_copy(copy, ap);
	rfs_check(vasprintf(&raw, fmt, copy) >= 0);
	va_end(copy);
	for (const char *at = strchr(fmt, '%'); at != NULL;) {
		const char *kind = at + 1 + strspn(at + 1, "-.*0123456789");

		if (*kind == 's') {
			const size_t from = measure_until(fmt, at, ap),
			             to = measure_until(fmt, kind + 1, ap);
			SCOPED(mem_free_text) char *part = mem_strndup(raw + from, to - from);

			if (is_awkward(part, names_are_paths ? is_absolute_path(part)
			                                     : is_place_of_name(raw, from))) {
				buf_printf(out, "%.*s", (int)(from - done), raw + done);
				shell_put_explanation(out, part);
				done = to;
			}
		}
		at = strchr(kind + 1, '%');
	}
	buf_printf(out, "%s", raw + done);
	free(raw);
	return done > 0;
}

char *sentence_vformat(const char *fmt, va_list ap)
{
	struct buf out = {0};

	(void)put_sentence(&out, false, fmt, ap);
	return (char *)out.data;
}

bool sentence_has_awkward_part(const char *fmt, va_list ap)
{
	SCOPED(buf_free) struct buf out = {0};

	return put_sentence(&out, true, fmt, ap);
}

struct shell_line sentence_name(const char *name)
{
	SCOPED(buf_free) struct buf escaped = {0};
	struct shell_line shown = {0};

	if (is_awkward(name, true))
		shell_put_explanation(&escaped, name);
	(void)snprintf(shown.text, sizeof(shown.text), "%s",
	               escaped.len > 0 ? (const char *)escaped.data : name);
	return shown;
}

struct shell_line sentence_first_name(const char *name)
{
	SCOPED(buf_free) struct buf printable = {0};
	struct shell_line shown;

	if (strpbrk(name, " (") == NULL && !is_awkward(name, true))
		return sentence_name(name);
	text_put_printable(&printable, name, strlen(name));
	buf_put_u8(&printable, 0);
	shown = SHELL_LINE((const char *)printable.data);
	return shown;
}
