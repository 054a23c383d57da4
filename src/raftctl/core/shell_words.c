/* Splits a line that was typed into raftctl's shell into words, and handles quotes and escapes. */
#include "shell_words.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../base/text.h"

#define BLANKS " \t\r\n"

struct split {
	const char *at; /* rest of the line */
	char *to;       /* end of the present word */
	/* Within the present "…": */
	bool has_special; /* \n, \t, \r or \xNN has become a byte */
	bool is_verbatim; /* the text is of a kind whose backslashes are ordinary characters */
	struct rfs_err *err;
};

static bool is_line_end(const char *at)
{
	return at[strspn(at, "\r\n")] == '\0';
}

/* Whether the text begins like C:\temp. */
static bool is_windows_path(const char *at)
{
	return at[0] >= 'A' && at[0] <= 'Z' && strncmp(at + 1, ":\\", 2) == 0 && at[3] >= 'a' &&
	       at[3] <= 'z' && at[4] >= 'a' && at[4] <= 'z';
}

static int copy_hex_byte(struct split *s)
{
	char digits[3];

	(void)snprintf(digits, sizeof(digits), "%.2s", s->at);
	if (strspn(digits, "0123456789abcdefABCDEF") != 2 || strcmp(digits, "00") == 0)
		return rfs_err_set(s->err, -EINVAL,
		                   "\\x needs two hexadecimal digits, from 01 to ff. To keep all "
		                   "backslashes, use single quotes");
	*s->to++ = (char)strtoul(digits, NULL, 16);
	s->at += 2;
	return 0;
}

/* Handle what follows a backslash within "…". */
static int copy_escape(struct split *s)
{
	const char c = *s->at;

	if (c == '\0' || strchr("ntrx\"\\$`", c) == NULL) {
		*s->to++ = '\\';
		s->is_verbatim = true;
		return 0;
	}
	s->at++;
	s->has_special = s->has_special || strchr("ntrx", c) != NULL;
	switch (c) {
	case 'n': *s->to++ = '\n'; return 0;
	case 't': *s->to++ = '\t'; return 0;
	case 'r': *s->to++ = '\r'; return 0;
	case 'x': return copy_hex_byte(s);
	default: *s->to++ = c; return 0;
	}
}

static int copy_quoted(struct split *s, char quote)
{
	s->has_special = false;
	s->is_verbatim = is_windows_path(s->at + 1);
	for (s->at++; *s->at != quote;) {
		if (*s->at == '\0')
			return rfs_err_set(s->err, -EINVAL, "the quotation mark %c is not closed",
			                   quote);
		if (*s->at == '\\' && quote == '"') {
			s->at++;
			if (copy_escape(s) != 0)
				return -EINVAL;
			continue;
		}
		*s->to++ = *s->at++;
	}
	s->at++;
	if (s->has_special && s->is_verbatim)
		return rfs_err_set(
		        s->err, -EINVAL,
		        "ambiguous backslashes: within \"\", \\n, \\t, \\r and \\xNN are "
		        "special characters, but this text looks like a path or a pattern. "
		        "To keep all backslashes, use single quotes; to keep one, write \\\\");
	return 0;
}

static int copy_word(struct split *s)
{
	while (strchr(BLANKS, *s->at) == NULL) { /* ends at the NUL, too: strchr() finds it */
		if (*s->at == '"' || *s->at == '\'') {
			if (copy_quoted(s, *s->at) != 0)
				return -EINVAL;
			continue;
		}
		if (*s->at == '\\' && is_line_end(++s->at))
			return rfs_err_set(s->err, -EINVAL,
			                   "the line ends with a backslash, but lines cannot be "
			                   "continued. To keep the backslash, use single quotes");
		*s->to++ = *s->at++;
	}
	*s->to++ = '\0';
	return 0;
}

/* Skip the blanks and the comment before the next word. If lines end with CR alone, they all arrive
 * as one line, and a comment would hide the later ones. */
static int skip_to_word(struct split *s)
{
	const char *begin = s->at, *cr;

	s->at += strspn(s->at, BLANKS);
	if (*s->at == '#')
		s->at += strlen(s->at);
	cr = memchr(begin, '\r', (size_t)(s->at - begin));
	if (cr == NULL || cr[strspn(cr, BLANKS)] == '\0')
		return 0;
	return rfs_err_set(s->err, -EINVAL,
	                   "a carriage return is within the line. Lines must end with LF or CRLF");
}

int words_split(struct words *w, const char *line, struct rfs_err *err)
{
	struct split s = {.at = line, .err = err};
	int rc = 0;

	/* A word is never longer than its source text, so this buffer is large enough. */
	*w = (struct words){.bytes = mem_alloc(strlen(line) + 2)};
	s.to = w->bytes;
	while (rc == 0 && (rc = skip_to_word(&s)) == 0 && *s.at != '\0') {
		if (w->n == SHELL_WORDS_MAX) {
			rc = rfs_err_set(err, -EINVAL, "more than %u words", SHELL_WORDS_MAX);
			break;
		}
		w->at[w->n++] = s.to;
		rc = copy_word(&s);
	}
	if (rc != 0 || w->n == 0)
		words_free(w);
	return rc;
}

void words_free(struct words *w)
{
	free(w->bytes);
	*w = (struct words){0};
}

int words_check_encoding(const char *text, size_t n, struct rfs_err *err)
{
	if (n >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0))
		return rfs_err_set(err, -EINVAL,
		                   "begins with the byte order mark of UTF-16. Save the text as "
		                   "UTF-8, or convert it with 'iconv -f UTF-16 -t UTF-8'");
	if (n > 0 && memchr(text, '\0', n) != NULL)
		return rfs_err_set(
		        err, -EINVAL,
		        "contains NUL bytes. If the text is in UTF-16, save it as UTF-8");
	return 0;
}

char *words_trim_line(char *line)
{
	static const char mark[] = "\xef\xbb\xbf";
	size_t n = strlen(line);

	while (n > 0 && (line[n - 1] == '\n' || line[n - 1] == '\r'))
		line[--n] = '\0';
	while (text_has_prefix(line, mark))
		line += strlen(mark);
	return line;
}
