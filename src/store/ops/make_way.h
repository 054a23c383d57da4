/* A truncated file may grow again only where its old chunks are deleted, and a zone may begin only
 * when no large removal is under way. */
#ifndef RFS_STORE_OPS_MAKE_WAY_H
#define RFS_STORE_OPS_MAKE_WAY_H

#include "../records/state.h"

/* Prepare for the operation `op`, which may make a file longer. If the file was truncated before,
 * old chunks beyond its end may still exist. Delete those that would be in the file again, but no
 * more than a single command may delete. RFS_EBUSYLIMIT: some remain, so the operation must not be
 * executed now. The client sends it again. */
int store_make_way(struct store *s, const struct fs_op *op);

#endif
