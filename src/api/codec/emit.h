/* Writes the fields of answers, in JSON or in protobuf (format.h), as etcd writes them. Fields that
 * are 0, false or empty are omitted. In JSON, numbers are strings and bytes are base64.
 *
 * The fields go straight into a buffer, because a tree would need many times the memory. */
#ifndef RFS_API_EMIT_H
#define RFS_API_EMIT_H

#include "../../model/etcd.h"
#include "format.h"

/* Initialize `format`, and the rest with zeros. Free `bytes`. */
struct emitter {
	enum api_format format;
	struct buf bytes;
};

/* Enclose the fields of a whole answer. */
void emit_begin_answer(struct emitter *e);
void emit_end_answer(struct emitter *e);
/* Enclose the fields of one message of a stream. In JSON, this is a line {"result":{...}}. */
void emit_begin_streamed(struct emitter *e);
void emit_end_streamed(struct emitter *e);

/* Enclose the fields of a nested message. Pass the result of emit_begin() to emit_end(). */
size_t emit_begin(struct emitter *e, uint32_t number, const char *name);
void emit_end(struct emitter *e, size_t begin);
/* Enclose the elements of a repeated field. Each has the field's number, and NULL as its name. */
void emit_begin_list(struct emitter *e, const char *name);
void emit_end_list(struct emitter *e);

void emit_number(struct emitter *e, uint32_t number, const char *name, uint64_t v); /* an int64 */
void emit_flag(struct emitter *e, uint32_t number, const char *name, bool v);
void emit_enum(struct emitter *e, uint32_t number, const char *name, unsigned v,
               const char *v_name);
void emit_text(struct emitter *e, uint32_t number, const char *name, const char *text);
void emit_bytes(struct emitter *e, uint32_t number, const char *name, struct fs_str bytes);
/* Write a KeyValue message. `slash`: put a slash in front of the path. */
void emit_key(struct emitter *e, uint32_t number, const char *name, const struct etcd_key *key,
              bool slash);
/* Whether `range` shows the key with that slash. */
bool emit_has_slash(const struct etcd_range *range, const struct etcd_key *key);
/* Write a field that only JSON has, with `json` unchanged as its value. */
void emit_json(struct emitter *e, const char *name, const char *json);

/* ---- a key in pieces ---- */

/* Write what emit_key() writes in three steps. Each part of the value but the last must be a
 * multiple of 3 bytes long. */
void emit_key_head(struct emitter *e, uint32_t number, const char *name, const struct etcd_key *key,
                   bool slash);
void emit_value_part(struct emitter *e, struct fs_str part);
void emit_key_tail(struct emitter *e, const struct etcd_key *key);
/* How many bytes emit_key() writes in protobuf, for a `number` below 16. */
size_t emit_key_size(const struct etcd_key *key, bool slash);
/* Like emit_end(), if `inserted` further bytes will be inserted into the message while it is sent.
 * Returns by how many bytes the message's fields have moved in the buffer. */
size_t emit_end_with(struct emitter *e, size_t begin, uint64_t inserted);

#endif
