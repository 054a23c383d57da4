/* What body.c needs from the decoder of each format. The functions are those of body.h, unless a
 * comment says more. */
#ifndef RFS_API_BODY_PRIV_H
#define RFS_API_BODY_PRIV_H

#include <stddef.h>
#include "../../model/name.h"

struct body;
struct body_enum;
struct body_list;
struct body_message;

struct body_decoder {
	void (*check_size)(struct body *b); /* may be NULL */
	bool (*has_more)(struct body *b);
	struct body_message (*next)(struct body *b); /* only if has_more() */
	bool (*flag)(struct body_message m, uint32_t number, const char *name);
	int64_t (*number)(struct body_message m, uint32_t number, const char *name);
	struct fs_str (*bytes)(struct body_message m, uint32_t number, const char *name);
	/* The enum's number, which may be unknown. */
	int64_t (*enum_number)(struct body_message m, uint32_t number, const char *name,
	                       const struct body_enum *e);
	uint32_t (*oneof)(struct body_message m, const char *const names[],
	                  struct body_message *chosen);
	/* The last field that has one of these numbers; 0: none. NULL: fields have no order. */
	uint32_t (*last_of)(struct body_message m, uint32_t first, uint32_t last);
	void (*open_list)(struct body_message m, struct body_list *list);
	size_t (*count_messages)(struct body_list list);
	bool (*next_message)(struct body_list *list, struct body_message *element);
	bool (*next_enum_number)(struct body_list *list, const struct body_enum *e,
	                         int64_t *element);
};

extern const struct body_decoder body_json_decoder, body_protobuf_decoder;

#endif
