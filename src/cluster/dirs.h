/* Resolves paths and lists directories in the cluster. */
#ifndef RFS_CLUSTER_DIRS_H
#define RFS_CLUSTER_DIRS_H

#include "../model/key_table.h"
#include "cluster.h"

/* Get the attributes of the file whose path is the first `n` bytes of `path`; "" and "/" are the
 * top directory. Errors: those of cluster_wait(). */
[[nodiscard]] int cluster_resolve(struct cluster *c, const char *path, size_t n,
                                  struct fs_attr *attr);
/* Prefetch the result of cluster_resolve(), as cluster_send_ahead() does. */
void cluster_resolve_ahead(struct cluster *c, const char *path, size_t n);
/* Narrow `attr` of the directory `key`, so that a copy of it admits only the users that can pass its parents. `at` is
 * for fs_op.at. Errors: those of cluster_wait(). */
[[nodiscard]] int cluster_close_like_parents(struct cluster *c, const char *key, uint64_t at,
                                             struct fs_attr *attr);
void cluster_resolve_parents_ahead(struct cluster *c, const char *key, uint64_t at);
[[nodiscard]] int cluster_lookup(struct cluster *c, uint64_t dir, struct fs_str name,
                                 struct fs_attr *attr);
/* Get the target of a symbolic link. Errors: those of cluster_wait(). */
[[nodiscard]] int cluster_read_link(struct cluster *c, uint64_t ino,
                                    char target[FS_PATH_BYTES_MAX + 1]);
/* Find the first component that is a symbolic link in the first *n bytes of `path`. Sets *n to the length of the link's
 * path. Errors: -ENOENT if there is no link, and those of cluster_wait(). */
[[nodiscard]] int cluster_find_link(struct cluster *c, const char *path, size_t *n,
                                    char target[FS_PATH_BYTES_MAX + 1]);

const char *file_type_name(uint32_t mode); /* "file", "directory", "symlink" and so on */

/* A tree walk requests the listings of this many subdirectories at a time. In contrast, an upload sends one request at
 * a time, and so does the read of a value beyond its first MiB. */
#define CLUSTER_DIRS_AHEAD 32u

struct dir_list {
	struct dir_entry {
		char *name;
		struct fs_attr attr;
		/* The inode of the directory that contains this file. It is set only in lists that mix the files of
		 * several directories. */
		uint64_t parent;
	} *at; /* sorted by name */
	size_t n, cap;
	size_t n_ahead; /* cluster_list_next_ahead() has handled the entries before this index */
};
/* Add the files in a directory to `dir`, which is all zero at first. Errors: as cluster_wait(). */
[[nodiscard]] int cluster_list_dir(struct cluster *c, uint64_t ino, struct dir_list *dir);
/* If `attr` describes a readable directory, prefetch the first page of cluster_list_dir() for it and return true. */
bool cluster_list_ahead(struct cluster *c, const struct fs_attr *attr);
/* Returns the entries (struct fs_dirent) that cluster_list_ahead() prefetched, if they have arrived and are still
 * unused. */
struct reader cluster_peek_listing(const struct cluster *c, uint64_t ino);
/* A tree walk calls this before it visits dir->at[i]. It prefetches the listings of the next subdirectories, in batches
 * of CLUSTER_DIRS_AHEAD. */
void cluster_list_next_ahead(struct cluster *c, struct dir_list *dir, size_t i);
void dir_list_add(struct dir_list *dir, struct fs_str name, const struct fs_attr *attr);
void dir_list_sort(struct dir_list *dir);
void dir_list_free(struct dir_list *dir);

/* The *table of keys* is the hidden directory .raft/keys. It stores those keys of etcd's API that cannot be ordinary
 * files (model/key_table.h). Commands name such a key by its path, such as .raft/keys/app%2F. The functions below
 * return the errors of cluster_wait(). */

/* Prefetch the first request that each of the functions below sends. */
void cluster_find_table_ahead(struct cluster *c);
/* Add the directory .raft/keys, if it exists, to the listing `top` of the top directory. */
[[nodiscard]] int cluster_add_table(struct cluster *c, struct dir_list *top);
/* Fill the empty `list` with the files in .raft/keys whose etcd keys are `dir` or below it. If `dir` is "", list all of
 * them. */
[[nodiscard]] int cluster_list_table(struct cluster *c, const char *dir, struct fs_attr *table,
                                     struct dir_list *list);
/* Find the path in .raft/keys of the etcd key `key`. If there is none, try the key with its leading slash added or
 * removed. Returns -ENOENT if neither exists. */
[[nodiscard]] int cluster_find_table_key(struct cluster *c, const char *key,
                                         char path[KEY_TABLE_PATH_BYTES_MAX + 1]);

#endif
