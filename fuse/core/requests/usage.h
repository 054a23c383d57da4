/* Counts the requests of each program and file, while somebody runs `raftctl top` (docs/internals/tools.md). At other times,
 * m->usage is NULL, and a request costs only that test. */
#ifndef RFS_FUSE_USAGE_H
#define RFS_FUSE_USAGE_H

#include "../state/mount_state.h"

/* A client_top_cb. Begins to count if necessary, and appends the latest sample. */
void usage_put_sample(void *mount, uint32_t rows_max, struct buf *out);
void usage_free(struct mount *m);

/* Call these only if r->mount->usage is set, and before the kernel gets the reply. */
void usage_note_end(const struct request *r, const struct fs_result *res);
void usage_note_bytes_read(const struct request *r, uint64_t bytes);

#endif
