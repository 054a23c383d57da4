/* Sends administrative requests, and waits for their answers. */
#include "admin.h"

#include <stdio.h>
#include <string.h>

#define TURN_MS 1000u

struct answer {
	bool done;
	int code;
	char text[WIRE_TEXT_MAX];
};

static void on_answer(void *ctx, int code, const char *text)
{
	struct answer *a = ctx;

	a->done = true;
	a->code = code;
	(void)snprintf(a->text, sizeof(a->text), "%s", text);
}

static int await_answer(struct cluster *c, const struct answer *a)
{
	while (!a->done)
		cluster_turn(c, TURN_MS);
	return a->code;
}

int cluster_admin(struct cluster *c, const struct config_node *node, const struct wire_admin *what,
                  char text[WIRE_TEXT_MAX])
{
	struct answer a = {0};

	client_admin(c->client, node, what, c->timeout_ms, on_answer, &a);
	(void)await_answer(c, &a);
	memcpy(text, a.text, sizeof(a.text));
	return a.code;
}

int cluster_explain_admin(const struct cluster *c, int code, const char *text, struct failure *f)
{
	const double seconds = (double)c->timeout_ms / 1000;
	const char *colon = text[0] != '\0' ? ": " : "";

	if (code == RFS_EUNKNOWN)
		return failure_set(f, code,
		                   "the cluster did not confirm the change within %g s%s%s. The "
		                   "change may still happen. Check with 'raftctl member list', or "
		                   "repeat the command, which is safe",
		                   seconds, colon, text);
	if (code == RFS_ENOQUORUM)
		return failure_set(f, code,
		                   "no leader was found within %g s, so nothing was "
		                   "changed%s%s\n'raftctl status' shows which nodes are up.",
		                   seconds, colon, text);
	return failure_set(f, code, "%s", text[0] != '\0' ? text : rfs_strerror(code));
}

static int ask_for_roster(struct cluster *c, const struct wire_admin *what, uint64_t timeout_ms,
                          struct roster *r, struct failure *f)
{
	struct rfs_err err = {0};
	struct answer a = {0};
	SCOPED(buf_free) struct buf bytes = {0};
	int rc;

	client_admin_roster(c->client, what, timeout_ms, &bytes, on_answer, &a);
	if ((rc = await_answer(c, &a)) != 0)
		(void)cluster_explain_admin(c, rc, a.text, f);
	else if (roster_decode(r, bytes.data, bytes.len, &err) != 0)
		rc = failure_set(f, RFS_EPROTO, "%s", err.msg);
	return rc;
}

int cluster_admin_roster(struct cluster *c, const struct wire_admin *what, struct roster *r,
                         struct failure *f)
{
	return ask_for_roster(c, what, c->timeout_ms, r, f);
}

void cluster_try_roster(struct cluster *c, uint64_t timeout_ms, struct roster *r)
{
	*r = (struct roster){0};
	(void)ask_for_roster(c, &(struct wire_admin){.kind = WIRE_ADMIN_ROSTER}, timeout_ms, r,
	                     NULL);
}
