/* Adds the listings of small directories to a reply that grants these directories (docs/internals/leases.md,
 * "Prefetching"). A listing is a part of its directory's inode, so it needs no grant of its own. */
#ifndef RFS_REPLICA_LISTINGS_H
#define RFS_REPLICA_LISTINGS_H

#include "../../store/access.h"
#include "../../wire/codec.h"

/* Fill in grant->listings for the inodes and entries of `grant`, with at most `names_max` names in all. The listings
 * point into `out`. This overwrites the result of the store's last read. */
void listings_add(struct store *s, struct fs_caller caller, uint32_t names_max, struct buf *out,
                  struct wire_grant *grant);

#endif
