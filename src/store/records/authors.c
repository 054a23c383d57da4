/* Assigns a number to the name of each author. Two certificates with the same name get different numbers. */
#include "authors.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"
#include "steady.h"

#define ID_BYTES 8u

struct store_author {
	uint64_t number;
	UT_hash_handle hh;
	uint32_t len;
	/* The stored record: the id of the author's certificate, followed by the name. */
	[[gnu::counted_by(len)]] uint8_t record[];
};

static const struct store_author *add_author(struct store *s, const uint8_t *record, size_t len)
{
	struct store_authors *all = s->authors;
	struct store_author *a = mem_zalloc(sizeof(*a) + len);

	a->len = (uint32_t)len;
	memcpy(a->record, record, len);
	all->by_number =
	        mem_grow(all->by_number, &all->cap, all->n + 1, sizeof(struct store_author *));
	all->by_number[all->n++] = a;
	a->number = all->n;
	HASH_ADD_KEYPTR(hh, all->by_name, a->record, a->len, a);
	return a;
}

/* Returns the number of the name, and adds the name if it is new. Returns 0 if the name is empty, or if it is
 * new and the table already has `n_max` names. */
static uint64_t enter_name(struct store *s, uint64_t id, const char *name, size_t n_max)
{
	uint8_t record[ID_BYTES + sizeof(s->origin.author)];
	const size_t len = ID_BYTES + strlen(name);
	const struct store_author *a;

	if (len == ID_BYTES)
		return 0;
	put_le64(record, id);
	memcpy(record + ID_BYTES, name, len - ID_BYTES);
	HASH_FIND(hh, s->authors->by_name, record, len, a);
	if (a == NULL && s->authors->n < n_max) {
		const struct record_key k = record_key(RECORD_AUTHOR, s->authors->n + 1, 0);

		rfs_check(len < sizeof(record) && s->authors->n < STORE_AUTHORS_MAX);
		a = add_author(s, record, len);
		(void)store_state_add(s, &k, record, len);
	}
	return a != NULL ? a->number : 0;
}

/* Any user can make up arbitrary program names. So program and user names may fill only a part of the table, and the
 * rest is reserved for host names. */
void store_authors_enter(struct store *s)
{
	const struct change_source *source = &s->origin.source;

	if (store_has(s, FEATURE_AUTHORS))
		s->author = enter_name(s, s->origin.caller.id, s->origin.author, STORE_AUTHORS_MAX);
	if (!store_has(s, FEATURE_SOURCES) || source->job == 0)
		return;
	s->source = (struct record_source){source->job, .command = source->command};
	s->source.program = enter_name(s, 0, source->program, STORE_AUTHORS_MAX / 4);
	s->source.user = enter_name(s, 0, source->user, STORE_AUTHORS_MAX / 2);
}

uint64_t store_author_uid(const struct store *s)
{
	return s->origin.has_uid && store_has(s, FEATURE_AUTHORS) ? s->origin.uid + 1ull : 0;
}

struct fs_str store_author_name(const struct store *s, uint64_t number)
{
	const struct store_author *a;

	if (number == 0 || number > s->authors->n)
		return FS_STR("");
	a = s->authors->by_number[number - 1];
	return (struct fs_str){(const char *)a->record + ID_BYTES, a->len - ID_BYTES};
}

struct record_stamp store_stamp_now(const struct store *s)
{
	return (struct record_stamp){s->pos.index, (uint64_t)s->now_ns, store_timer_ns(s),
	                             s->session,   s->author,           store_author_uid(s),
	                             s->source};
}

struct past_stamp store_stamp_export(const struct store *s, const struct record_stamp *stamp)
{
	return (struct past_stamp){.index = stamp->index,
	                           .date_ns = (int64_t)stamp->date_ns,
	                           .session = stamp->session,
	                           .author = store_author_name(s, stamp->author),
	                           .has_uid = stamp->author_uid != 0,
	                           .uid = stamp->author_uid != 0 ? (uint32_t)(stamp->author_uid - 1)
	                                                         : 0,
	                           .job = stamp->source.job,
	                           .command = (uint32_t)stamp->source.command,
	                           .program = store_author_name(s, stamp->source.program),
	                           .user = store_author_name(s, stamp->source.user)};
}

const char *store_author_load(struct store *s, const struct store_walk *w, void *)
{
	if (w->key.first != s->authors->n + 1 || w->value.len <= ID_BYTES ||
	    w->value.len > ID_BYTES + ACCESS_NAME_BYTES_MAX)
		return "the name of an author is missing or has the wrong length";
	(void)add_author(s, w->value.p, w->value.len);
	return NULL;
}

void store_authors_free(struct store *s)
{
	HASH_CLEAR(hh, s->authors->by_name);
	for (size_t i = 0; i < s->authors->n; i++)
		free(s->authors->by_number[i]);
	free(s->authors->by_number);
}
