/* Keeps the contents of files without a name out of a backup.
 *
 * The store keeps a removed file for a while, and deletes large contents in steps. A backup must be a
 * whole store, so it has these records too, but with asterisks in place of contents, of the values of
 * extended attributes, and of the data in replies. All lengths stay. */
#ifndef RFS_STORE_SNAPSHOT_NAMELESS_H
#define RFS_STORE_SNAPSHOT_NAMELESS_H

#include "../records/state.h"

struct nameless_range {
	uint64_t number; /* of an inode or a content; first, for compare_u64_items() */
	uint64_t first;  /* for a content: the first chunk that no file with a name has */
};

struct nameless_list {
	struct nameless_range *at;
	size_t n, cap;
};

/* All zero at first, except for `view`. */
struct nameless {
	struct store_engine *view;
	struct nameless_list inodes, contents; /* sorted */
	uint64_t digest_change;                /* what the asterisks add to the store's digest */
	struct buf value;
	struct rfs_err fail; /* the first error of the engine; no record is read after it */
};

/* Find the files without a name. Records that cannot be decoded are skipped, because the digest of the
 * snapshot shows such damage. Check nl->fail after this call and the next one. */
void nameless_find(struct nameless *nl);
/* Replace *value by what a backup has for this record. It is borrowed until the next call. */
void nameless_blank(struct nameless *nl, const struct record_key_parts *key,
                    struct engine_bytes *value);
void nameless_free(struct nameless *nl);

#endif
