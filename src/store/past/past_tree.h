/* Reads the tree of files as it was at a point in the history. These functions use only records, and none of the
 * store's tables in memory, which describe the present. Each returns 0, a negative errno, or STORE_FAILED. */
#ifndef RFS_STORE_PAST_PAST_TREE_H
#define RFS_STORE_PAST_PAST_TREE_H

#include "../access.h"
#include "../names/dir_paths.h"
#include "images.h"

#define PAST_PAGE_BYTES_MAX (256u << 10)

struct past_tree {
	struct store *s;
	uint64_t point; /* the log index of the history point, or PAST_NOW for the present tree */
	uint64_t next_ino, last_zone;
	/* The log index to read at, if that lies between two history points; `point` is then one of the two. If this is
	 * 0, reads are exactly at `point`. */
	uint64_t between;
	struct buf image; /* holds the old value of the record that was read last */
	/* Caches the last call of store_past_dir_path(): its directory, its return value and the path. */
	uint64_t dir;
	int dir_outcome;
	struct store_full_path dir_path;
};

struct past_inode {
	struct store_inode n;
	/* A small file is stored inside its inode. For such a file, this says whether the history has kept the
	 * content. */
	enum image_state state;
	uint64_t
	        changed_at; /* the log index of the next change after this version; 0: there is none */
	/* Set only by a read at a log index between two history points. The directory has changed both before and after
	 * that index, so its times and its list of names are not known. */
	bool is_busy;
	/* For such a directory: its mode, owner and extended attributes are not known either. */
	bool lacks_mode;
};

/* Open the tree of files as it was at the history point `point`, or the present tree if `point` is PAST_NOW. Returns
 * -ESTALE if there is no such point. Call store_past_close() even after an error.
 *
 * A read, unlike a log entry, may pass two more kinds of values:
 * - the log index of the last change, if no history point contains that change yet;
 * - any applied log index, with the bit EXACT_BETWEEN set. */
[[nodiscard]] int store_past_open(struct store *s, uint64_t point, struct past_tree *t);
void store_past_open_same(const struct past_tree *t, struct past_tree *out);
void store_past_close(struct past_tree *t);
/* A counter of the work that the engine has done. A read uses it to limit the work for one page. */
uint64_t store_past_work(const struct store *s);
bool store_past_page_is_full(const struct store *s, uint64_t work_end);
/* Call `visit` for each record whose old value is saved at the history point next->point, beginning at the cursor
 * *next. Returns false if it stopped early because the page of results is full. */
bool store_past_visit_list(struct store *s, struct past_cursor *next, uint64_t work_end,
                           void (*visit)(void *ctx, struct past_subject of), void *ctx);

/* Read a record as it was in the old tree `t`. Its value is borrowed until the next record is read. image->first_change
 * is 0 if the record has not changed since. */
[[nodiscard]] int store_past_record(struct past_tree *t, struct past_subject of,
                                    struct record_image *image);
/* Read an inode as it was in the old tree `t`. Returns -ENOENT if it did not exist. */
[[nodiscard]] int store_past_inode(struct past_tree *t, uint64_t ino, struct past_inode *out);
/* Like store_past_inode(), but `t` may also refer to a log index between two history points. This function then
 * switches `t` to the point that has the inode as it was at that index. Returns RFS_ENOTKEPT if neither point has that
 * version. The lookups of names and paths use this function. */
[[nodiscard]] int store_past_choose_inode(struct past_tree *t, uint64_t ino,
                                          struct past_inode *out);
/* Read the old directory entry at the position `cookie` in `dir`. d->ino is 0 if there was none. d->name is borrowed
 * until the next record is read. */
[[nodiscard]] int store_past_dentry(struct past_tree *t, uint64_t dir, uint64_t cookie,
                                    struct record_dentry *d);
/* Find the old directory entry of `name` in `dir`, and its position. Returns -ENOENT if there was none. */
[[nodiscard]] int store_past_find_dentry(struct past_tree *t, uint64_t dir, struct fs_str name,
                                         struct record_dentry *d, uint64_t *cookie);
/* Whether `file` is an etcd key in the hidden directory .raft/keys, and the history was turned off for the key's path
 * at the time of `t`. For ordinary files, the flag is_unkept of their directory gives this answer. One flag cannot do
 * that for .raft/keys, because its keys belong to many paths. */
bool store_past_lacks_key(const struct past_tree *t, const struct past_inode *file);
/* Find `name` in the old directory `dir`. `out` may be the same as `dir`. The errors are -ENOENT, -ENOTDIR, and
 * RFS_ENOTKEPT if the history has not kept the file. */
[[nodiscard]] int store_past_lookup(struct past_tree *t, const struct past_inode *dir,
                                    struct fs_str name, struct past_inode *out, uint64_t *cookie);
/* Find a path in the old tree; "" and "/" are the root. The errors are those of store_path_load(), and RFS_ENOTKEPT if
 * the history has not kept the file. */
[[nodiscard]] int store_past_resolve(struct past_tree *t, struct fs_str path,
                                     struct past_inode *out);
/* Store the old path of a directory in t->dir_path. Returns -ENOENT if no path led to it, or if the path is too long.
 * Returns RFS_ENOTKEPT if the history was off for the directory. */
[[nodiscard]] int store_past_dir_path(struct past_tree *t, uint64_t dir);

/* Append a range of an old regular file, or the target of an old symbolic link, to `out`. Returns RFS_ENOTKEPT if the
 * history has not kept the content, and RFS_EDESTROYED if a user has erased it. */
[[nodiscard]] int store_past_read(struct past_tree *t, const struct past_inode *file,
                                  uint64_t offset, uint64_t len, struct buf *out);
/* Read the record with all extended attributes of an old file. It is empty if the file had none. The errors are those
 * of store_past_read(). */
[[nodiscard]] int store_past_xattrs(struct past_tree *t, const struct past_inode *file,
                                    struct engine_bytes *record);

/* Iterates over records of an old tree, such as the entries of one directory. The keys of these records have the kind
 * and the first number of `from`, and a second number of at least from.second.
 *
 * store_past_walk_next() returns 1 for each record that exists now or has a saved old value, and 0 at the end. It sets
 * `second` and `image`. The image's state is IMAGE_ABSENT if the record did not exist in the old tree. Other records
 * may be read during the walk. */
struct past_walk {
	uint64_t second;
	/* The record's old value, which is borrowed until the next call of store_past_walk_next(). */
	struct record_image image;
	/* private */
	struct past_tree *t;
	struct past_subject of;
	struct store_walk present, images;
	/* The states of the walks `present` and `images`. 1 means that the walk is at a record that is not visited yet,
	 * -1 that it must advance, and 0 that it has ended. */
	int has_present, has_image;
	struct buf copy;
};
void store_past_walk_open(struct past_tree *t, struct past_walk *w, struct past_subject from);
[[nodiscard]] int store_past_walk_next(struct past_walk *w);
void store_past_walk_close(struct past_walk *w);

#endif
