/* Remembers which clients wait for a file lock, and notifies them when they get it. */
#include "lock_waits.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/hash.h"
#include "../../base/mem.h"

struct waiting {
	struct replica_client *client;
	uint64_t request;
	struct waiting *next;
};

/* A LOCK request that waits for its lock, and the clients to notify. */
struct lock {
	uint64_t asked; /* index of the LOCK request's entry */
	struct waiting *waiting;
	UT_hash_handle hh;
};

struct lock_waits {
	struct core *core;
	struct lock *locks;
};

struct lock_waits *lock_waits_new(struct core *core)
{
	struct lock_waits *lw = mem_zalloc(sizeof(*lw));

	lw->core = core;
	return lw;
}

void lock_waits_free(struct lock_waits *lw)
{
	rfs_check(lw->locks == NULL);
	free(lw);
}

static void drop_waiting(struct lock *l, struct waiting *w)
{
	LL_DELETE(l->waiting, w);
	client_unref(w->client);
	free(w);
}

static void drop_lock(struct lock_waits *lw, struct lock *l)
{
	rfs_check(l->waiting == NULL);
	HASH_DEL(lw->locks, l);
	free(l);
}

/* ---- beginning to wait ---- */

static void add_waiting(struct lock_waits *lw, uint64_t asked, struct replica_client *c,
                        uint64_t request)
{
	struct waiting *w;
	struct lock *l;

	HASH_FIND(hh, lw->locks, &asked, sizeof(asked), l);
	if (l == NULL) {
		l = mem_zalloc(sizeof(*l));
		l->asked = asked;
		HASH_ADD(hh, lw->locks, asked, sizeof(l->asked), l);
	}
	LL_SEARCH_SCALAR(l->waiting, w, client, c);
	if (w == NULL) {
		w = mem_zalloc(sizeof(*w));
		w->client = c;
		client_ref(c);
		LL_PREPEND(l->waiting, w);
	}
	w->request = request; /* only the client's latest request is answered when the wait ends */
}

/* `is_lock`: the request is the LOCK itself, so the client may not know yet that it had to wait. */
static void answer_or_wait(struct lock_waits *lw, struct replica_client *c, uint64_t request,
                           const struct fs_op *await, bool is_lock)
{
	struct fs_result res = {0};
	struct rfs_err err = {0};

	if (store_read_as(core_store(lw->core), client_caller(c), await, &res, &err) != 0) {
		client_refuse(c, request, RFS_ESHUTDOWN);
		core_fail_store(lw->core, &err);
		return;
	}
	if (res.err == RFS_EWAITING) {
		res.value = await->lock_token;
		if (client_is_connected(c) && core_leads(lw->core))
			add_waiting(lw, await->lock_token, c, request);
	}
	/* A repeated LOCK can find its wait over. Alone, -ENOENT would mean that the file is missing. */
	if (is_lock && res.err == -ENOENT)
		client_send_result(
		        c, request,
		        &(struct fs_result){.err = RFS_EWAITING, .value = await->lock_token},
		        false);
	client_answer(c, request, &res);
}

void lock_waits_add(struct lock_waits *lw, struct replica_client *c, uint64_t request,
                    const struct store_cmd *cmd, const struct fs_result *res)
{
	struct fs_op await = *cmd->op;

	rfs_check(res->err == RFS_EWAITING && c->unanswered > 0);
	await.kind = FS_OP_LOCK_AWAIT;
	await.lock_session = cmd->session;
	await.lock_token = res->value;
	answer_or_wait(lw, c, request, &await, true);
}

void lock_waits_await(struct lock_waits *lw, struct replica_client *c, const struct wire_request *r)
{
	rfs_check(r->op.kind == FS_OP_LOCK_AWAIT && c->unanswered > 0);
	if (!core_leads(lw->core))
		client_refuse(c, r->id, RFS_ENOTLEADER);
	else if (core_applied(lw->core) < r->op.lock_token)
		/* This new leader has not applied the LOCK request yet. The client tries again. */
		client_refuse(c, r->id, RFS_EBUSYLIMIT);
	else
		answer_or_wait(lw, c, r->id, &r->op, false);
}

/* ---- the end of waiting ---- */

static void end_waits(struct lock_waits *lw, struct lock *l, const struct fs_result *res, bool hint)
{
	while (l->waiting != NULL) {
		client_send_result(l->waiting->client, l->waiting->request, res, hint);
		drop_waiting(l, l->waiting);
	}
	drop_lock(lw, l);
}

void lock_waits_notify(struct lock_waits *lw, const struct store_lock_news *news)
{
	const struct fs_result res = {.err = news->err, .value = news->token, .index = news->token};
	struct lock *l;

	HASH_FIND(hh, lw->locks, &news->asked, sizeof(news->asked), l);
	if (l != NULL)
		end_waits(lw, l, &res, false);
}

void lock_waits_fail_all(struct lock_waits *lw, int code)
{
	rfs_check(code != 0);
	while (lw->locks != NULL)
		end_waits(lw, lw->locks, &(struct fs_result){.err = code}, true);
}

void lock_waits_client_lost(struct lock_waits *lw, struct replica_client *c)
{
	struct waiting *w, *next_waiting;
	struct lock *l, *next;

	HASH_ITER (hh, lw->locks, l, next) {
		LL_FOREACH_SAFE(l->waiting, w, next_waiting)
		if (w->client == c)
			drop_waiting(l, w);
		if (l->waiting == NULL)
			drop_lock(lw, l);
	}
}
