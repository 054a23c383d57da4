/* Creates and revokes the tokens with which hosts join. */
#include "host_tokens.h"

#include <errno.h>
#include <string.h>
#include "../../tls/authority.h"

int host_token_withdraw(struct cluster *c, const struct roster_token *listed)
{
	struct wire_admin what = {.kind = WIRE_ADMIN_TOKEN_REVOKE};
	char text[WIRE_TEXT_MAX];
	int rc;

	memcpy(what.name, listed->hash, sizeof(what.name));
	rc = cluster_admin(c, NULL, &what, text);
	return rc == -ENOENT ? 0 : rc;
}

int host_token_add(struct cluster *c, struct wire_admin *what, struct token *token,
                   struct roster_token *listed, struct failure *f)
{
	const struct roster_token *found;
	struct rfs_err err = {0};
	struct roster r;
	int rc;

	if (token_create_secret(token, (enum cert_role)what->role, what->is_witness, &err) != 0)
		return failure_take(f, &err);
	what->kind = WIRE_ADMIN_TOKEN_ADD;
	token_hash_secret(token->secret, what->name);
	if ((rc = cluster_admin_roster(c, what, &r, f)) != 0)
		return rc;
	authority_fingerprint(r.authority, token->fingerprint);
	found = roster_find_token(&r, what->name);
	if (found == NULL)
		rc = failure_set(f, RFS_EPROTO, "the leader's reply does not list the new token");
	else
		*listed = *found;
	roster_free(&r);
	return rc;
}
