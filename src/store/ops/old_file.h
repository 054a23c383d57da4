/* A copy in memory of an inode of the past, which can be compared with a present inode or written to one. */
#ifndef RFS_STORE_OPS_OLD_FILE_H
#define RFS_STORE_OPS_OLD_FILE_H

#include "../../model/restore.h"
#include "../records/state.h"

struct store_old_file {
	struct fs_attr attr;
	uint64_t rewritten_at, zone;
	bool vanishes_if_empty, put_with_slash;
	enum etcd_spelling new_spelling; /* of a directory */
	/* The oldest name of a regular file. `key` is empty unless that is in the table of keys. */
	struct record_name name;
	enum etcd_spelling spelling;
	struct buf key;
	struct buf content, xattrs;
	int content_err; /* why `content` is missing; the present inode may still have it */
};

/* Fill `old`, which is all zero, and which the caller frees in any case. A log entry must call this
 * before its operation changes a record. -ESTALE: there is no such point; other errors: see struct
 * restore_verdict. */
int store_old_file_load(struct store *s, uint64_t point, uint64_t ino, struct store_old_file *old);
void store_old_file_free(struct store_old_file *old);

static inline size_t store_old_file_bytes(const struct store_old_file *old)
{
	return old->content.len + old->xattrs.len + old->key.len;
}

/* *has_content: `n` has the old content. */
enum restore_likeness store_old_file_compare(struct store *s, const struct store_old_file *old,
                                             const struct store_inode *n, bool *has_content);
/* Whether only a new copy can give the regular file `n` its old key. A rename cannot, because it chooses
 * the spelling anew. */
bool store_old_file_is_other_key(struct store *s, const struct store_old_file *old,
                                 const struct store_inode *n);
/* Give `n`, which has the old type, the old content, or all the rest. The caller saves `n`. */
void store_old_file_put_content(struct store *s, const struct store_old_file *old,
                                struct store_inode *n);
void store_old_file_put_attributes(struct store *s, const struct store_old_file *old,
                                   struct store_inode *n);

#endif
