/* Appends JSON to a buffer as etcd writes it: numbers are strings, bytes are base64, and fields
 * that are 0, false or empty are omitted. A tree of jansson would need many times the memory.
 *
 * Each function with a `name` first writes a comma if one is needed. `name` is NULL for an element
 * of an array, and for a whole message. */
#ifndef RFS_API_EMIT_H
#define RFS_API_EMIT_H

#include "../model/etcd.h"

/* Write `json` unchanged as the value, or as its beginning, such as "{". */
void emit_raw(struct buf *b, const char *name, const char *json);
void emit_end(struct buf *b, const char *brackets);

void emit_number(struct buf *b, const char *name, uint64_t v); /* shown as an int64_t */
void emit_flag(struct buf *b, const char *name, bool v);
void emit_text(struct buf *b, const char *name, const char *text);
void emit_bytes(struct buf *b, const char *name, struct fs_str bytes);
void emit_base64(struct buf *b, struct fs_str bytes); /* without quotes */

/* Write all fields of a key but its value. `slash`: put a slash in front of the path. */
void emit_key_fields(struct buf *b, const struct etcd_key *key, bool slash);
/* Write a key with its value as an object. */
void emit_key(struct buf *b, const char *name, const struct etcd_key *key, bool slash);

#endif
