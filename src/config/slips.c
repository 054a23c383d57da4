/* The refused line is rewritten as it was probably meant. The result is only shown, and only if it is valid TOML. */
#include "slips.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include "../../vendor/toml/toml.h"
#include "../base/buf.h"
#include "../base/mem.h"
#include "../base/text.h"
#include "../model/when.h"

#define BLANKS    " \t"
#define DIGITS    "0123456789"
#define KEY_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "_-."
#define BOM       "\ufeff"

/* ---- characters from web pages and word processors ---- */

static const struct lookalike {
	const char *bytes, *plain, *name;
} lookalikes[] = {
        {"\u00a0", " ", "a no-break space"},    {"\u202f", " ", "a narrow no-break space"},
        {"\u2002", " ", "an en space"},         {"\u2003", " ", "an em space"},
        {"\u2007", " ", "a figure space"},      {"\u2009", " ", "a thin space"},
        {"\u3000", " ", "a full-width space"},  {"\u200b", "", "a zero-width space"},
        {"\u2060", "", "a word joiner"},        {"\u00ad", "", "a soft hyphen"},
        {"\u200e", "", "a left-to-right mark"}, {BOM, "", "a byte order mark"},
        {"\u201c", "\"", "typographic quotes"}, {"\u201d", "\"", "typographic quotes"},
        {"\u201e", "\"", "typographic quotes"}, {"\u00ab", "\"", "typographic quotes"},
        {"\u00bb", "\"", "typographic quotes"}, {"\u2018", "'", "typographic quotes"},
        {"\u2019", "'", "typographic quotes"},  {"\u201a", "'", "typographic quotes"},
        {"\u2011", "-", "a no-break hyphen"},   {"\u2013", "-", "an en dash"},
        {"\u2014", "-", "an em dash"},          {"\u2212", "-", "a minus sign"},
};

static const struct lookalike *find_lookalike(const char *at)
{
	for (size_t i = 0; i < sizeof(lookalikes) / sizeof(lookalikes[0]); i++)
		if (text_has_prefix(at, lookalikes[i].bytes))
			return &lookalikes[i];
	return NULL;
}

const char *slips_name_lookalike(const char *text)
{
	for (; *text != '\0'; text++)
		if (find_lookalike(text) != NULL)
			return find_lookalike(text)->name;
	return NULL;
}

/* ---- rewriting a line ---- */

struct rewrite {
	const char *at; /* the rest of the line */
	struct buf out;
	const char *cause; /* the first slip; NULL: none so far */
	bool is_unclear;   /* a value cannot be guessed, so `out` must not be shown */
	slips_notation_fn notation_of;
};

static void note_slip(struct rewrite *r, const char *cause)
{
	if (r->cause == NULL)
		r->cause = cause;
}

static void note_unclear_value(struct rewrite *r, enum notation notation)
{
	static const char *const rules[] = {
	        [NOTATION_TEXT] = "the value must be a text in quotes",
	        [NOTATION_NUMBER] = "the value must be a whole number",
	        [NOTATION_SIZE] =
	                "the value must be a number, or a size in quotes, such as \"64M\"",
	        [NOTATION_TIME] =
	                "the value must be a number, or a time in quotes, such as \"30s\"",
	        [NOTATION_SWITCH] = "the value must be true or false",
	        [NOTATION_RANGE] = "the value must be a range, such as { min = 500, max = 1000 }",
	};

	r->cause = rules[notation];
	r->is_unclear = true;
}

static void copy_bytes(struct rewrite *r, size_t n)
{
	buf_put(&r->out, r->at, n);
	r->at += n;
}

static void skip_blanks(struct rewrite *r)
{
	r->at += strspn(r->at, BLANKS);
}

/* The length of the string in quotes that begins at `at`; 0: there is none, or it is not closed. */
static size_t measure_string(const char *at)
{
	size_t n = 1;

	if (at[0] != '"' && at[0] != '\'')
		return 0;
	while (at[n] != '\0' && at[n] != at[0])
		n += at[0] == '"' && at[n] == '\\' && at[n + 1] != '\0' ? 2 : 1;
	return at[n] != '\0' ? n + 1 : 0;
}

/* Remove the comment from `line`, and replace the lookalikes outside of strings. Returns the name of the first, or NULL. */
static const char *make_plain(char *line)
{
	const char *at = line, *first = NULL;
	char *to = line;

	while (*at != '\0' && *at != '#') {
		const struct lookalike *l = find_lookalike(at);
		size_t n = measure_string(at);

		if (l != NULL) {
			first = first != NULL ? first : l->name;
			to = mempcpy(to, l->plain, strlen(l->plain));
			at += strlen(l->bytes);
			continue;
		}
		for (n += n == 0; n > 0; n--)
			*to++ = *at++;
	}
	while (to > line && strchr(BLANKS, to[-1]) != NULL)
		to--;
	*to = '\0';
	return first;
}

static bool is_foreign_comment(const char *at)
{
	return at[0] == ';' || text_has_prefix(at, "//");
}

/* The length of the value without quotes that begins at `at`. */
static size_t measure_bare_value(const char *at, bool is_in_braces)
{
	size_t n = 0;

	for (; at[n] != '\0' && at[n] != ';'; n++) {
		if (is_in_braces && (at[n] == ',' || at[n] == '}'))
			break;
		if (strchr(BLANKS, at[n]) != NULL && is_foreign_comment(at + n + 1))
			break;
	}
	while (n > 0 && strchr(BLANKS ",", at[n - 1]) != NULL)
		n--;
	return n;
}

/* Whether `value` is digits in groups of three, such as 1,000,000. */
static bool is_grouped(const char *value)
{
	const char *at = value + strspn(value, DIGITS);
	const char separator = *at;

	if (at == value || at > value + 3 || separator == '\0' || strchr(",.' ", separator) == NULL)
		return false;
	while (*at == separator && strspn(at + 1, DIGITS) == 3)
		at += 4;
	return *at == '\0';
}

static void put_number(struct rewrite *r, const char *value, enum notation notation)
{
	const size_t digits = strspn(value, DIGITS "_");
	uint64_t n;

	if (is_grouped(value)) {
		note_slip(r, "only _ may separate the digits of a number");
		for (; *value != '\0'; value++)
			buf_put_u8(&r->out, strchr(DIGITS, *value) != NULL ? (uint8_t)*value : '_');
	} else if (value[digits] == '\0') {
		for (; value[0] == '0' && value[1] != '\0'; value++)
			note_slip(r, "a number must not begin with 0");
		buf_printf(&r->out, "%s", value);
	} else if (notation == NOTATION_SIZE && text_to_amount(value, &n)) {
		note_slip(r, "a size with a unit needs quotes");
		buf_printf(&r->out, "\"%s\"", value);
	} else if (notation == NOTATION_TIME && when_parse_ms(value, 0, UINT64_MAX, &n)) {
		note_slip(r, "a time with a unit needs quotes");
		buf_printf(&r->out, "\"%s\"", value);
	} else {
		note_unclear_value(r, notation);
	}
}

static void put_switch(struct rewrite *r, const char *value)
{
	static const char *const words[][2] = {{"true", "false"}, {"yes", "no"}, {"on", "off"}};
	const char *meant = NULL;

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		for (size_t k = 0; k < 2; k++)
			if (strcasecmp(value, words[i][k]) == 0)
				meant = words[0][k];
	if (meant == NULL) {
		note_unclear_value(r, NOTATION_SWITCH);
		return;
	}
	if (strcmp(meant, value) != 0)
		note_slip(r, "the value must be true or false, in lower case");
	buf_printf(&r->out, "%s", meant);
}

static void put_text(struct rewrite *r, const char *value)
{
	const char quote = strchr(value, '\\') != NULL ? '\'' : '"';
	size_t n = strlen(value);

	if (strchr("\"'", value[0]) != NULL || strchr("\"'", value[n - 1]) != NULL)
		note_slip(r, "the text needs the same quote at its beginning and at its end");
	note_slip(r, "a name, address or other text needs quotes");
	value += strspn(value, "\"'");
	n = strlen(value);
	while (n > 0 && strchr("\"'", value[n - 1]) != NULL)
		n--;
	buf_printf(&r->out, "%c%.*s%c", quote, (int)n, value, quote);
}

static void rewrite_value(struct rewrite *r, enum notation notation, bool is_in_braces)
{
	size_t n = measure_string(r->at);
	char *value;

	if (n > 0 || notation == NOTATION_OTHER) {
		copy_bytes(r, n > 0 ? n : measure_bare_value(r->at, is_in_braces));
		return;
	}
	n = measure_bare_value(r->at, is_in_braces);
	value = mem_strndup(r->at, n);
	r->at += n;
	if (value[strspn(value, "\"'")] == '\0' || value[0] == '=' || notation == NOTATION_RANGE)
		note_unclear_value(r, notation);
	else if (notation == NOTATION_SWITCH)
		put_switch(r, value);
	else if (notation == NOTATION_TEXT || strchr("\"'", value[0]) != NULL)
		put_text(r, value);
	else
		put_number(r, value, notation);
	free(value);
}

/* Rewrite "KEY =", and return the notation of its value. */
static enum notation rewrite_key(struct rewrite *r)
{
	SCOPED(mem_free_text) char *key = mem_strndup(r->at, strspn(r->at, KEY_CHARS));
	const char *dot = strrchr(key, '.');
	const enum notation notation = r->notation_of(dot != NULL ? dot + 1 : key);

	copy_bytes(r, strlen(key));
	skip_blanks(r);
	if (*r->at != '=')
		note_slip(r, "a key and its value need = between them");
	r->at += *r->at == '=' || *r->at == ':';
	skip_blanks(r);
	buf_printf(&r->out, " = ");
	return notation;
}

/* Rewrite "{ KEY = VALUE, ... }". */
static void rewrite_braces(struct rewrite *r)
{
	buf_printf(&r->out, "{ ");
	do {
		r->at++;
		skip_blanks(r);
		rewrite_value(r, rewrite_key(r), true);
		skip_blanks(r);
		buf_printf(&r->out, *r->at == ',' ? ", " : " ");
	} while (*r->at == ',');
	copy_bytes(r, *r->at == '}');
}

static void rewrite_line(struct rewrite *r)
{
	skip_blanks(r);
	if (*r->at == '{') { /* an element of an array */
		rewrite_braces(r);
		copy_bytes(r, *r->at == ',');
	} else if (*r->at == '[') {
		copy_bytes(r, measure_bare_value(r->at, false));
	} else if (strspn(r->at, KEY_CHARS) > 0) {
		const enum notation notation = rewrite_key(r);

		if (*r->at == '{')
			rewrite_braces(r);
		else
			rewrite_value(r, notation, false);
		/* Any sentence could be read as a key and a value. */
		if (notation == NOTATION_OTHER && r->out.data[r->out.len - 1] != '}' &&
		    !r->is_unclear)
			r->cause = NULL;
	}
	skip_blanks(r);
	if (strcmp(r->at, ";") == 0 || strcmp(r->at, ",") == 0) {
		note_slip(r, "a line must not end with a semicolon or a comma");
	} else if (is_foreign_comment(r->at)) {
		note_slip(r, "a comment must begin with #");
		buf_printf(&r->out, "%s#%s", r->out.len > 0 ? " " : "",
		           r->at + strspn(r->at, ";/"));
	} else {
		copy_bytes(r, strlen(r->at));
	}
	buf_put_u8(&r->out, 0);
}

static bool is_toml(const char *line)
{
	const bool is_element = line[strspn(line, BLANKS)] == '{';
	char *text = is_element ? mem_printf("array = [%s\n]", line) : mem_strdup(line);
	char *reason = NULL;
	unsigned number;
	struct toml_doc *doc = toml_parse(text, strlen(text), &reason, &number);
	const bool is_valid = doc != NULL;

	toml_free(doc);
	free(reason);
	free(text);
	return is_valid;
}

/* Changes `line`. */
static char *explain_line(char *line, slips_notation_fn notation_of)
{
	const char *lookalike = make_plain(line), *meant;
	struct rewrite r = {.at = line, .notation_of = notation_of};
	char *explanation = NULL;

	if (text_has_prefix(line, "```"))
		return mem_strdup("the line is a code fence from Markdown. Remove it");
	if (lookalike == NULL && is_toml(line)) /* it conflicts with another line */
		return NULL;
	rewrite_line(&r);
	meant = (const char *)r.out.data;
	if (r.is_unclear || meant[0] == '\0' || !is_toml(meant))
		meant = NULL;
	if (lookalike != NULL && meant != NULL)
		explanation = mem_printf("the line contains %s. Write: %s", lookalike, meant);
	else if (lookalike != NULL)
		explanation = mem_printf("the line contains %s. Type the line again", lookalike);
	else if (r.cause != NULL && meant != NULL)
		explanation = mem_printf("%s. Write: %s", r.cause, meant);
	else if (r.is_unclear)
		explanation = mem_strdup(r.cause);
	buf_free(&r.out);
	return explanation;
}

/* ---- the whole file ---- */

/* Returns what is wrong with the bytes of a line, or NULL. */
static const char *find_encoding_slip(const char *line, size_t n)
{
	if (memchr(line, '\0', n) != NULL)
		return "the line contains NUL bytes. If the file is in UTF-16, save it as UTF-8";
	if (!text_is_utf8(line, n))
		return "the line is not in UTF-8. Save the file as UTF-8";
	if (memchr(line, '\r', n) != NULL)
		return "the line contains a carriage return. Lines must end with LF or CRLF";
	return NULL;
}

char *slips_explain(const char *text, size_t n, unsigned *line, slips_notation_fn notation_of)
{
	const char *at = text, *const end = text + n;
	char *refused = NULL, *explanation = NULL;

	if (n >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0)) {
		*line = 1;
		return mem_strdup("the file is in UTF-16. Save it as UTF-8");
	}
	if (n >= strlen(BOM) && memcmp(text, BOM, strlen(BOM)) == 0)
		at += strlen(BOM);
	/* The parser decodes ahead of its position, so its line is not that of a wrong encoding. */
	for (unsigned number = 1; at < end && explanation == NULL; number++) {
		const char *newline = memchr(at, '\n', (size_t)(end - at));
		size_t len = (size_t)((newline != NULL ? newline : end) - at);
		const char *slip;

		len -= newline != NULL && len > 0 && at[len - 1] == '\r';
		if ((slip = find_encoding_slip(at, len)) != NULL) {
			*line = number;
			explanation = mem_strdup(slip);
		} else if (number == *line) {
			refused = mem_strndup(at, len);
		}
		at = newline != NULL ? newline + 1 : end;
	}
	if (explanation == NULL && refused != NULL)
		explanation = explain_line(refused, notation_of);
	free(refused);
	return explanation;
}
