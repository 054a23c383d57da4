/* Merges the reports of the nodes. */
#include "summary.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../base/minmax.h"

/* ---- the reports ---- */

static int compare_locks(const void *a, const void *b)
{
	return compare_u64(((const struct activity_lock *)b)->n_waiting,
	                   ((const struct activity_lock *)a)->n_waiting);
}

/* Each node lists the same locks, so only the most recent list counts. */
static bool take_locks(struct summary *s, const struct activity_report *report)
{
	struct reader r = reader_of(report->locks, report->locks_len);
	struct activity_lock l;

	if (report->applied <= s->applied)
		return true;
	s->applied = report->applied;
	s->n_locks = 0;
	while (fields_next_item(&r, &activity_lock_fields, &l)) {
		s->locks = mem_grow(s->locks, &s->locks_cap, s->n_locks + 1, sizeof(l));
		s->locks[s->n_locks++] = l;
	}
	if (s->n_locks > 0)
		qsort(s->locks, s->n_locks, sizeof(l), compare_locks);
	return !r.bad;
}

bool summary_add_report(struct summary *s, const char *host, const void *report, size_t len)
{
	struct activity_report decoded = {0};
	struct activity_sample sample;
	struct reader r;

	if (fields_get(report, len, &activity_report_fields, &decoded, NULL) != 0)
		return false;
	r = reader_of(decoded.samples, decoded.samples_len);
	while (fields_next_item(&r, &activity_sample_fields, &sample)) {
		if (!sample.is_mount)
			(void)snprintf(sample.host, sizeof(sample.host), "%s", host);
		s->samples =
		        mem_grow(s->samples, &s->samples_cap, s->n_samples + 1, sizeof(sample));
		s->samples[s->n_samples++] = sample;
	}
	s->is_filtered |= decoded.is_filtered;
	s->n_omitted = (uint32_t)max_u64(s->n_omitted, decoded.n_omitted);
	return take_locks(s, &decoded) && !r.bad;
}

/* A mount reports to all nodes. Among its samples, the most complete one sorts first. */
static int compare_samples(const void *first, const void *second)
{
	const struct activity_sample *a = first, *b = second;

	if (a->id != b->id)
		return compare_u64(a->id, b->id);
	if (a->is_missing != b->is_missing)
		return a->is_missing - b->is_missing;
	return compare_u64(b->period_ms, a->period_ms);
}

/* ---- the tables ---- */

/* A row on its way into a table. */
struct part {
	struct summary_row row;
	uint64_t key;  /* the parts with the same key become one row */
	bool is_added; /* its rates count towards that row */
	double weight;
};

struct parts {
	struct part *at;
	size_t n, cap;
};

static struct activity_counts rates_of(const struct activity_counts *counts, uint64_t period_ms)
{
	struct activity_counts rates;

	for (size_t i = 0; i < ACTIVITY_COLUMNS; i++)
		rates.of[i] = counts->of[i] * SUMMARY_RATE_S * 1000 / period_ms;
	return rates;
}

static struct activity_counts per_second(struct activity_counts rates)
{
	for (size_t i = 0; i < ACTIVITY_COLUMNS; i++)
		rates.of[i] = (rates.of[i] + SUMMARY_RATE_S - 1) / SUMMARY_RATE_S;
	return rates;
}

static double weigh(const struct summary *s, const struct activity_counts *rates,
                    enum summary_order order)
{
	const struct activity_counts part = per_second(*rates), total = per_second(s->total);
	const double rank = activity_rank(&part, &total); /* below ACTIVITY_COLUMNS */
	uint64_t value = 0;

	switch (order) {
	case SUMMARY_BY_READS: value = rates->of[ACTIVITY_READS]; break;
	case SUMMARY_BY_UNCACHED: value = rates->of[ACTIVITY_UNCACHED]; break;
	case SUMMARY_BY_COMMITS: value = rates->of[ACTIVITY_COMMITS]; break;
	case SUMMARY_BY_BYTES:
		value = rates->of[ACTIVITY_BYTES_READ] + rates->of[ACTIVITY_BYTES_WRITTEN];
		break;
	case SUMMARY_BY_WAIT: value = rates->of[ACTIVITY_WAIT_MS]; break;
	case SUMMARY_BY_RANK:
	case SUMMARY_ORDERS: break;
	}
	return (double)value * ACTIVITY_COLUMNS + rank;
}

static void add_part(struct parts *all, struct part p)
{
	all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(p));
	all->at[all->n++] = p;
}

static void split_sample(struct summary *s, const struct activity_sample *sample,
                         struct parts *programs, struct parts *files)
{
	const struct activity_counts total = rates_of(&sample->total, sample->period_ms);
	struct reader r = reader_of(sample->rows, sample->rows_len);
	struct activity_row row;

	activity_add(&s->total, &total);
	while (fields_next_item(&r, &activity_row_fields, &row)) {
		struct summary_row part = {row.program, !row.is_total, row.file,
		                           rates_of(&row.counts, sample->period_ms)};

		if (part.program.host[0] == '\0')
			memcpy(part.program.host, sample->host, sizeof(sample->host));
		add_part(programs, (struct part){part, activity_hash_program(&part.program),
		                                 .is_added = row.is_total != s->is_filtered});
		if (!row.is_total)
			add_part(files, (struct part){part, activity_hash_file(&row.file, 0),
			                              .is_added = true});
	}
}

static int compare_weights(const void *first, const void *second)
{
	const struct part *a = first, *b = second;

	if (a->weight != b->weight)
		return a->weight > b->weight ? -1 : 1;
	return compare_u64(a->key, b->key);
}

/* Of the parts of a row, the busiest one with a file sorts first. */
static int compare_parts(const void *first, const void *second)
{
	const struct part *a = first, *b = second;

	if (a->key != b->key)
		return compare_u64(a->key, b->key);
	if (a->row.has_file != b->row.has_file)
		return b->row.has_file - a->row.has_file;
	return compare_weights(a, b);
}

static void sort_parts(const struct summary *s, struct parts *all, enum summary_order order,
                       int (*compare)(const void *, const void *))
{
	for (struct part *p = all->at; p < all->at + all->n; p++)
		p->weight = weigh(s, &p->row.rates, order);
	if (all->n > 0)
		qsort(all->at, all->n, sizeof(*all->at), compare);
}

/* Merge `all` into the rows of `t`, and free it. */
static void fill_table(const struct summary *s, struct parts *all, enum summary_order order,
                       struct summary_table *t)
{
	struct parts rows = {0};

	sort_parts(s, all, order, compare_parts);
	for (const struct part *p = all->at; p < all->at + all->n; p++) {
		if (p == all->at || p[-1].key != p->key) {
			add_part(&rows, *p);
			rows.at[rows.n - 1].row.rates = (struct activity_counts){0};
		}
		if (p->is_added)
			activity_add(&rows.at[rows.n - 1].row.rates, &p->row.rates);
	}
	sort_parts(s, &rows, order, compare_weights);
	t->at = mem_grow(t->at, &t->cap, rows.n, sizeof(*t->at));
	for (t->n = 0; t->n < rows.n; t->n++)
		t->at[t->n] = rows.at[t->n].row;
	free(rows.at);
	free(all->at);
}

void summary_make(struct summary *s, enum summary_order order)
{
	struct parts programs = {0}, files = {0};

	s->total = (struct activity_counts){0};
	s->n_mounts = 0;
	buf_clear(&s->silent);
	if (s->n_samples > 0)
		qsort(s->samples, s->n_samples, sizeof(*s->samples), compare_samples);
	for (const struct activity_sample *a = s->samples; a < s->samples + s->n_samples; a++) {
		if (a > s->samples && a[-1].id == a->id)
			continue;
		if (a->is_missing)
			buf_put(&s->silent, a->host, strlen(a->host) + 1);
		else
			s->n_mounts += a->is_mount;
		if (a->period_ms != 0)
			split_sample(s, a, &programs, &files);
	}
	for (size_t i = 0; i < files.n && s->is_filtered; i++)
		activity_add(&s->total, &files.at[i].row.rates);
	fill_table(s, &programs, order, &s->programs);
	fill_table(s, &files, order, &s->files);
}

void summary_free(struct summary *s)
{
	free(s->programs.at);
	free(s->files.at);
	free(s->locks);
	free(s->samples);
	buf_free(&s->silent);
	*s = (struct summary){0};
}
