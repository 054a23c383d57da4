/* Encodes a struct as a protobuf message, and decodes it. A table describes the fields.
 *
 * Byte strings are not copied: after decoding, they point into the encoded message. */
#ifndef RFS_BASE_FIELDS_H
#define RFS_BASE_FIELDS_H

#include <stddef.h>
#include <stdint.h>
#include "buf.h"
#include "err.h"

enum field_type {
	FIELD_NONE, /* the message has no such field */
	FIELD_U32,
	FIELD_U64,
	FIELD_S64,  /* protobuf's sint64 */
	FIELD_CODE, /* an int: 0 or a negative error code */
	FIELD_BOOL,
	FIELD_TEXT,    /* text in an array of char */
	FIELD_BYTES,   /* the struct has a pointer to the bytes, or NULL, and a uint32_t length */
	FIELD_MESSAGE, /* like FIELD_BYTES; the bytes are an encoded message */
	FIELD_LIST,    /* a list of structs: an array, or a pointer to it, and a size_t length */
};

struct field {
	const char *name;
	enum field_type type;
	uint32_t at;                /* offset of the value in the struct */
	uint32_t size;              /* size of the value, in bytes; 0: the struct points to it */
	uint32_t len_at;            /* for bytes and lists: offset of their length in the struct */
	const struct fields *items; /* for lists: the fields of each struct in the list */
};

struct fields {
	const struct field *list; /* indexed by protobuf's field number; never reuse a number */
	uint16_t n;
	uint32_t size; /* bytes of the struct */
	/* Of the struct's members, a message contains only those at offsets below `common` and
	 * those from `begin` to `end`. */
	uint32_t common, begin, end;
	/* Whether to reject a message with an unknown field. If not, the field is ignored, because
	 * a newer program may have sent it. */
	bool exact;
	/* For a large table: the result of fields_list_numbers(), so that encoding need not search it. */
	const uint8_t *numbers;
};

/* clang-format off */

#define FIELDS(table, s, ...)                                                                      \
	{.list = (table), .n = sizeof(table) / sizeof((table)[0]), .size = sizeof(s),              \
	 .common = sizeof(s), __VA_ARGS__}

/* Each macro describes one field: the member `m` of the struct whose name is defined as STRUCT. */
#define FIELD(m) /* for a member `m` that is a number, bool, error code or text */                 \
	FIELD_(FIELD_TYPE_OF(MEMBER_(m)), m, sizeof(MEMBER_(m)), 0, NULL)
/* NOLINTNEXTLINE(bugprone-macro-parentheses): `m` is the name of a member */
#define FIELD_STR(m) FIELD_(FIELD_BYTES, m.p, 0, offsetof(struct STRUCT, m.len), NULL)
#define FIELD_DATA(m, len) FIELD_(FIELD_BYTES, m, 0, offsetof(struct STRUCT, len), NULL)
#define FIELD_ENCODED(m, len) FIELD_(FIELD_MESSAGE, m, 0, offsetof(struct STRUCT, len), NULL)
#define FIELD_ARRAY(m, n, items)                                                                   \
	FIELD_(FIELD_LIST, m, sizeof(MEMBER_(m)), offsetof(struct STRUCT, n), &(items))
#define FIELD_POINTER(m, n, items) FIELD_(FIELD_LIST, m, 0, offsetof(struct STRUCT, n), &(items))

#define MEMBER_(m) ((struct STRUCT *)0)->m
#define FIELD_(type, m, size, len_at, items)                                                       \
	{#m, (type), offsetof(struct STRUCT, m), (size), (len_at), (items)}
#define FIELD_TYPE_OF(value)                                                                       \
	_Generic((value), uint32_t: FIELD_U32, uint64_t: FIELD_U64, int64_t: FIELD_S64,            \
	         int: FIELD_CODE, bool: FIELD_BOOL, char *: FIELD_TEXT)

/* clang-format on */

/* Write the numbers of the fields that a message can contain, and then 0: at most m->n bytes. */
void fields_list_numbers(const struct fields *m, uint8_t *numbers);

/* Append a struct to `b`, encoded as a message. Fields that are 0 or empty are left out. */
void fields_put(struct buf *b, const struct fields *m, const void *from);
/* Append a struct to `b`, encoded as field `number` of the message that contains it. */
void fields_put_inner(struct buf *b, unsigned number, const struct fields *m, const void *from);
/* Whether a struct has a field with the number `first` or higher that is not 0 or empty. */
bool fields_has_from(const struct fields *m, const void *from, unsigned first);
/* Total length of a struct's fields of type FIELD_BYTES. */
size_t fields_bytes(const struct fields *m, const void *from);
/* Copy a struct without lists into `to`, which must be zeroed, as encoding and decoding would. Its
 * bytes go to `room`, which must already have space for fields_bytes(). */
void fields_copy(const struct fields *m, const void *from, void *to, struct buf *room);

/* Decode a message into `to`, which must be zeroed. Errors: RFS_ECORRUPT; also if the fields are
 * not in the order of their numbers, or if a value does not fit. */
[[nodiscard]] int fields_get(const void *p, size_t len, const struct fields *m, void *to,
                             struct rfs_err *err);
/* Decode a message into a new struct, which the caller frees with free(). NULL: RFS_ECORRUPT. */
void *fields_get_new(const void *p, size_t len, const struct fields *m, struct rfs_err *err);

/* A list: each item is its length (4 bytes) and a message. Append a struct to a list, or read the
 * next one. false: the list has ended or is bad (r->bad). */
void fields_put_item(struct buf *b, const struct fields *f, const void *item);
bool fields_next_item(struct reader *r, const struct fields *f, void *item);

#endif
