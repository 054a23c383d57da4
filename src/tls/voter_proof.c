/* Signs and verifies the proof that a node has the key of an authority. */
#include "voter_proof.h"

#include <openssl/err.h>
#include <stdio.h>
#include <string.h>
#include "tls_priv.h"

#define CLAIM_PREFIX "raftfs voter "

struct claim {
	unsigned char text[sizeof(CLAIM_PREFIX) + ROSTER_KEY_BYTES];
	size_t len;
};

static struct claim claim_for(const char *node_key)
{
	struct claim c;

	(void)snprintf((char *)c.text, sizeof(c.text), CLAIM_PREFIX "%s", node_key);
	c.len = strlen((const char *)c.text);
	return c;
}

void voter_proof_make(const char *authority_key, const char *node_key,
                      char proof[ROSTER_PROOF_BYTES])
{
	const struct claim claim = claim_for(node_key);
	EVP_PKEY *key = tls_key_of_pem(authority_key);
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	unsigned char signature[(ROSTER_PROOF_BYTES - 1) / 2];
	size_t len = sizeof(signature);

	if (key == NULL || md == NULL ||
	    EVP_DigestSignInit(md, NULL, EVP_sha256(), NULL, key) != 1 ||
	    EVP_DigestSign(md, signature, &len, claim.text, claim.len) != 1 ||
	    OPENSSL_buf2hexstr_ex(proof, ROSTER_PROOF_BYTES, NULL, signature, len, '\0') != 1)
		proof[0] = '\0';
	EVP_MD_CTX_free(md);
	EVP_PKEY_free(key);
	ERR_clear_error();
}

bool voter_proof_is_valid(const char *proof, const char *node_key, const X509 *authority)
{
	const struct claim claim = claim_for(node_key);
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	unsigned char signature[ROSTER_PROOF_BYTES / 2];
	size_t len = 0;
	const bool is_valid =
	        md != NULL &&
	        OPENSSL_hexstr2buf_ex(signature, sizeof(signature), &len, proof, '\0') == 1 &&
	        EVP_DigestVerifyInit(md, NULL, EVP_sha256(), NULL, X509_get0_pubkey(authority)) ==
	                1 &&
	        EVP_DigestVerify(md, signature, len, claim.text, claim.len) == 1;

	EVP_MD_CTX_free(md);
	ERR_clear_error();
	return is_valid;
}
