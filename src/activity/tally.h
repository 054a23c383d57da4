/* Counts what programs do with files, in a table of bounded size.
 *
 * A tally exists only while somebody runs `raftctl top`, and needs no timer: each question for a sample keeps it alive,
 * and the first use after the last question frees it. Times are milliseconds of a monotonic clock. */
#ifndef RFS_ACTIVITY_TALLY_H
#define RFS_ACTIVITY_TALLY_H

#include "activity.h"

/* A full table drops its less busy half, so a busy file is found among any number of idle ones. */
#define TALLY_ROWS_MAX 2048u
/* A question that comes earlier gets the previous sample again. So all nodes get the same sample. */
#define TALLY_PERIOD_MS_MIN 500u
#define TALLY_LIFE_MS       (ACTIVITY_PERIOD_MS * 3) /* after the last question */

struct tally;

/* Note a question for a sample. Creates *t if it is NULL or has expired. Returns whether the caller must now call
 * tally_end_period(). */
bool tally_renew(struct tally **t, uint64_t now_ms);
/* Whether *t exists and has not expired. Frees it if it has. */
bool tally_is_wanted(struct tally **t, uint64_t now_ms);
void tally_free(struct tally **t);

/* Add `counts` to the program's total, and to its row for `file` unless that is NULL. A name is copied. If it is longer
 * than FS_PATH_BYTES_MAX, only the total grows. */
void tally_add(struct tally *t, const struct activity_program *program,
               const struct activity_file *file, const struct activity_counts *counts);
/* The part of the time since `began_ms` that lies in the present period. */
uint64_t tally_waited_ms(const struct tally *t, uint64_t began_ms, uint64_t now_ms);

/* Make a sample of the busiest `rows_max` rows, and begin the next period. */
void tally_end_period(struct tally *t, uint64_t now_ms, uint32_t rows_max);
/* Returns the latest sample. Its rows are borrowed until the next period ends. */
struct activity_sample tally_sample(const struct tally *t);

#endif
