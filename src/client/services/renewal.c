/* Asks the nodes for news about the roster, and passes it to the shell. */
#include "renewal.h"

#define ASK_MS 2000u

static bool must_renew(const struct renewal *rn)
{
	return rn->core->shell.describe_roster != NULL;
}

void renewal_ask(const struct renewal *rn, struct link *l)
{
	struct wire_renewal ask;

	if (!must_renew(rn) || !l->up || link_is_forwarded(l))
		return;
	ask = rn->core->shell.describe_roster(rn->core->shell.ctx);
	link_send(l, FRAME_RENEWAL, &ask);
}

void renewal_take_roster(const struct renewal *rn, const struct wire_roster *m, struct rfs_err *err)
{
	const struct client_shell *shell = &rn->core->shell;
	int64_t expiry_s;
	bool is_new, is_renewed;

	if (!must_renew(rn))
		return;
	expiry_s = shell->describe_roster(shell->ctx).expiry_s;
	is_new = shell->take_roster(shell->ctx, m, err);
	is_renewed = shell->describe_roster(shell->ctx).expiry_s != expiry_s;
	for (size_t i = 0; i < rn->links->n; i++) {
		if (is_new)
			link_dial_soon(rn->links->nodes[i]); /* the new roster may list its key */
		if (is_new || is_renewed) /* the leader records the certificates of services */
			renewal_ask(rn, rn->links->nodes[i]);
	}
}

uint64_t renewal_due(const struct renewal *rn)
{
	return rn->core->closing == CLOSE_NOT && must_renew(rn) ? rn->at_ms : CLIENT_NEVER;
}

void renewal_work(struct renewal *rn)
{
	if (renewal_due(rn) > client_now(rn->core))
		return;
	rn->at_ms = client_now(rn->core) + ASK_MS;
	for (size_t i = 0; i < rn->links->n; i++)
		renewal_ask(rn, rn->links->nodes[i]);
}
