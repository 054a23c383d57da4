/* Lets a search of the history skip irrelevant history points (docs/internals/past.md, "Searching").
 *
 * The *tags* of a point summarize the changes between that point and the next one. There is a tag for each directory
 * above a changed file, and for each job and command that made a change. Tags may give false positives, but never false
 * negatives. They exist only in memory and differ between nodes, so the result of a log entry must never depend on
 * them. */
#ifndef RFS_STORE_PAST_TAGS_H
#define RFS_STORE_PAST_TAGS_H

#include "../../model/past_source.h"
#include "../records/notes.h"

/* A filter for history points. A point matches if it has one of the `n` tags in `any`, or if its tags are incomplete.
 * If `n` is 0, all points match. */
struct tag_search {
	uint64_t any[4];
	size_t n;
};

/* Returns a filter that matches the history points with changes by the job or command `source`.
 *
 * A search with this filter still reads changes of others, because it reads a point as a whole, and thousands of
 * commands can share one. `undo` also reads points that do not match:
 * - It reads all points from the first to the last change of its command.
 * - With --job, it reads all later points, to find earlier undos. It also reads those within 2 s, to find the jobs that
 *   `su -c` has started.
 * - If any directory has ever had access rules or its own history mode, it reads all later changes of its key, to find
 *   the directories whose history was off. */
struct tag_search store_tags_of_source(struct past_source source);
/* Returns a filter that matches the history points with changes in either of two directories: at or below `dir`, or in
 * `table`, which is the hidden directory .raft/keys. Both are inode numbers; pass 0 to omit that directory.
 *
 * A change of a file with several hard links matches every directory, and so does a change in the table of keys. `diff
 * --from` skips no point if a directory has moved into, out of or within its key. */
struct tag_search store_tags_of_dirs(uint64_t dir, uint64_t table);
/* Widen `q`, a filter from store_tags_of_dirs(), so that it can be used to compare a directory at the history points
 * `from` and `to`. A file may have been in that directory for only a part of this period. The filter must then also
 * match the changes that were made to the file while it was elsewhere. */
void store_tags_widen(const struct store *s, struct tag_search *q, uint64_t from, uint64_t to);
/* Returns the newest history point that matches `q` and whose log index is at least `from` and less than `to`, or NULL
 * if there is none. The returned point may have been dropped from the history (is_dropped), and then cannot be read. */
const struct record_point *store_tags_find(const struct store *s, const struct tag_search *q,
                                           uint64_t from, uint64_t to);
/* Whether the tags prove that the job or command `source` made no change between the history point `p` and the next
 * point, not even a change that left no trace in the records (hidden.h). */
bool store_tags_rule_out(const struct store *s, const struct record_point *p,
                         struct past_source source);

/* Tag the newest history point with the job and the command that made the current log entry. */
void store_tags_note_entry(struct store *s);
/* `note` describes an inode or directory entry that the current log entry changed. Add a tag to the history point
 * `point` for each directory above that inode or entry. Set `is_repeated` only if it is certain that an earlier log
 * entry has changed the same record since `point`. */
void store_tags_note_record(struct store *s, const struct record_point *point,
                            const struct store_note *note, bool is_repeated);
/* Copy the tags of the history point `dropped` to the point before it. Call this before the old values saved at
 * `dropped` are moved to `previous`. */
void store_tags_pass_on(struct store *s, const struct record_point *dropped,
                        const struct record_point *previous);

#endif
