/* The bytes of the file `lineage` (lineage_file.h). Tools use this without a replica. */
#ifndef RFS_REPLICA_LINEAGE_FORMAT_H
#define RFS_REPLICA_LINEAGE_FORMAT_H

#include "lineage_file.h"

/* Read the file into the empty buffer `saved`, and decode it. Errors: RFS_ECORRUPT, RFS_EPROTO, -errno. */
int lineage_format_read(const struct file_ops *f, const char *path, struct buf *saved,
                        struct lineage_records *out);
void lineage_format_encode(const struct lineage_records *rs, struct buf *out); /* replaces `out` */

#endif
