/* Errors, options and calls that the parts of 'raftctl cert' share. */
#include "cmd_cert.h"

#include <errno.h>

int cert_report_error(const struct ctl *ctl, const struct rfs_err *err)
{
	return ctl_error(ctl, err->code == -EINVAL ? CTL_USAGE : ctl_exit_of(err->code), "%s",
	                 err->msg);
}

int cert_check_managed_options(const struct ctl *ctl)
{
	if (ctl_args_option(&ctl->args, "days") == NULL &&
	    ctl_args_option(&ctl->args, "authority") == NULL)
		return CTL_DONE;
	return ctl_error(ctl, CTL_USAGE,
	                 "--days and --authority are only for clusters that are set up by hand");
}

struct cert_wait {
	bool done;
	int code;
	struct buf *out;
};

static void on_result(void *ctx, const struct fs_result *r)
{
	struct cert_wait *w = ctx;

	w->done = true;
	w->code = r->err;
	if (w->out != NULL)
		buf_put(w->out, r->data, r->data_len);
}

int cert_call(struct ctl *ctl, const struct fs_op *op, struct buf *out)
{
	struct cert_wait w = {.out = out};
	struct client_info info;

	uv_update_time(ctl->loop);
	(void)client_submit(ctl->client, op, ctl->timeout_ms, on_result, &w);
	while (!w.done)
		ctl_turn(ctl, ctl->timeout_ms);
	if (w.code == 0)
		return CTL_DONE;
	client_get_info(ctl->client, &info);
	return ctl_error(ctl, ctl_exit_of(w.code), "%s%s%s", rfs_strerror(w.code),
	                 info.last_error[0] != '\0' ? ": " : "", info.last_error);
}
