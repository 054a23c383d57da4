/* The trailer that `etcdctl snapshot save` requires after the chunks of a backup: zeros up to a
 * multiple of 512 bytes, and then the SHA-256 of all bytes before it. */
#ifndef RFS_DATADIR_BACKUP_TRAILER_H
#define RFS_DATADIR_BACKUP_TRAILER_H

#include "../base/buf.h"

struct backup_trailer;

struct backup_trailer *backup_trailer_new(void);
void backup_trailer_free(struct backup_trailer *t); /* `t` may be NULL */

/* Add the next bytes of the backup. */
void backup_trailer_add(struct backup_trailer *t, const void *p, size_t n);
/* Append the trailer to `out`. Afterwards `t` may only be freed. */
void backup_trailer_put(struct backup_trailer *t, struct buf *out);

#endif
