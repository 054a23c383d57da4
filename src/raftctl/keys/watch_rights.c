/* Gets the rights when a watch has begun, and again after each change of them. */
#include "watch_rights.h"

#include <string.h>
#include "own_rights.h"

static void on_events(void *ctx, const struct wire_events *ev)
{
	struct watch_rights *w = ctx;

	w->is_due |= !w->has_heard || ev->lost_to != 0;
	w->has_heard = true;
	for (size_t i = 0; i < ev->n; i++)
		w->is_due |= ev->events[i].kind == STORE_CHANGE_RIGHTS;
}

/* This is a second watch, because an event does not say whether it is silent. No key has its prefix. */
void watch_rights_begin(struct watch_rights *w, struct ctl *ctl, const char *prefix)
{
	const struct client_watch_opts opts = {.prefix = FS_STR(".raft/none"), .with_silent = true};

	*w = (struct watch_rights){.ctl = ctl, .prefix = prefix};
	if (ctl_is_limited(ctl))
		w->changes = client_watch(ctl->client, &opts, on_events, w);
}

static int check_rights(struct watch_rights *w, const struct own_rights *r, bool *differ)
{
	struct buf now = {0};
	int status = own_rights_check_prefix(w->ctl, r, w->prefix);

	own_rights_put_readable(r, w->prefix, &now);
	if (now.len != w->readable.len || memcmp(now.data, w->readable.data, now.len) != 0) {
		*differ = w->readable.len > 0;
		if (status == CTL_DONE)
			(void)own_rights_report_gaps(w->ctl, r, w->prefix);
	}
	buf_free(&w->readable);
	w->readable = now;
	return status;
}

int watch_rights_poll(struct watch_rights *w, bool *differ)
{
	struct own_rights r;
	int status = CTL_DONE;

	*differ = false;
	if (w->call.done) {
		int rc = own_rights_decode(w->ctl, &w->call.result, &r);

		if (rc == 0)
			status = check_rights(w, &r, differ);
		w->is_due |= ctl_exit_of(rc) == CTL_NO_ANSWER;
		own_rights_free(&r);
		ctl_call_end(&w->call);
	}
	if (w->is_due && w->call.req == NULL) {
		w->is_due = false;
		ctl_start(w->ctl, &w->call, &(struct fs_op){.kind = FS_OP_ACCESS_GET});
	}
	return status;
}

void watch_rights_end(struct watch_rights *w)
{
	if (w->changes != NULL)
		client_watch_end(w->changes);
	ctl_call_end(&w->call);
	buf_free(&w->readable);
}
