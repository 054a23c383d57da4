/* Encodes, compares and ranks the rows of `raftctl top`. */
#include "activity.h"

#include <string.h>
#include <xxhash.h>

/* clang-format off */

/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments are names of members */
#define PROGRAM_FIELDS(p) FIELD(p.way), FIELD(p.host), FIELD(p.name), FIELD(p.user), FIELD(p.pid), FIELD(p.parent)
#define FILE_FIELDS(f) FIELD(f.ino), FIELD_STR(f.name), FIELD(f.is_range), FIELD(f.is_nameless)
#define COUNTS_FIELDS(c) FIELD(c.of[0]), FIELD(c.of[1]), FIELD(c.of[2]), FIELD(c.of[3]), FIELD(c.of[4]), \
	FIELD(c.of[5]), FIELD(c.of[6])
/* NOLINTEND(bugprone-macro-parentheses) */
static_assert(ACTIVITY_COLUMNS == 7, "COUNTS_FIELDS() lists all columns");

#define STRUCT activity_row
static const struct field row[] = {
	[1] = COUNTS_FIELDS(counts), [12] = FIELD(is_total), [13] = FILE_FIELDS(file),
	[20] = PROGRAM_FIELDS(program),
};
#undef STRUCT
const struct fields activity_row_fields = FIELDS(row, struct activity_row);

#define STRUCT activity_sample
static const struct field sample[] = {
	[1] = COUNTS_FIELDS(total),
	[12] = FIELD(id), FIELD(host), FIELD(is_mount), FIELD(is_missing), FIELD(period_ms),
	[17] = FIELD_DATA(rows, rows_len), FIELD_DATA(heirs, heirs_len),
};
#undef STRUCT
const struct fields activity_sample_fields = FIELDS(sample, struct activity_sample);

#define STRUCT activity_lock
static const struct field lock[] = {
	[1] = FIELD(is_shared), FIELD(n_waiting), [5] = FILE_FIELDS(file),
	[10] = PROGRAM_FIELDS(holder), [20] = PROGRAM_FIELDS(waiter),
};
#undef STRUCT
const struct fields activity_lock_fields = FIELDS(lock, struct activity_lock);

#define STRUCT activity_report
static const struct field report[] = {
	[1] = FIELD(applied), FIELD(is_filtered), FIELD(n_omitted), FIELD_DATA(samples, samples_len),
	[5] = FIELD_DATA(locks, locks_len),
};
#undef STRUCT
const struct fields activity_report_fields = FIELDS(report, struct activity_report);

/* clang-format on */

void activity_add(struct activity_counts *sum, const struct activity_counts *more)
{
	for (size_t i = 0; i < ACTIVITY_COLUMNS; i++)
		sum->of[i] += more->of[i];
}

double activity_rank(const struct activity_counts *part, const struct activity_counts *total)
{
	static const double almost_idle[ACTIVITY_COLUMNS] = {
	        [ACTIVITY_READS] = 1000,        [ACTIVITY_UNCACHED] = 200,
	        [ACTIVITY_COMMITS] = 20,        [ACTIVITY_BYTES_READ] = 1e7,
	        [ACTIVITY_BYTES_WRITTEN] = 1e6, [ACTIVITY_WAIT_MS] = 1000,
	        [ACTIVITY_REFUSED_LOCKS] = 10,
	};
	double rank = 0;

	for (size_t i = 0; i < ACTIVITY_COLUMNS; i++)
		rank += (double)part->of[i] / ((double)total->of[i] + almost_idle[i]);
	return rank;
}

uint64_t activity_hash_program(const struct activity_program *p)
{
	const char *const texts[] = {p->host, p->name, p->user, p->parent};
	uint64_t hash = (uint64_t)p->way << 32 | p->pid;

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		hash = XXH3_64bits_withSeed(texts[i], strlen(texts[i]) + 1, hash);
	return hash;
}

uint64_t activity_hash_file(const struct activity_file *f, uint64_t seed)
{
	const uint64_t numbers[] = {f->ino, f->is_range, f->is_nameless};

	return XXH3_64bits_withSeed(f->name.p, f->name.len,
	                            XXH3_64bits_withSeed(numbers, sizeof(numbers), seed));
}
