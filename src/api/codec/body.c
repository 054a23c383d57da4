/* Implements body.h: each function calls the JSON reader or the protobuf reader, as the request's encoding demands. */
#include "body.h"

#include <ctype.h>
#include <inttypes.h>
#include "body_json.h"
#include "body_protobuf.h"

/* ---- messages ---- */

struct body body_of(enum api_format format, const void *p, size_t n, struct api_error *error)
{
	struct body b = {.format = format, .error = error, .rest = reader_of(p, n)};

	if (format == API_JSON)
		body_json_check_size(&b);
	return b;
}

void body_release(struct body *b)
{
	body_json_release(b);
}

bool body_has_more(struct body *b)
{
	if (b->error->code != API_OK)
		return false;
	if (b->format == API_PROTOBUF)
		return !b->has_begun;
	while (reader_left(&b->rest) > 0 && isspace(*b->rest.p))
		b->rest.p++;
	return reader_left(&b->rest) > 0;
}

struct body_message body_next(struct body *b)
{
	if (!body_has_more(b))
		return (struct body_message){.body = b};
	b->has_begun = true;
	return b->format == API_JSON ? body_json_parse(b)
	                             : body_protobuf_open(b, b->rest.p, reader_left(&b->rest));
}

/* ---- single fields ---- */

int64_t body_number(struct body_message m, uint32_t number, const char *name)
{
	if (m.body->format == API_JSON)
		return body_json_number(m, name);
	return body_protobuf_number(m, number, name);
}

bool body_flag(struct body_message m, uint32_t number, const char *name)
{
	if (m.body->format == API_PROTOBUF)
		return body_number(m, number, name) != 0;
	return body_json_flag(m, name);
}

struct fs_str body_bytes(struct body_message m, uint32_t number, const char *name)
{
	if (m.body->format == API_JSON)
		return body_json_bytes(m, name);
	return body_protobuf_bytes(m, number, name);
}

static unsigned check_enum(struct body *b, int64_t value, const struct body_enum *e)
{
	for (unsigned i = 0; e->names[i] != NULL; i++)
		if (value == i)
			return i;
	api_error_set(b->error, API_INVALID, "raftfs: unknown value %" PRId64 " for enum %s", value,
	              e->type);
	return 0;
}

unsigned body_enum(struct body_message m, uint32_t number, const char *name,
                   const struct body_enum *e)
{
	if (m.body->format == API_JSON)
		return check_enum(m.body, body_json_enum(m, name, e), e);
	return check_enum(m.body, (int32_t)body_number(m, number, name), e);
}

/* ---- oneof ---- */

uint32_t body_oneof(struct body_message m, const char *const names[], struct body_message *chosen)
{
	*chosen = (struct body_message){.body = m.body};
	if (m.body->format == API_JSON)
		return body_json_oneof(m, names, chosen);
	return body_protobuf_oneof(m, names, chosen);
}

bool body_is_replaced(struct body_message m, uint32_t number, uint32_t first, uint32_t last)
{
	return m.body->format == API_PROTOBUF && body_protobuf_find_last(m, first, last) != number;
}

/* ---- repeated fields: a body_list uses `array` for JSON and `rest` for protobuf; the other stays empty ---- */

struct body_list body_list(struct body_message m, uint32_t number, const char *name)
{
	struct body_list list = {.body = m.body, .number = number, .name = name};

	if (m.body->format == API_JSON)
		list.array = body_json_array(m, name);
	else
		list.rest = reader_of(m.p, m.len);
	return list;
}

size_t body_count_messages(struct body_list list)
{
	return body_json_count(&list) + body_protobuf_count(list);
}

bool body_next_message(struct body_list *list, struct body_message *element)
{
	if (list->body->error->code != API_OK)
		return false;
	if (body_json_count(list) == 0)
		return body_protobuf_next_message(list, element);
	*element = body_json_next_message(list);
	return true;
}

bool body_next_enum(struct body_list *list, const struct body_enum *e, unsigned *element)
{
	struct body *b = list->body;
	int64_t value;

	if (b->error->code != API_OK)
		return false;
	if (body_json_count(list) > 0)
		value = body_json_next_enum(list, e);
	else if (!body_protobuf_next_enum(list, &value))
		return false;
	*element = check_enum(b, value, e);
	return b->error->code == API_OK;
}
