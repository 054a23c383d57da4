/* A reply that grants an inode can bring its listing and its small extended attributes along. Both are parts of the
 * inode's object, so they delay no further writer. */
#ifndef RFS_REPLICA_ATTACHMENTS_H
#define RFS_REPLICA_ATTACHMENTS_H

#include "../../store/store.h"
#include "../../wire/codec.h"

/* A zeroed struct is empty. */
struct attachments {
	struct buf listings, xattrs;
};

/* Attach them for the inodes and entries of `grant`, which then borrows from `out`. The listings have at most `names_max`
 * names in all. The reply's result is the listing of the directory `listed`, unless that is 0. */
void attachments_add(struct store *s, struct fs_caller caller, uint32_t names_max, uint64_t listed,
                     struct attachments *out, struct wire_grant *grant);
void attachments_free(struct attachments *a);

#endif
