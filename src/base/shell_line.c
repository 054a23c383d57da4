/* Quotes the words of the commands that a program prints for the user to paste into a shell.
 *
 * Special characters are escaped with a backslash instead of quotes, because a stray apostrophe earlier in the pasted
 * text would swap the quoted and the unquoted parts. A word with unprintable bytes is written as "$(printf '...')",
 * because dash does not support $'...'. */
#include "shell_line.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "mem.h"
#include "text.h"

#define SPECIAL " !\"#$&'()*;<>?[\\]^`{|}~"

static bool is_ipv6_address(const char *word)
{
	return word[0] == '[' && word[strspn(word, "[]0123456789abcdefABCDEF:.")] == '\0';
}

static void put_printf_word(struct buf *out, const char *word)
{
	buf_printf(out, "\"$(printf '");
	for (const char *c = word; *c != '\0'; c++) {
		const unsigned char byte = (unsigned char)*c;
		const bool is_plain = byte >= ' ' && byte <= '~' && !strchr(SPECIAL "%", byte) &&
		                      (byte != '-' || c > word);

		buf_printf(out, is_plain || byte == ' ' ? "%c" : "\\%03o", byte);
	}
	buf_printf(out, "')\"");
}

/* Quote `word` for the shell, and append it to `out`. `word` must not end with a newline. */
static void put_word(struct buf *out, const char *word)
{
	if (word[0] == '\0' || is_ipv6_address(word)) {
		buf_printf(out, "'%s'", word);
		return;
	}
	if (!text_is_printable(word)) {
		put_printf_word(out, word);
		return;
	}
	for (const char *c = word; *c != '\0'; c++) {
		/* Quote a space at the end of the word, because copy and paste would drop it at the end of a line. */
		if (*c == ' ' && c[1] == '\0')
			buf_printf(out, "' '");
		else if (strchr(SPECIAL, *c) || (*c == '=' && c == word)) /* zsh expands =NAME */
			buf_printf(out, "\\%c", *c);
		else
			buf_printf(out, "%c", *c);
	}
}

static void give_up(struct shell_line *line)
{
	*line = (struct shell_line){.text = "# the command is too long to print",
	                            .is_too_long = true};
}

void shell_line_add_syntax(struct shell_line *line, const char *syntax)
{
	const size_t len = strlen(line->text);
	SCOPED(buf_free) struct buf added = {0};

	if (line->uses_eval && strcmp(syntax, " ") != 0)
		put_word(&added, syntax);
	else
		buf_printf(&added, "%s", syntax);
	if (line->is_too_long || len + added.len >= sizeof(line->text))
		give_up(line);
	else
		memcpy(line->text + len, added.data, added.len + 1);
}

/* Convert `line` to the form `eval QUOTED-COMMAND`. This is needed for a word that ends with a newline: such a word
 * cannot be written as "$(printf ...)", because the shell strips trailing newlines from the output. */
static void switch_to_eval(struct shell_line *line)
{
	SCOPED(mem_free_text) char *so_far = mem_strdup(line->text);

	*line = (struct shell_line){.text = "eval ", .uses_eval = true};
	shell_line_add_syntax(line, so_far);
}

void shell_line_extend(struct shell_line *line, const char *text)
{
	size_t n = strlen(text);
	SCOPED(buf_free) struct buf quoted = {0};
	char *beginning;

	/* If `text` is long enough to fill a struct shell_arg, shell_format() may have truncated it. Print no command
	 * rather than a wrong one. */
	if (line->is_too_long || n >= sizeof(struct shell_arg) - 1) {
		give_up(line);
		return;
	}
	while (n > 0 && text[n - 1] == '\n')
		n--;
	beginning = mem_strndup(text, n);
	put_word(&quoted, beginning);
	if (text[n] != '\0') {
		buf_printf(&quoted, "'%s'", text + n);
		if (!line->uses_eval)
			switch_to_eval(line);
	}
	shell_line_add_syntax(line, (const char *)quoted.data);
	free(beginning);
}

void shell_line_add(struct shell_line *line, const char *const *words, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (words[i] == NULL)
			continue;
		if (line->text[0] != '\0')
			SHELL_ADD_SYNTAX(line, " ");
		shell_line_extend(line, words[i]);
	}
}

struct shell_line shell_line_of(const char *const *words, size_t n)
{
	struct shell_line line = {0};

	shell_line_add(&line, words, n);
	return line;
}

struct shell_line shell_line_of_syntax(const char *syntax)
{
	struct shell_line line = {0};

	shell_line_add_syntax(&line, syntax);
	return line;
}

struct shell_digits shell_number(uint64_t n)
{
	struct shell_digits digits;

	(void)snprintf(digits.text, sizeof(digits.text), "%" PRIu64, n);
	return digits;
}

struct shell_arg shell_format(const char *fmt, ...)
{
	struct shell_arg arg;
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(arg.text, sizeof(arg.text), fmt, ap);
	va_end(ap);
	return arg;
}

struct shell_arg shell_key(const char *key)
{
	const bool needs_slash = key[0] == '-' || key[strspn(key, "0123456789")] == '\0';

	return shell_format("%s%s", needs_slash ? "/" : "", key);
}

struct shell_arg shell_path(const char *path)
{
	return shell_format("%s%s", path[0] == '-' ? "./" : "", path);
}

const char *shell_before_name(const char *name)
{
	return name[0] == '-' ? "--" : NULL;
}

void shell_put_explanation(struct buf *out, const char *text)
{
	SCOPED(buf_free) struct buf shown = {0};

	text_put_printable(&shown, text, strlen(text));
	buf_put_u8(&shown, 0);
	for (const char *c = (const char *)shown.data; *c != '\0'; c++) {
		const char *closing = *c == '\'' ? strchr(c + 1, '\'') : NULL;

		if (closing != NULL) {
			buf_printf(out, "%.*s", (int)(closing - c + 1), c);
			c = closing;
		} else if (strchr("!\"$&'();<>`{|}", *c) ||
		           (*c == '\\' && !isalpha((unsigned char)c[1]))) {
			buf_printf(out, "\\%c", *c);
		} else {
			buf_printf(out, "%c", *c);
		}
	}
}
