/* Lets a search skip the history points that do not concern it (docs/internals/past.md, "Searching").
 *
 * The *tags* of a point say below which directories, and by which jobs and commands, something has changed between it
 * and the next point. They may say too much, but never too little. They are only in memory and differ between nodes,
 * so no result of a log entry may depend on them. */
#ifndef RFS_STORE_PAST_TAGS_H
#define RFS_STORE_PAST_TAGS_H

#include "../../model/past_source.h"
#include "../records/notes.h"

/* A point matches if it has one of these tags, or if its tags are not known. With n = 0, all points match. */
struct tag_search {
	uint64_t any[4];
	size_t n;
};

struct tag_search store_tags_of_source(struct past_source source);
/* Search for changes at or below the directory `dir`, or in the table of keys `table`. Each may be 0. */
struct tag_search store_tags_of_dirs(uint64_t dir, uint64_t table);
/* Widen a result of store_tags_of_dirs() for a comparison of the points `from` and `to`. It then also matches the
 * changes of files that have been outside those directories for a part of that time. */
void store_tags_widen(const struct store *s, struct tag_search *q, uint64_t from, uint64_t to);
/* The newest matching point from the log index `from` on and before `to`, or NULL. It may be a dropped one. */
const struct record_point *store_tags_find(const struct store *s, const struct tag_search *q,
                                           uint64_t from, uint64_t to);
/* Whether `source` has certainly made no change between `p` and the next point, not even a hidden one (hidden.h). */
bool store_tags_rule_out(const struct store *s, const struct record_point *p,
                         struct past_source source);

/* Tag the newest point with the job and command of the current log entry. */
void store_tags_note_entry(struct store *s);
/* Tag `point` for a record that the current log entry has changed. `is_repeated`: an earlier entry has certainly changed
 * it since that point. */
void store_tags_note_record(struct store *s, const struct record_point *point,
                            const struct store_note *note, bool is_repeated);
/* Call this before images move from a dropped point to the previous one. */
void store_tags_pass_on(struct store *s, const struct record_point *dropped,
                        const struct record_point *previous);

#endif
