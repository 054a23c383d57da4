/* Counts what programs do with files. */
#include "tally.h"

#include <stdlib.h>
#include <string.h>
#include "../base/hash.h"
#include "../base/mem.h"
#include "../base/minmax.h"

struct counter {
	uint64_t key;
	struct activity_row row; /* row.file.name points to `name` */
	double rank;
	UT_hash_handle hh;
	char name[];
};

struct tally {
	uint64_t began_ms, asked_ms;
	struct counter *counters;
	struct activity_counts total;
	struct activity_sample sample; /* its rows are in `rows` */
	struct buf rows;
};

/* ---- the table ---- */

static int compare_ranks(const struct counter *a, const struct counter *b)
{
	if (a->rank != b->rank)
		return a->rank > b->rank ? -1 : 1;
	return b->row.is_total - a->row.is_total;
}

/* Sort the counters, the busiest first, and drop all but `n`. */
static void keep_busiest(struct tally *t, size_t n)
{
	struct counter *c, *next;

	for (c = t->counters; c != NULL; c = c->hh.next)
		c->rank = activity_rank(&c->row.counts, &t->total);
	HASH_SORT(t->counters, compare_ranks);
	HASH_ITER (hh, t->counters, c, next) {
		if (n > 0) {
			n--;
			continue;
		}
		HASH_DEL(t->counters, c);
		free(c);
	}
}

static void add_to_row(struct tally *t, uint64_t key, const struct activity_program *program,
                       const struct activity_file *file, const struct activity_counts *counts)
{
	struct counter *c;

	HASH_FIND(hh, t->counters, &key, sizeof(key), c);
	if (c == NULL) {
		c = mem_zalloc(sizeof(*c) + (file != NULL ? file->name.len : 0));
		c->key = key;
		c->row = (struct activity_row){*program, .is_total = file == NULL};
		if (file != NULL) {
			c->row.file = *file;
			c->row.file.name.p = c->name;
			if (file->name.len > 0)
				memcpy(c->name, file->name.p, file->name.len);
		}
		HASH_ADD(hh, t->counters, key, sizeof(key), c);
	}
	activity_add(&c->row.counts, counts);
}

void tally_add(struct tally *t, const struct activity_program *program,
               const struct activity_file *file, const struct activity_counts *counts)
{
	const uint64_t key = activity_hash_program(program);

	if (HASH_COUNT(t->counters) + 2 > TALLY_ROWS_MAX)
		keep_busiest(t, TALLY_ROWS_MAX / 2);
	activity_add(&t->total, counts);
	add_to_row(t, key, program, NULL, counts);
	if (file != NULL && file->name.len <= FS_PATH_BYTES_MAX)
		add_to_row(t, activity_hash_file(file, key), program, file, counts);
}

/* ---- periods ---- */

uint64_t tally_waited_ms(const struct tally *t, uint64_t began_ms, uint64_t now_ms)
{
	return now_ms - min_u64(max_u64(began_ms, t->began_ms), now_ms);
}

void tally_end_period(struct tally *t, uint64_t now_ms, uint32_t rows_max)
{
	keep_busiest(t, min_u64(rows_max, ACTIVITY_ROWS_MAX));
	buf_clear(&t->rows);
	for (const struct counter *c = t->counters; c != NULL; c = c->hh.next)
		fields_put_item(&t->rows, &activity_row_fields, &c->row);
	t->sample = (struct activity_sample){.period_ms = now_ms - t->began_ms,
	                                     .total = t->total,
	                                     .rows = t->rows.data,
	                                     .rows_len = (uint32_t)t->rows.len};
	keep_busiest(t, 0);
	t->total = (struct activity_counts){0};
	t->began_ms = now_ms;
}

struct activity_sample tally_sample(const struct tally *t)
{
	return t->sample;
}

/* ---- the lifetime ---- */

void tally_free(struct tally **t)
{
	if (*t == NULL)
		return;
	keep_busiest(*t, 0);
	buf_free(&(*t)->rows);
	free(*t);
	*t = NULL;
}

bool tally_is_wanted(struct tally **t, uint64_t now_ms)
{
	if (*t != NULL && now_ms > (*t)->asked_ms + TALLY_LIFE_MS)
		tally_free(t);
	return *t != NULL;
}

bool tally_renew(struct tally **t, uint64_t now_ms)
{
	if (!tally_is_wanted(t, now_ms)) {
		*t = mem_zalloc(sizeof(**t));
		(*t)->began_ms = now_ms;
	}
	(*t)->asked_ms = now_ms;
	return now_ms >= (*t)->began_ms + TALLY_PERIOD_MS_MIN;
}
