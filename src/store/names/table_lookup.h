/* Finds and lists the names in the table of keys: the hidden directory .raft/keys, for etcd keys that cannot be
 * ordinary files (model/key_table.h). */
#ifndef RFS_STORE_NAMES_TABLE_LOOKUP_H
#define RFS_STORE_NAMES_TABLE_LOOKUP_H

#include "../../model/key_table.h"
#include "dir_paths.h"
#include "trie.h"

/* Look up a key in the hidden table of keys. `spelling` says whether the key is `path` (ETCD_BARE) or `/path`
 * (ETCD_SLASH). The key's file name is written to `name`, to which out->name points. out->dir is 0 if the table does
 * not exist. out->slot.full is set if the key is missing and cannot be added. */
[[nodiscard]] int store_table_lookup(struct store *s, struct fs_str path,
                                     enum etcd_spelling spelling, char name[FS_NAME_BYTES_MAX],
                                     struct store_path *out);
/* Whether a file at `path` would clash with a key in the hidden table of keys. `spelling` says whether the file would
 * be the key `path`, `/path`, or both. */
bool store_table_has(struct store *s, struct fs_str path, enum etcd_spelling spelling);

/* Call `each` for the keys in the hidden table that are in the range `span`, or below the path `dir` ("" selects all
 * keys). Stops when `each` returns an error, and returns that error, or 0. d->name may be empty. Until the table's
 * sorted index is complete, `each` gets all keys, so it must check them itself. */
[[nodiscard]] int store_table_each(struct store *s, struct trie_span span, store_dentry_fn *each,
                                   void *ctx);
[[nodiscard]] int store_table_each_below(struct store *s, struct fs_str dir, store_dentry_fn *each,
                                         void *ctx);
/* Whether the path of a key begins with the path `dir` and a slash. *rest is what follows. */
bool store_key_is_below(struct fs_str path, struct fs_str dir, struct fs_str *rest);

#endif
