/* A *trie* is a sorted set of byte strings of any length, stored in J records. It is identified by the number
 * of its root node, which the caller chooses among the inode numbers. An empty trie has no records.
 *
 * An entry is a struct record_dentry whose `name` is the string. The trie also stores its ino, type, since and
 * spelling. The type must not be 0. */
#ifndef RFS_STORE_NAMES_TRIE_H
#define RFS_STORE_NAMES_TRIE_H

#include "dentry.h"

/* The strings from `from` up to, but not including, `to`. */
struct trie_span {
	struct fs_str from, to;
	bool is_endless; /* the range has no upper bound, and `to` is ignored */
};

/* Add or remove a string. The store is marked as failed if the string to add already exists, or if the string to remove
 * does not. The strings must not point into records. These calls do not use s->rec. */
void store_trie_add(struct store *s, uint64_t root, const struct record_dentry *e);
void store_trie_remove(struct store *s, uint64_t root, struct fs_str text);
/* Whether the trie has the string e->name, and stores the same inode number and other fields with it as `e` has. */
bool store_trie_has(struct store *s, uint64_t root, const struct record_dentry *e);

/* Call `each` for the strings in a span, in any order, until it returns an error. Returns that error,
 * or 0. `each` must not change the trie. */
[[nodiscard]] int store_trie_each(struct store *s, uint64_t root, struct trie_span span,
                                  store_dentry_fn *each, void *ctx);

/* Check one record of a trie. Returns NULL, or a text that says what is wrong. Sets *is_entry if the record holds a
 * string, and is not a link to another node. */
const char *store_trie_check_record(struct store *s, const struct store_walk *w, bool *is_entry);

#endif
