/* Copies the events that have to wait for the end of a log entry, and hands them back afterwards. */
#include "postponed.h"

#include <stdlib.h>
#include <utlist.h>
#include "../base/check.h"
#include "../base/mem.h"

#define QUEUE_BYTES_MAX (32u << 20)
#define SMALL_BYTES     8192u

struct postponed_item {
	struct postponed_event event;
	/* The copy of the message. event.message points into these three fields. */
	void *message;
	struct buf bytes;
	struct fs_op *op;
	struct postponed_item *prev, *next;
};

struct postponed {
	struct postponed_item *first;
	size_t bytes;
};

struct postponed *postponed_new(void)
{
	return mem_zalloc(sizeof(struct postponed));
}

void postponed_free(struct postponed *p)
{
	rfs_check(p->first == NULL && p->bytes == 0);
	free(p);
}

bool postponed_is_full(const struct postponed *p, size_t data_bytes)
{
	return data_bytes > SMALL_BYTES && p->bytes >= QUEUE_BYTES_MAX;
}

/* Copy a client's request field by field. Other messages are copied by encoding them again. That could change a
 * request's bytes, and its log entry must have exactly the bytes that the client has sent. */
static void copy_request(struct postponed_item *item, const struct wire_request *from)
{
	struct wire_request *q = mem_dup(from, sizeof(*from));

	item->op = fs_op_dup(&from->op);
	(void)buf_reserve(&item->bytes, 1); /* makes bytes.data non-NULL even if nothing is added */
	buf_put(&item->bytes, from->op_bytes, from->op_len);
	buf_put(&item->bytes, from->lease.dropped, from->lease.dropped_len);
	buf_put(&item->bytes, from->summary, from->summary_len);
	q->op = *item->op;
	q->op_bytes = item->bytes.data;
	q->lease.dropped = item->bytes.data + from->op_len;
	q->summary = item->bytes.data + from->op_len + from->lease.dropped_len;
	item->message = q;
}

static void copy_message(struct postponed_item *item, const struct wire_message *m)
{
	struct frame f = {.type = (uint16_t)m->type};

	wire_put(&item->bytes, m->type, m->any);
	f.payload = item->bytes.data + FRAME_HEADER_BYTES;
	f.len = (uint32_t)(item->bytes.len - FRAME_HEADER_BYTES);
	item->message = wire_get(&f, NULL);
	rfs_check(item->message != NULL);
}

void postponed_add(struct postponed *p, struct postponed_event event)
{
	struct postponed_item *item = mem_zalloc(sizeof(*item));

	rfs_check((event.job != NULL) == (event.kind == POSTPONED_JOB));
	rfs_check((event.client != NULL) ==
	          (event.kind == POSTPONED_REQUEST || event.kind == POSTPONED_LOST_CLIENT));
	if (event.message.type == FRAME_REQUEST)
		copy_request(item, event.message.request);
	else if (event.message.any != NULL)
		copy_message(item, &event.message);
	item->event = event;
	item->event.message.any = item->message;
	if (event.kind == POSTPONED_REQUEST)
		client_begin_request(event.client);
	p->bytes += item->bytes.len;
	DL_APPEND(p->first, item);
}

void postponed_run(struct postponed *p, postponed_fn *handle, void *ctx)
{
	while (p->first != NULL) {
		struct postponed_item *item = p->first;

		DL_DELETE(p->first, item);
		rfs_check(p->bytes >= item->bytes.len);
		p->bytes -= item->bytes.len;
		handle(ctx, &item->event);
		if (item->event.kind == POSTPONED_REQUEST)
			client_end_request(item->event.client);
		free(item->message);
		free(item->op);
		buf_free(&item->bytes);
		free(item);
	}
}
