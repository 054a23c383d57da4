/* A *sorted directory* also stores its names in a trie, so that reading a range of keys visits only the names
 * in that range (docs/internals/api-design.md). From FS_VERSION_0_3 on, the store sorts the table of keys, and each
 * large directory in which a change has searched a range. Sorting takes many log entries, each of which does
 * one step.
 *
 * The trie stores each name as it is, with a slash appended for a directory. For the table of keys, it stores
 * the whole key. */
#ifndef RFS_STORE_NAMES_SORTED_H
#define RFS_STORE_NAMES_SORTED_H

#include "trie.h"

/* Begin or continue to build the sorted index of `dir`, by adding a limited number of its names. Does nothing before
 * FS_VERSION_0_3.
 *
 * The sorting begins in the log entry that raises the protocol version to 4, creates the table of keys, or searches the
 * directory. So just after an upgrade from release 0.2.0, deletes and transactions with a range wait once, until the
 * table of keys is sorted. */
void store_sorted_request(struct store *s, uint64_t dir);
/* If the sorted index of some directory is incomplete, add a limited number of names to it. */
void store_sorted_continue(struct store *s);
bool store_sorted_has_begun(struct store *s, uint64_t dir);
/* Whether the trie of `dir` contains all names of the directory. */
bool store_sorted_is_ready(struct store *s, uint64_t dir);

/* Update the sorted index of `dir` before a directory entry changes. `value` is the new value of the entry's record, or
 * is empty if the record is deleted. It may point into s->rec. */
void store_sorted_update(struct store *s, uint64_t dir, uint64_t cookie, struct engine_bytes value);
/* Call this when the empty directory `dir` is freed. */
void store_sorted_forget(struct store *s, uint64_t dir);

[[nodiscard]] int store_sorted_load(struct store *s);
/* For store_verify(): check a directory entry (D record) or a record of a trie (J record). Both return NULL, or what is
 * wrong. The first adds 1 to *balance for each name that must be in a trie, and the second subtracts 1 for each name in
 * a trie. So *balance must be 0 after all records. */
const char *store_sorted_check_name(struct store *s, const struct store_walk *w, uint64_t *balance);
const char *store_sorted_check_record(struct store *s, const struct store_walk *w,
                                      uint64_t *balance);

#endif
