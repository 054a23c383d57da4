/* An in-memory copy of a file from the history. It can be compared with a current inode, or written to one. */
#ifndef RFS_STORE_OPS_OLD_FILE_H
#define RFS_STORE_OPS_OLD_FILE_H

#include "../../../model/restore.h"
#include "../../records/state.h"

struct store_old_file {
	struct fs_attr attr;
	uint64_t rewritten_at, zone;
	bool vanishes_if_empty, put_with_slash;
	/* Only for a directory: whether new files in it become etcd keys with a leading slash, without one, both or
	 * neither. */
	enum etcd_spelling new_spelling;
	/* The oldest name of a regular file, and its form as an etcd key. `key` is empty unless the file is in the
	 * hidden table of keys (.raft/keys). */
	struct record_name name;
	enum etcd_spelling spelling;
	struct buf key;
	struct buf content, xattrs;
	/* The error from reading `content` from the history, or 0. store_old_file_load() succeeds despite this error,
	 * because the old content is not needed if the current file has the same content. */
	int content_err;
	uint64_t staged_ino; /* if content_err is -EFBIG: restore_step.staged_ino */
};

/* Copy the inode `ino`, as it was at a history point, into `old`. `old` must be all zero, and the caller frees it even
 * after an error. A log entry must call this before its operation changes a record. Returns -ESTALE if there is no such
 * point; struct restore_verdict lists the other errors. */
[[nodiscard]] int store_old_file_load(struct store *s, uint64_t point, uint64_t ino,
                                      struct store_old_file *old);
void store_old_file_free(struct store_old_file *old);

static inline size_t store_old_file_bytes(const struct store_old_file *old)
{
	return old->content.len + old->xattrs.len + old->key.len;
}

/* Compare the old file with the current inode `n`. Sets *has_content if both have the same content. */
enum restore_likeness store_old_file_compare(struct store *s, const struct store_old_file *old,
                                             const struct store_inode *n, bool *has_content);
/* Whether etcd's API shows the regular file `n` under a different key than the old file, such as `/a` instead of `a`.
 * If so, a restore must create a new copy of the old file. Renaming `n` back would not restore the key, because a
 * rename does not preserve whether the key has a leading slash. */
bool store_old_file_is_other_key(struct store *s, const struct store_old_file *old,
                                 const struct store_inode *n);
/* Returns why store_old_file_put_content() must not be called, or 0. */
[[nodiscard]] int store_old_file_check_content(struct store *s, const struct store_old_file *old);
/* The first function gives `n` the content of the old file. The second gives it the old attributes and extended
 * attributes. `n` must have the same file type as the old file. The caller saves `n`. */
void store_old_file_put_content(struct store *s, const struct store_old_file *old,
                                struct store_inode *n);
void store_old_file_put_attributes(struct store *s, const struct store_old_file *old,
                                   struct store_inode *n);

#endif
