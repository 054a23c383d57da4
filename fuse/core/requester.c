/* Implements requester.h. */
#include "requester.h"

struct requester requester_of(fuse_req_t req)
{
	const struct fuse_ctx *ctx = fuse_req_ctx(req);
	struct mount *m = mount_of(req);
	struct kernel_messages *all = &m->messages;
	struct requester who = {ctx->uid, ctx->gid};

	if (ctx->uid != REQUESTER_UNKNOWN || ctx->pid == 0)
		return who;
	if (all->requester_tid == ctx->pid && all->current != 0)
		return all->requester;
	m->shell->processes.find_user(m, ctx->pid, &who);
	all->requester_tid = ctx->pid;
	all->requester = who;
	return who;
}

uid_t requester_uid(const struct request *r)
{
	return r->uid == REQUESTER_UNKNOWN && r->req != NULL ? requester_of(r->req).uid : r->uid;
}
