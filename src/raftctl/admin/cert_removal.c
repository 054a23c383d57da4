/* Handles the effects that the removal of a node has on certificates and tokens. */
#include "cert_removal.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>
#include "../../base/minmax.h"
#include "../../tls/managed.h"
#include "../core/confirm.h"
#include "../core/offer.h"
#include "admin.h"

/* A removal goes ahead without the roster of certificates if the leader does not send it within this time. */
#define NOTE_MS 3000u

void cert_warn_of_old(const struct ctl *ctl, const struct roster *r)
{
	struct buf names = {0};

	if (roster_name_old_certs(r, &names))
		ctl_warn(ctl,
		         "these certificates were issued by an old certificate authority: %s\n"
		         "They still work, but their owners trust anyone who has the old "
		         "authority's key, such as a removed node. For each certificate, run "
		         "'raftctl cert renew DIR' on its host.",
		         (const char *)names.data);
	buf_free(&names);
}

void cert_foresee_removal(struct ctl *ctl, raft_id id, struct roster *r)
{
	const struct roster_host *node;

	*r = (struct roster){0};
	if (tls_managed_roster(ctl->connection->tls) != NULL)
		cluster_try_roster(ctl->cluster, min_u64(ctl->cluster->timeout_ms, NOTE_MS), r);
	node = roster_find_node(r, id);
	if (node != NULL && roster_may_know_key(node))
		r->generation++;
}

int cert_confirm_removal(struct ctl *ctl, const struct roster *r, raft_id id)
{
	const struct roster_host *node = roster_find_node(r, id);
	char tokens[64] = "";
	size_t n = 0;

	if (node == NULL)
		return CTL_DONE;
	for (const struct roster_token *t = r->tokens; t < r->tokens + r->n_tokens; t++)
		n += t->key[0] == '\0' && t->expires_s > time(NULL);
	if (n > 0 && roster_may_know_key(node))
		(void)snprintf(tokens, sizeof(tokens), ", and invalidates %zu unused token%s", n,
		               n == 1 ? "" : "s");
	return ctl_confirm_if_typed(ctl, "removing node %" PRIu64 " also locks out host %s%s%s", id,
	                            node->name, node->is_witness ? "" : " and its mounts", tokens);
}

int cert_finish_removal(struct ctl *ctl, const struct roster *r, raft_id id)
{
	const struct roster_host *node = roster_find_node(r, id);
	struct wire_admin what = {.kind = WIRE_ADMIN_CERT_REVOKE};
	char text[WIRE_TEXT_MAX];
	int rc;

	if (node == NULL || node->expected_until_s == 0)
		return CTL_DONE;
	memcpy(what.name, node->name, sizeof(node->name));
	rc = cluster_admin(ctl->cluster, NULL, &what, text);
	if (rc == 0 || rc == -ENOENT)
		return CTL_DONE;
	return ctl_offer(ctl, CTL_NO, SHELL_LINE("raftctl", "cert", "revoke", node->name).text,
	                 "host %s is not locked out yet: %s. To lock it out", node->name, text);
}
