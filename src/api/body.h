/* Reads the JSON in the body of a request by the rules of protobuf's JSON mapping.
 *
 * A field may be spelled range_end or rangeEnd. Unknown fields are ignored. A field that is missing
 * or null is 0, false or empty, and so are all fields of an `object` that is NULL. For a field of
 * the wrong type, the functions set *body.error and return the same as for a missing field. */
#ifndef RFS_API_BODY_H
#define RFS_API_BODY_H

#include <jansson.h>
#include "../model/op.h"
#include "error.h"

struct body {
	struct reader rest; /* the bytes that are not parsed yet */
	struct api_error *error;
	json_t *owned; /* an array with the parsed messages and the decoded bytes */
};

/* Borrows the bytes and `error`. Sets the error if parsing would need too much memory. */
struct body body_of(const void *p, size_t n, struct api_error *error);
/* Free all objects and strings that the functions below have returned. `b` stays usable. */
void body_release(struct body *b);

/* Whether another message follows, and there was no error. Only streams have several messages. */
bool body_has_more(struct body *b);
const json_t *body_next(struct body *b);

const json_t *body_object(struct body *b, const json_t *object, const char *name);
const json_t *body_array(struct body *b, const json_t *object, const char *name);
bool body_flag(struct body *b, const json_t *object, const char *name);
int64_t body_number(struct body *b, const json_t *object, const char *name);      /* 5 or "5" */
struct fs_str body_bytes(struct body *b, const json_t *object, const char *name); /* base64 */
const json_t *body_field(const json_t *object, const char *name);                 /* of any type */

struct body_enum {
	const char *type;
	const char *names[6]; /* names of the enum's values in numeric order, then NULL */
};

/* Convert the value of a field or an element of an array. An enum is a name or a number. */
unsigned body_as_enum(struct body *b, const json_t *value, const struct body_enum *e);
const json_t *body_as_object(struct body *b, const json_t *value);

#endif
