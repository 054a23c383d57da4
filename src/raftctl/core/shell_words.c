/* Splits a line that was typed into raftctl's shell into words, and handles quotes and escapes. */
#include "shell_words.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"

struct split {
	const char *at; /* rest of the line */
	char *to;       /* end of the present word */
	struct rfs_err *err;
};

/* Handle the character after a backslash within "…". */
static int copy_escape(struct split *s)
{
	char c = *s->at++;
	char digits[3];

	switch (c) {
	case 'n': *s->to++ = '\n'; return 0;
	case 't': *s->to++ = '\t'; return 0;
	case 'r': *s->to++ = '\r'; return 0;
	case 'x':
		(void)snprintf(digits, sizeof(digits), "%.2s", s->at);
		if (strspn(digits, "0123456789abcdefABCDEF") != 2 || strcmp(digits, "00") == 0)
			return rfs_err_set(s->err, -EINVAL,
			                   "\\x needs two hexadecimal digits, from 01 to ff");
		*s->to++ = (char)strtoul(digits, NULL, 16);
		s->at += 2;
		return 0;
	case '\0': s->at--; return 0; /* copy_quoted() reports that the quotation is not closed */
	default: *s->to++ = c; return 0;
	}
}

static int copy_quoted(struct split *s, char quote)
{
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
	return 0;
}

static int copy_word(struct split *s)
{
	while (strchr(" \t\r\n", *s->at) == NULL) { /* ends at the NUL, too: strchr() finds it */
		if (*s->at == '"' || *s->at == '\'') {
			if (copy_quoted(s, *s->at) != 0)
				return -EINVAL;
			continue;
		}
		if (*s->at == '\\' && s->at[1] != '\0')
			s->at++;
		*s->to++ = *s->at++;
	}
	*s->to++ = '\0';
	return 0;
}

int words_split(struct words *w, const char *line, struct rfs_err *err)
{
	struct split s = {.at = line, .err = err};
	int rc = 0;

	/* A word is never longer than its source text, so this buffer is large enough. */
	*w = (struct words){.bytes = mem_alloc(strlen(line) + 2)};
	s.to = w->bytes;
	while (rc == 0) {
		s.at += strspn(s.at, " \t\r\n");
		if (*s.at == '\0' || *s.at == '#')
			break;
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
