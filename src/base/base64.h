/* Encodes bytes as base64 with padding (RFC 4648, 4). Thread: any. */
#ifndef RFS_BASE_BASE64_H
#define RFS_BASE_BASE64_H

#include "buf.h"

void base64_put(struct buf *b, const void *p, size_t n);

#endif
