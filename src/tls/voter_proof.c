/* Signs and verifies the proof that a node has the private key of the cluster's certificate authority. */
#include "voter_proof.h"

#include <string.h>
#include "signature.h"
#include "tls_priv.h"

#define CLAIM_PREFIX "raftfs voter "

void voter_proof_make(const char *authority_key, const char *node_key,
                      char proof[ROSTER_PROOF_BYTES])
{
	EVP_PKEY *key = tls_key_of_pem(authority_key);

	signature_make(key, CLAIM_PREFIX, node_key, strlen(node_key), proof);
	EVP_PKEY_free(key);
}

bool voter_proof_is_valid(const char *proof, const char *node_key, const X509 *authority)
{
	return signature_is_valid(X509_get0_pubkey(authority), CLAIM_PREFIX, node_key,
	                          strlen(node_key), proof);
}
