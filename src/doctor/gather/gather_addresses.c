/* Detects that a node's address is wrong, because another member of the cluster responds at that address. Doctor needs
 * an extra request to find that out. The normal status query only fails with a certificate error (RFS_EIDENTITY), which
 * can have other causes too. */
#include "../../cluster/local/node_at.h"
#include "gather.h"

static bool has_refusal(const struct survey *s)
{
	for (size_t i = 0; i < s->n; i++)
		if (s->nodes[i].err.code == RFS_EIDENTITY)
			return true;
	return false;
}

void gather_wrong_addresses(struct facts *f, const struct config_tls_given *tls,
                            uint64_t timeout_ms)
{
	const struct survey *s = f->survey;

	if (s == NULL || !has_refusal(s))
		return;
	for (size_t i = 0; i < s->n && !interrupts_pending(); i++) {
		const struct survey_node *n = &s->nodes[i];
		raft_id id;

		/* Ask which node responds at the address of `n`. This is needed only if the certificate check for `n`
		 * failed, or if `n` is this host's node behind NAT. doctor queries a node behind NAT locally, so that
		 * node's public address is still untested. */
		if (n->hidden || n->at.id == 0 || (n->err.code != RFS_EIDENTITY && !n->at.is_local))
			continue;
		id = connection_find_node_at(&f->cfg, tls, &n->at, timeout_ms);
		if (id != n->at.id && survey_member_of(survey_membership(s), id) != NULL)
			f->answers_instead[i] = id;
	}
}
