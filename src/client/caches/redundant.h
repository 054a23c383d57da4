/* Recognizes a chmod(2) or chown(2) that would alter nothing but the ctime (docs/internals/leases.md, "Own changes"). */
#ifndef RFS_CLIENT_REDUNDANT_H
#define RFS_CLIENT_REDUNDANT_H

#include "../../model/op.h"

struct cache;

/* Whether the cache proves that the change `op` would succeed and alter nothing. The cache lease must be valid.
 *
 * A directory that etcd's API has created is removed with its last key, unless it has been changed. So a change of such
 * a directory is never redundant. */
bool redundant_is_proven(struct cache *c, const struct fs_op *op);

#endif
