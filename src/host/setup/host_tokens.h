/* Creates and revokes the tokens with which hosts join. */
#ifndef RFS_HOST_SETUP_HOST_TOKENS_H
#define RFS_HOST_SETUP_HOST_TOKENS_H

#include "../../cluster/admin.h"
#include "../../tls/token.h"

/* Create a token with the role, period_ms, groups and service in `what`. The secret is generated here and stored in
 * `token`; the cluster receives only its hash. `listed` gets the cluster's record of the token. */
[[nodiscard]] int host_token_add(struct cluster *c, struct wire_admin *what, struct token *token,
                                 struct roster_token *listed, struct failure *f);
/* Revoke a token. A token that no longer exists is not an error. */
[[nodiscard]] int host_token_withdraw(struct cluster *c, const struct roster_token *listed);

#endif
