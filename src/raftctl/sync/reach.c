#include "reach.h"

#include <errno.h>
#include "../../client/uv/client_uv.h"

#define ANSWER_MS 5000u

static void on_answer(void *code, const struct fs_result *res)
{
	*(int *)code = res->err;
}

static void on_closed(void *client)
{
	*(struct client **)client = NULL;
}

static bool answers_new_client(struct ctl *ctl)
{
	struct client *c = client_new(ctl->loop, client_get_opts(ctl->client));
	int code = -EINPROGRESS;

	(void)client_submit(c, &(struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO}, ANSWER_MS,
	                    on_answer, &code);
	while (code == -EINPROGRESS)
		ctl_turn(ctl, ANSWER_MS);
	client_close(c, on_closed, &c);
	while (c != NULL)
		ctl_turn(ctl, ANSWER_MS);
	return code != RFS_ENOQUORUM;
}

void reach_note(struct reach *r, struct ctl *ctl)
{
	r->has_worked = answers_new_client(ctl);
}

int reach_check(const struct reach *r, struct ctl *ctl, struct rfs_err *err)
{
	if (!r->has_worked || answers_new_client(ctl))
		return 0;
	return rfs_err_set(err, RFS_ENOQUORUM, "this host no longer reaches the cluster");
}
