/* Keeps the reply to an operation. */
#include "call.h"

void cluster_call_finish(void *call, const struct fs_result *r)
{
	struct cluster_call *c = call;

	c->done = true;
	c->req = NULL;
	c->result = *r;
	buf_clear(&c->data);
	buf_put(&c->data, r->data, r->data_len);
	c->result.data = c->data.data;
}

void cluster_call_end(struct cluster_call *call)
{
	if (call->req != NULL)
		client_cancel(call->req);
	buf_free(&call->data);
	*call = (struct cluster_call){0};
}
