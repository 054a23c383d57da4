/* Builds the table of excuses, and counts their uses. */
#include "excuses.h"

#include <stdio.h>
#include <string.h>

#define EXCUSE_ROW(name, ...)                                                                      \
	struct excuse excuse_##name = {#name, __VA_ARGS__, .is_lifted = false};
#include "excuses.def"

struct excuse *const excuses[] = {
#define EXCUSE_ROW(name, ...) &excuse_##name,
#include "excuses.def"
};
const size_t n_excuses = sizeof(excuses) / sizeof(excuses[0]);
static_assert(sizeof(excuses) / sizeof(excuses[0]) <= EXCUSES_MAX, "too many excuses");

static bool prints_uses;

bool excuse_use(struct excuse *e)
{
	if (e->n_uses++ == 0 && prints_uses)
		(void)printf("%s %s: %s\n", e->is_lifted ? "lifted" : "excuse", e->name, e->reason);
	return !e->is_lifted;
}

void excuses_begin_run(bool is_verbose)
{
	prints_uses = is_verbose;
	for (size_t i = 0; i < n_excuses; i++)
		excuses[i]->n_uses = 0;
}

static bool is_word(const char *text, size_t len, const char *word)
{
	return len == strlen(word) && strncmp(text, word, len) == 0;
}

static bool is_named(const struct excuse *e, const char *name, size_t len)
{
	return is_word(name, len, e->name) || is_word(name, len, "all") ||
	       (is_word(name, len, "known") && e->kind == EXCUSE_KNOWN_FAULT);
}

bool excuses_choose(const char *names, bool is_chosen[EXCUSES_MAX])
{
	do {
		const size_t len = strcspn(names, ",");
		bool is_found = false;

		for (size_t i = 0; i < n_excuses; i++)
			if (is_named(excuses[i], names, len))
				is_found = is_chosen[i] = true;
		if (!is_found)
			return false;
		names += len;
	} while (*names++ == ',');
	return true;
}

const char *excuse_kind_name(enum excuse_kind kind)
{
	static const char *const names[] = {[EXCUSE_NO_PROMISE] = "no promise",
	                                    [EXCUSE_MODEL_LIMIT] = "model limit",
	                                    [EXCUSE_KNOWN_FAULT] = "known fault"};

	return names[kind];
}
