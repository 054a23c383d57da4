/* Encodes, copies and measures operations, whatever their kind is. */
#ifndef RFS_MODEL_OP_CODEC_H
#define RFS_MODEL_OP_CODEC_H

#include <stddef.h>
#include <stdint.h>
#include "../base/buf.h"
#include "../base/err.h"
#include "op_table.h"

/* The protocol version that the operation's kind, flags and fields need. UINT32_MAX: this program
 * does not know the kind or a flag. */
uint32_t fs_op_version(const struct fs_op *op);
/* Whether `op` can be sent with protocol version `version`. This is faster than comparing with fs_op_version(), because
 * it reads only the fields that are newer than `version`. */
bool fs_op_fits(const struct fs_op *op, uint64_t version);

struct fields;
struct fields fs_op_fields(enum fs_op_kind kind);

/* Append `op` to `b`, encoded as the field FS_OP_FIELD of a request or of a log entry. */
#define FS_OP_FIELD 7
void fs_op_put(struct buf *b, const struct fs_op *op);
/* Decode an operation from the content of the field FS_OP_FIELD. Pass NULL for `p` if the message lacks that field. The
 * names and data of `op` then point into `p`. Errors: RFS_ECORRUPT. */
[[nodiscard]] int fs_op_get(const uint8_t *p, size_t n, struct fs_op *op, struct rfs_err *err);

size_t fs_op_size(const struct fs_op *op); /* the total length of the operation's names and data */

/* Copy `op` with its names and data into one allocation, which the caller frees with free(). */
struct fs_op *fs_op_dup(const struct fs_op *op);

/* Check the lengths of names and data in an operation: 0, -ENAMETOOLONG or -EFBIG. If they are
 * valid, the operation fits into a log entry. */
[[nodiscard]] int fs_op_check_lengths(const struct fs_op *op);

#endif
