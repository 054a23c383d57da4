/* Keeps the contents of removed files out of a backup.
 *
 * The store keeps a removed file for a while, and deletes large contents in steps. A backup must be a whole
 * store, so it has these records too. But asterisks replace their contents and the values of their extended
 * attributes, and also the data in stored replies. All lengths stay the same. */
#ifndef RFS_STORE_SNAPSHOT_NAMELESS_H
#define RFS_STORE_SNAPSHOT_NAMELESS_H

#include "../records/state.h"

struct nameless_range {
	/* An inode number or a content number. This field must be the first one, for compare_u64_items(). */
	uint64_t number;
	/* Only for a file's content: the chunks from this number on are to be overwritten, because they were removed or
	 * truncated away. */
	uint64_t first;
};

struct nameless_list {
	struct nameless_range *at;
	size_t n, cap;
};

/* The state for keeping removed files out of one backup. The caller zeroes it, and sets `view` to the read-only view of
 * the database. */
struct nameless {
	struct store_engine *view;
	struct nameless_list inodes, contents; /* sorted by number */
	/* By how much the store's digest changes when the data of removed files is replaced by asterisks. */
	uint64_t digest_change;
	struct buf value;
	struct rfs_err fail; /* the first error of the engine; no record is read after it */
};

/* Find the files without a name. Records that cannot be decoded are skipped, because the digest of the snapshot
 * shows such damage. Check nl->fail after this call, and after nameless_blank(). */
void nameless_find(struct nameless *nl);
/* Replace *value by the value that a backup must have for this record. The new value is borrowed until the next
 * call. */
void nameless_blank(struct nameless *nl, const struct record_key_parts *key,
                    struct engine_bytes *value);
void nameless_free(struct nameless *nl);

#endif
