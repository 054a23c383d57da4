/* Find and read the names in directories (D records). */
#ifndef RFS_STORE_NAMES_DENTRY_H
#define RFS_STORE_NAMES_DENTRY_H

#include "../records/state.h"

#define STORE_DENTRY_ORDINALS 256u /* maximum number of names with the same hash in a directory */

/* A name in the directory `dir`. `cookie` identifies the name's record within the directory. `since` is the index of
 * the log entry that created the name. */
struct store_name {
	uint64_t dir, cookie, since;
	struct fs_str text;
	enum etcd_spelling spelling;
	bool in_table;
};

/* A name together with the memory for its text. */
struct store_name_copy {
	struct store_name name;
	char text[FS_NAME_BYTES_MAX];
};

/* One name of a file, seen as a key of etcd's API. */
struct store_key_name {
	struct fs_str path;
	/* The log index at which the newest component of `path` was created. */
	uint64_t since;
	/* Whether the key is `path`, `/path` or both. It is ETCD_NO_KEY if the file is not a key, or has no path. */
	enum etcd_spelling spelling;
};

/* The result of a search for a name in a directory. */
struct store_slot {
	bool found;
	uint64_t ino;  /* the inode of the name, if it was found */
	uint32_t type; /* mode & S_IFMT of the inode, if the name was found */
	/* The position of the name in the directory. If the name is missing, the position that it would get. */
	uint64_t cookie;
	bool full; /* the name cannot be added: too many names have the same hash */
	/* The index of the log entry that created the name. If the name is missing, the index of the current entry. */
	uint64_t since;
	/* These three fields describe the name as an etcd key, as in struct record_dentry. If the name was found, `key`
	 * is borrowed until the next record is read. If the name is missing, the caller may set the fields before it
	 * adds the name. */
	enum etcd_spelling spelling;
	bool in_table;
	struct fs_str key;
};

static inline struct store_name store_name_at(uint64_t dir, const struct store_slot *slot,
                                              struct fs_str text)
{
	return (struct store_name){dir,  slot->cookie,   slot->since,
	                           text, slot->spelling, slot->in_table};
}

[[nodiscard]] int store_dir_lookup(struct store *s, uint64_t dir, struct fs_str name,
                                   struct store_slot *slot);
/* Read the directory entry at the position `cookie` in `dir`. Returns 1 if the record exists, otherwise 0. d->name is
 * borrowed until the next record is read. */
[[nodiscard]] int store_dir_get(struct store *s, uint64_t dir, uint64_t cookie,
                                struct record_dentry *d);
/* Like store_walk_next(), for a walk over directory entries (D records). Decodes each entry, and skips the
 * placeholders that removed names have left. */
[[nodiscard]] int store_dir_next(struct store *s, struct store_walk *w, struct record_dentry *d);
/* Call `each` for the names of a directory, until it returns an error. Returns that error, or 0. */
typedef int store_dentry_fn(struct store *s, const struct record_dentry *d, void *ctx);
[[nodiscard]] int store_dir_each(struct store *s, uint64_t dir, store_dentry_fn *each, void *ctx);
/* Read the directory entry `r` that an inode refers to. If it is missing, mark the store as failed and return false. */
bool store_name_load(struct store *s, struct record_name r, struct store_name_copy *copy);
/* The first position (cookie) in a directory at which `name` can be stored. Names with the same hash get the following
 * positions. */
uint64_t store_dir_cookie(const struct store *s, struct fs_str name);

#endif
