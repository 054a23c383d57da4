/* The log indexes that the store keeps about a name and its inode, beyond those in struct fs_attr. No operation returns
 * them. `raftctl merge` reads them from a backup, to find out what changed even if the history is off. */
#ifndef RFS_STORE_AGES_H
#define RFS_STORE_AGES_H

#include "../model/name.h"

struct store;

struct store_age {
	/* The entry that created the name. A regular file that replaces another one inherits this index. */
	uint64_t named_at;
	/* The entry that created the inode, or that last changed its contents or its owning session. */
	uint64_t written_at;
	/* For a file: the last change of its contents other than an append. For a directory: its last change other than
	 * adding or removing a name, or any last change before FEATURE_HIDDEN_CHANGES. 0: there was none. */
	uint64_t rewritten_at;
	/* etcd's API created this directory for a key, and removes it with the last key. */
	bool is_implicit;
};

/* Describe the entry `name` of the directory `dir`, or with an empty name the directory itself. Errors: -ENOENT, and
 * those of the engine. */
[[nodiscard]] int store_get_age(struct store *s, uint64_t dir, struct fs_str name,
                                struct store_age *age);
/* The number that the next new inode will get. All earlier inodes had lower numbers. */
uint64_t store_next_ino(const struct store *s);

#endif
