/* Finds the commands, subcommands and options that are most similar to an unknown word. */
#include "suggest.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/shell_line.h"

#define WORD_MAX        31u /* a longer word gets no suggestions */
#define SUGGESTIONS_MAX 3u

/* ---- similar words ---- */

struct search {
	char word[WORD_MAX + 1]; /* the unknown word in lower case; "" if it is too long */
	/* The edit distance between `word` and the candidates in `best`. While `best` is empty, this is the largest
	 * distance that is accepted. */
	unsigned distance;
	char best[SUGGESTIONS_MAX][WORD_MAX + 1];
	size_t n;
};

/* How many letters must be inserted, deleted, replaced or swapped with their neighbour to turn `a`
 * into `b` (optimal string alignment). d[i][k] is that number for the first i and k letters. */
static unsigned count_edits(const char *a, const char *b)
{
	unsigned d[WORD_MAX + 1][WORD_MAX + 1] = {{0}};
	size_t n = strnlen(a, WORD_MAX), m = strnlen(b, WORD_MAX);

	for (size_t i = 0; i <= n; i++) {
		for (size_t k = 0; k <= m; k++) {
			if (i == 0 || k == 0) {
				d[i][k] = (unsigned)(i + k);
				continue;
			}
			d[i][k] = MIN(d[i - 1][k], d[i][k - 1]) + 1;
			d[i][k] = MIN(d[i][k], d[i - 1][k - 1] + (a[i - 1] != b[k - 1]));
			if (i > 1 && k > 1 && a[i - 1] == b[k - 2] && a[i - 2] == b[k - 1])
				d[i][k] = MIN(d[i][k], d[i - 2][k - 2] + 1);
		}
	}
	return d[n][m];
}

static struct search begin_search(const char *word, size_t len)
{
	struct search s = {.distance = len < 3 ? 0 : len < 6 ? 1 : 2};

	for (size_t i = 0; i < len && len <= WORD_MAX; i++)
		s.word[i] = (char)tolower((unsigned char)word[i]);
	return s;
}

/* Compare `name` with the unknown word, and keep only the most similar names in s->best. A name that begins with the
 * unknown word counts as at most one edit away. */
static void consider(struct search *s, const char *name)
{
	unsigned distance = count_edits(s->word, name);

	if (strncmp(name, s->word, strlen(s->word)) == 0)
		distance = MIN(distance, 1);
	if (s->word[0] == '\0' || distance > s->distance)
		return;
	if (distance < s->distance)
		s->n = 0;
	s->distance = distance;
	if (s->n < SUGGESTIONS_MAX)
		(void)snprintf(s->best[s->n++], sizeof(s->best[0]), "%s", name);
}

static const char *ask_about(const struct search *s, struct shell_line prefix,
                             char out[SUGGESTION_BYTES])
{
	size_t used = 0;

	out[0] = '\0';
	for (size_t i = 0; i < s->n && used < SUGGESTION_BYTES; i++) {
		struct shell_line meant = prefix;

		/* Unquoted: the name is from raftctl's own tables. */
		shell_line_add_syntax(&meant, s->best[i]);
		used += (size_t)snprintf(out + used, SUGGESTION_BYTES - used, "%s'%s'%s",
		                         i == 0 ? "Did you mean " : " or ", meant.text,
		                         i + 1 == s->n ? "?" : "");
	}
	return out;
}

/* Returns "raftctl COMMAND ", or "raftctl " if `command` is NULL. */
static struct shell_line begin_command(const char *command)
{
	struct shell_line line = SHELL_LINE("raftctl", command);

	SHELL_ADD_SYNTAX(&line, " ");
	return line;
}

/* ---- synonyms that users know from other tools ---- */

/* Whether the space-separated `list` contains `word`. */
static bool is_among(const char *word, const char *list)
{
	for (size_t n; *list != '\0'; list += n + (list[n] == ' ')) {
		n = strcspn(list, " ");
		if (n == strlen(word) && strncmp(list, word, n) == 0)
			return true;
	}
	return false;
}

/* Whether two subcommands or options have the same meaning. */
static bool are_synonyms(const char *a, const char *b)
{
	static const char *const meanings[] = {
	        "list ls show status",
	        "remove rm del delete revoke unset break release unlock",
	        "add create new make save put set grant",
	        "start up",
	        "stop down",
	        "check verify validate",
	        "out output",
	        "cluster config",
	        "ca cacert",
	        "json write-out format",
	        "data-dir dir",
	};

	for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]); i++)
		if (is_among(a, meanings[i]) && is_among(b, meanings[i]))
			return true;
	return false;
}

static void consider_meaning(struct search *s, const char *name)
{
	if (!are_synonyms(s->word, name)) {
		consider(s, name);
	} else if (s->distance > 0 || s->n == 0) {
		s->distance = 0;
		s->n = 1;
		(void)snprintf(s->best[0], sizeof(s->best[0]), "%s", name);
	}
}

/* ---- suggestions ---- */

const char *suggest_command(const char *word, char out[SUGGESTION_BYTES])
{
	struct search s = begin_search(word, strlen(word));
	const struct ctl_command *c;

	for (const struct ctl_foreign_word *f = ctl_foreign_words; f->words != NULL; f++) {
		if (!is_among(s.word, f->words))
			continue;
		if (f->command != NULL) {
			(void)snprintf(s.best[s.n++], sizeof(s.best[0]), "%s", f->command);
			return ask_about(&s, begin_command(NULL), out);
		}
		(void)snprintf(out, SUGGESTION_BYTES, "%s", f->advice);
		return out;
	}
	for (size_t i = 0; (c = ctl_command_at(i)) != NULL; i++)
		consider(&s, c->name);
	consider(&s, "help");
	return ask_about(&s, begin_command(NULL), out);
}

const char *suggest_subcommand(const struct ctl_command *c, const char *word,
                               char out[SUGGESTION_BYTES])
{
	struct search s = begin_search(word, strlen(word));

	out[0] = '\0';
	if (c->subcommands == NULL)
		return out;
	for (const struct ctl_subcommand *sub = c->subcommands->rows; sub->name != NULL; sub++) {
		if (sub->is_unlisted)
			continue;
		if (strcmp(sub->name, word) == 0)
			return out;
		consider_meaning(&s, sub->name);
	}
	return ask_about(&s, begin_command(c->name), out);
}

const char *suggest_option(const struct ctl_command *c, const char *arg, char out[SUGGESTION_BYTES])
{
	const char *word = arg + strspn(arg, "-");
	struct search s = begin_search(word, strcspn(word, "="));
	const struct ctl_option *o;

	for (size_t i = 0; (o = ctl_option_at(c, i)) != NULL; i++)
		if (option_name(o->id)[1] != '\0')
			consider_meaning(&s, option_name(o->id));
	return ask_about(&s, arg[0] == '-' ? SHELL_LITERAL("--") : SHELL_LITERAL(""), out);
}
