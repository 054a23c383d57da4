/* Passes each call to the decoder of the body's format, and makes the checks that both share. */
#include "body.h"
#include "body_priv.h"

#include <inttypes.h>
#include <jansson.h>

struct body body_of(enum api_format format, const void *p, size_t n, struct api_error *error)
{
	struct body b = {.format = format,
	                 .error = error,
	                 .decoder =
	                         format == API_JSON ? &body_json_decoder : &body_protobuf_decoder,
	                 .rest = reader_of(p, n)};

	if (b.decoder->check_size != NULL)
		b.decoder->check_size(&b);
	return b;
}

void body_release(struct body *b)
{
	json_decref(b->owned);
	b->owned = NULL;
}

bool body_has_more(struct body *b)
{
	return b->error->code == API_OK && b->decoder->has_more(b);
}

struct body_message body_next(struct body *b)
{
	return body_has_more(b) ? b->decoder->next(b) : (struct body_message){.body = b};
}

/* ---- single fields ---- */

bool body_flag(struct body_message m, uint32_t number, const char *name)
{
	return m.body->decoder->flag(m, number, name);
}

int64_t body_number(struct body_message m, uint32_t number, const char *name)
{
	return m.body->decoder->number(m, number, name);
}

struct fs_str body_bytes(struct body_message m, uint32_t number, const char *name)
{
	return m.body->decoder->bytes(m, number, name);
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
	return check_enum(m.body, m.body->decoder->enum_number(m, number, name, e), e);
}

/* ---- oneof ---- */

uint32_t body_oneof(struct body_message m, const char *const names[], struct body_message *chosen)
{
	*chosen = (struct body_message){.body = m.body};
	return m.body->decoder->oneof(m, names, chosen);
}

bool body_is_replaced(struct body_message m, uint32_t number, uint32_t first, uint32_t last)
{
	const struct body_decoder *decoder = m.body->decoder;

	return decoder->last_of != NULL && decoder->last_of(m, first, last) != number;
}

/* ---- repeated fields ---- */

struct body_list body_list(struct body_message m, uint32_t number, const char *name)
{
	struct body_list list = {.body = m.body, .number = number, .name = name};

	m.body->decoder->open_list(m, &list);
	return list;
}

size_t body_count_messages(struct body_list list)
{
	return list.body->decoder->count_messages(list);
}

bool body_next_message(struct body_list *list, struct body_message *element)
{
	return list->body->error->code == API_OK &&
	       list->body->decoder->next_message(list, element);
}

bool body_next_enum(struct body_list *list, const struct body_enum *e, unsigned *element)
{
	struct body *b = list->body;
	int64_t value;

	if (b->error->code != API_OK || !b->decoder->next_enum_number(list, e, &value))
		return false;
	*element = check_enum(b, value, e);
	return b->error->code == API_OK;
}
