/* Reads requests in protobuf. Only body.c calls these functions, and body.h describes their results. */
#ifndef RFS_API_BODY_PROTOBUF_H
#define RFS_API_BODY_PROTOBUF_H

#include "body_types.h"

/* Check that the `len` bytes at `p` are valid protobuf, and return them as a message. After an error, the result's `p`
 * is NULL, as for a missing message. */
struct body_message body_protobuf_open(struct body *b, const uint8_t *p, size_t len);

int64_t body_protobuf_number(struct body_message m, uint32_t number, const char *name);
struct fs_str body_protobuf_bytes(struct body_message m, uint32_t number, const char *name);
uint32_t body_protobuf_oneof(struct body_message m, const char *const names[],
                             struct body_message *chosen);
/* Of the fields with the numbers `first` to `last`, return the number of the one that comes last in `m`.
 * Returns 0 if `m` has none of them. */
uint32_t body_protobuf_find_last(struct body_message m, uint32_t first, uint32_t last);

/* The number of elements of `list` that have not been read yet. */
size_t body_protobuf_count(struct body_list list);
bool body_protobuf_next_message(struct body_list *list, struct body_message *element);
bool body_protobuf_next_enum(struct body_list *list, int64_t *element);

#endif
