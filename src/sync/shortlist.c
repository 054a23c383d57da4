#include "shortlist.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../base/minmax.h"

#define RUNNING_MAX 65536u

void sync_shortlist_free(struct sync_shortlist *l)
{
	free(l->at);
	*l = (struct sync_shortlist){0};
}

bool sync_shortlist_add(struct sync_shortlist *l, const char *name, bool is_needed)
{
	const size_t len = strcspn(name, "/\n");

	for (size_t i = 0; i < l->n; i++) {
		if (strcmp(l->at[i].name, name) == 0) {
			const bool changes = is_needed && !l->at[i].is_needed;

			l->at[i].is_needed |= is_needed;
			return changes;
		}
	}
	if (len == 0 || len >= SYNC_NAME_BYTES || name[len] != '\0' || l->n == SYNC_SHORTLIST_MAX) {
		l->running = 0;
		return false;
	}
	l->at = mem_grow(l->at, &l->cap, l->n + 1, sizeof(*l->at));
	l->at[l->n] = (struct sync_listed){.is_needed = is_needed};
	memcpy(l->at[l->n++].name, name, len);
	return true;
}

static void parse_shortlist(struct sync_shortlist *l, struct fs_str text)
{
	char *copy = mem_strndup(text.len > 0 ? text.p : "", text.len), *rest = copy;
	char *line = strsep(&rest, "\n");

	l->running = min_u64(strtoull(line, &line, 10), RUNNING_MAX);
	l->id = strtoull(line, &line, 10);
	l->begun = strtoull(line, &line, 10);
	for (unsigned n = 0; n < SYNC_SHORTLIST_MAX && rest != NULL &&
	                     (rest[0] == '+' || rest[0] == '-') && rest[1] == ' ';
	     n++) {
		line = strsep(&rest, "\n");
		(void)sync_shortlist_add(l, line + 2, line[0] == '+');
	}
	if (rest == NULL || rest[0] != '\0')
		l->running = 0;
	free(copy);
}

void sync_shortlist_update(struct sync_shortlist *l, const struct fs_attr *file, struct fs_str text)
{
	struct sync_shortlist old = *l;

	*l = (struct sync_shortlist){.ino = file->ino, .version = file->version};
	parse_shortlist(l, text);
	for (size_t i = 0; (old.ino != l->ino || old.is_amended) && i < old.n; i++)
		if (old.at[i].is_needed)
			l->is_amended |= sync_shortlist_add(l, old.at[i].name, true);
	sync_shortlist_free(&old);
}

void sync_shortlist_put(struct buf *b, const struct sync_shortlist *l)
{
	buf_printf(b, "%" PRIu64 " %" PRIu64 " %" PRIu64 "\n", l->running, l->id, l->begun);
	for (size_t i = 0; i < l->n; i++)
		buf_printf(b, "%c %s\n", l->at[i].is_needed ? '+' : '-', l->at[i].name);
}

bool sync_shortlists_are_equal(const struct sync_shortlist *a, const struct sync_shortlist *b)
{
	return a->running == b->running && a->n == b->n &&
	       (a->n == 0 || memcmp(a->at, b->at, a->n * sizeof(*a->at)) == 0);
}
