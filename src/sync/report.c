#include "report.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../base/text.h"

#define FIRST_LINE "raftfs sync report\n"
#define LAST_LINE  "\nend\n"

#define MEMBER(name)                                                                               \
	#name " ", offsetof(struct sync_report, name), sizeof((struct sync_report){0}.name)

/* The lines of a report. Each line begins with the name of a member of struct sync_report. */
static const struct line {
	const char *word;
	size_t offset, bytes;
	/* An OPTIONAL_NUMBER is omitted if it is zero, and a MESSAGE if it is empty. */
	enum { NUMBERS, OPTIONAL_NUMBER, MESSAGE } kind;
} lines[] = {
        {MEMBER(instance), NUMBERS},
        {MEMBER(turns), NUMBERS},
        {MEMBER(commands), NUMBERS},
        {MEMBER(good), NUMBERS},
        {MEMBER(good_copy), NUMBERS},
        {MEMBER(settled), NUMBERS},
        {MEMBER(settled_copy), NUMBERS},
        {MEMBER(has_erased), NUMBERS},
        {MEMBER(testing), NUMBERS},
        {MEMBER(test_index), NUMBERS},
        {MEMBER(test_session), NUMBERS},
        {MEMBER(health), OPTIONAL_NUMBER},
        {MEMBER(keeps_turn), OPTIONAL_NUMBER},
        {MEMBER(canary_ms), OPTIONAL_NUMBER},
        {MEMBER(machine), OPTIONAL_NUMBER},
        {MEMBER(suspect), OPTIONAL_NUMBER},
        {MEMBER(loaded_number), OPTIONAL_NUMBER},
        {MEMBER(clone), OPTIONAL_NUMBER},
        {MEMBER(is_edited), OPTIONAL_NUMBER},
        {MEMBER(untested), MESSAGE},
        {MEMBER(symptom), MESSAGE},
        {MEMBER(awaited), MESSAGE},
};
#define LINES_END (lines + sizeof(lines) / sizeof(lines[0]))

void sync_set_message(char message[SYNC_MESSAGE_BYTES], const char *text)
{
	size_t end = SYNC_MESSAGE_BYTES - sizeof("...");

	if (snprintf(message, SYNC_MESSAGE_BYTES, "%s", text) >= (int)SYNC_MESSAGE_BYTES) {
		/* Do not split a UTF-8 character. */
		while (end > 0 && (message[end] & 0xc0) == 0x80)
			end--;
		memcpy(message + end, "...", sizeof("..."));
	}
	for (char *p = message; (p = strchr(p, '\n')) != NULL;)
		*p = ' ';
}

const struct sync_failure *sync_report_failure(const struct sync_report *r, uint64_t id)
{
	for (size_t i = 0; i < r->n_failures; i++)
		if (r->failures[i].id == id)
			return &r->failures[i];
	return NULL;
}

void sync_report_remove_failure(struct sync_report *r, uint64_t id)
{
	size_t kept = 0;

	for (size_t i = 0; i < r->n_failures; i++)
		if (r->failures[i].id != id)
			r->failures[kept++] = r->failures[i];
	r->n_failures = kept;
}

void sync_report_add_failure(struct sync_report *r, uint64_t id, uint64_t index,
                             const char *message)
{
	struct sync_failure f = {.id = id, .index = index};

	sync_set_message(f.message, message);
	sync_report_remove_failure(r, id);
	if (r->n_failures == SYNC_FAILURES_MAX)
		sync_report_remove_failure(r, r->failures[0].id);
	r->failures[r->n_failures++] = f;
}

static void put_line(struct buf *b, const struct line *l, const char *member)
{
	if (l->kind == MESSAGE) {
		if (member[0] != '\0')
			buf_printf(b, "%s%s\n", l->word, member);
		return;
	}
	for (size_t at = 0; at < l->bytes; at += sizeof(uint64_t)) {
		uint64_t n;

		memcpy(&n, member + at, sizeof(n));
		if (n != 0 || l->kind == NUMBERS)
			buf_printf(b, "%s%" PRIu64 "%c", at == 0 ? l->word : "", n,
			           at + sizeof(n) < l->bytes ? ' ' : '\n');
	}
}

void sync_report_put(struct buf *b, const struct sync_report *r)
{
	buf_printf(b, FIRST_LINE);
	for (const struct line *l = lines; l < LINES_END; l++)
		put_line(b, l, (const char *)r + l->offset);
	for (const struct sync_failure *f = r->failures; f < r->failures + r->n_failures; f++)
		buf_printf(b, "failure %" PRIu64 " %" PRIu64 " %s\n", f->id, f->index, f->message);
	buf_printf(b, "problem %s" LAST_LINE, r->problem);
}

static bool take_word(char **rest, const char *word)
{
	if (!text_has_prefix(*rest, word))
		return false;
	*rest += strlen(word);
	return true;
}

static bool take_number(char **rest, void *to)
{
	uint64_t n;

	if (**rest < '0' || **rest > '9')
		return false;
	errno = 0;
	n = strtoull(*rest, rest, 10);
	memcpy(to, &n, sizeof(n));
	return errno == 0 && (**rest == '\0' || take_word(rest, " "));
}

/* Parse one line of a report into `r`. A line with an unknown first word is ignored, because a later release may have
 * added it. */
static bool parse_line(char *rest, struct sync_report *r)
{
	const struct line *l = lines;
	uint64_t id, index;

	if (take_word(&rest, "problem ")) {
		sync_set_message(r->problem, rest);
		return true;
	}
	if (take_word(&rest, "failure ")) {
		if (!take_number(&rest, &id) || !take_number(&rest, &index))
			return false;
		sync_report_add_failure(r, id, index, rest);
		return true;
	}
	while (l < LINES_END && !take_word(&rest, l->word))
		l++;
	if (l < LINES_END && l->kind == MESSAGE) {
		sync_set_message((char *)r + l->offset, rest);
		return true;
	}
	for (size_t at = 0; l < LINES_END && at < l->bytes; at += sizeof(uint64_t))
		if (!take_number(&rest, (char *)r + l->offset + at))
			return false;
	return true;
}

bool sync_report_parse(struct fs_str text, struct sync_report *r)
{
	char *copy, *rest;
	bool ok;

	*r = (struct sync_report){0};
	if (text.len > SYNC_REPORT_BYTES_MAX || !fs_str_has_prefix(text, FS_STR(FIRST_LINE)))
		return false;
	copy = rest = mem_strndup(text.p, text.len);
	ok = strlen(copy) == text.len &&
	     strcmp(copy + text.len - strlen(LAST_LINE), LAST_LINE) == 0;
	while (ok && rest != NULL)
		ok = parse_line(strsep(&rest, "\n"), r);
	free(copy);
	if (strcmp(r->problem, r->symptom) == 0) /* as releases 1.2.0 and 1.3.0 write it */
		r->problem[0] = '\0';
	if (r->health > SYNC_STOPPED)
		r->health = SYNC_SICK;
	if (!ok)
		*r = (struct sync_report){0};
	return ok;
}
