/* Signs and verifies the proof that a node has the private key of the cluster's certificate authority. */
#include "voter_proof.h"

#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>
#include "tls_priv.h"
#include "../base/mem.h"

#define CLAIM_PREFIX "raftfs voter "

void voter_proof_make(const char *authority_key, const char *node_key,
                      char proof[ROSTER_PROOF_BYTES])
{
	char *claim = mem_printf(CLAIM_PREFIX "%s", node_key);
	EVP_PKEY *key = tls_key_of_pem(authority_key);
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	unsigned char signature[(ROSTER_PROOF_BYTES - 1) / 2];
	size_t len = sizeof(signature);

	if (key == NULL || md == NULL ||
	    EVP_DigestSignInit(md, NULL, EVP_sha256(), NULL, key) != 1 ||
	    EVP_DigestSign(md, signature, &len, (uint8_t *)claim, strlen(claim)) != 1 ||
	    OPENSSL_buf2hexstr_ex(proof, ROSTER_PROOF_BYTES, NULL, signature, len, '\0') != 1)
		proof[0] = '\0';
	free(claim);
	EVP_MD_CTX_free(md);
	EVP_PKEY_free(key);
	ERR_clear_error();
}

bool voter_proof_is_valid(const char *proof, const char *node_key, const X509 *authority)
{
	char *claim = mem_printf(CLAIM_PREFIX "%s", node_key);
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	unsigned char signature[ROSTER_PROOF_BYTES / 2];
	size_t len = 0;
	const bool is_valid =
	        md != NULL &&
	        OPENSSL_hexstr2buf_ex(signature, sizeof(signature), &len, proof, '\0') == 1 &&
	        EVP_DigestVerifyInit(md, NULL, EVP_sha256(), NULL, X509_get0_pubkey(authority)) ==
	                1 &&
	        EVP_DigestVerify(md, signature, len, (uint8_t *)claim, strlen(claim)) == 1;

	free(claim);
	EVP_MD_CTX_free(md);
	ERR_clear_error();
	return is_valid;
}
