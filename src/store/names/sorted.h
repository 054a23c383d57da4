/* A *sorted directory* also has its names in a trie, so that a range of keys costs only the names in
 * it (docs/internals/ranges.md). From FS_VERSION_0_3 on, log entries sort the table of keys, and each
 * large directory of which a change has searched a part. They do so in steps.
 *
 * The string of a name in the trie is the name, with a slash behind it for a directory. In the table of
 * keys, it is the whole key. */
#ifndef RFS_STORE_NAMES_SORTED_H
#define RFS_STORE_NAMES_SORTED_H

#include "trie.h"

/* Begin to sort a directory, or continue, with one step. Does nothing before FS_VERSION_0_3. */
void store_sorted_request(struct store *s, uint64_t dir);
void store_sorted_continue(struct store *s); /* one step for any such directory */
bool store_sorted_has_begun(struct store *s, uint64_t dir);
bool store_sorted_is_ready(struct store *s, uint64_t dir); /* the trie `dir` has all its names */

/* Call this before a D record changes. `value`: the new one, which may be s->rec; empty: none. */
void store_sorted_update(struct store *s, uint64_t dir, uint64_t cookie, struct engine_bytes value);
void store_sorted_forget(struct store *s, uint64_t dir); /* the empty directory is being freed */

int store_sorted_load(struct store *s);
/* For store_verify(). They return NULL, or what is wrong with a D record or a J record. After all
 * records, *balance must be 0 again. */
const char *store_sorted_check_name(struct store *s, const struct store_walk *w, uint64_t *balance);
const char *store_sorted_check_record(struct store *s, const struct store_walk *w,
                                      uint64_t *balance);

#endif
