/* Lets a node accept the voters that have joined while it was off, although its roster lacks them.
 *
 * Only voters have the private key of the authority, and the removal of a voter replaces the authority. So
 * a node that has the key was not removed, as far as the roster with this authority knows. The node proves
 * that in each hello: with the authority's key, it signs the text "raftfs voter " and its own public key.
 * A certificate would not be enough, because a learner keeps a valid one after its removal. */
#ifndef RFS_TLS_VOTER_PROOF_H
#define RFS_TLS_VOTER_PROOF_H

#include <openssl/types.h>
#include "../roster/roster.h"

/* `authority_key` is a PEM text. If it is no valid key, `proof` becomes "". */
void voter_proof_make(const char *authority_key, const char *node_key,
                      char proof[ROSTER_PROOF_BYTES]);
/* `proof` may be any text. */
bool voter_proof_is_valid(const char *proof, const char *node_key, const X509 *authority);

#endif
