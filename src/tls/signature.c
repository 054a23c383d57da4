#include "signature.h"

#include <openssl/err.h>
#include <string.h>
#include "tls_priv.h"

#define REPORT_PURPOSE "raftfs split "

void signature_make(EVP_PKEY *key, const char *purpose, const void *p, size_t n,
                    char signature[ROSTER_PROOF_BYTES])
{
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	unsigned char bytes[(ROSTER_PROOF_BYTES - 1) / 2];
	size_t len = sizeof(bytes);

	if (key == NULL || md == NULL ||
	    EVP_DigestSignInit(md, NULL, EVP_sha256(), NULL, key) != 1 ||
	    EVP_DigestSignUpdate(md, purpose, strlen(purpose)) != 1 ||
	    EVP_DigestSignUpdate(md, p, n) != 1 || EVP_DigestSignFinal(md, bytes, &len) != 1 ||
	    OPENSSL_buf2hexstr_ex(signature, ROSTER_PROOF_BYTES, NULL, bytes, len, '\0') != 1)
		signature[0] = '\0';
	EVP_MD_CTX_free(md);
	ERR_clear_error();
}

bool signature_is_valid(EVP_PKEY *key, const char *purpose, const void *p, size_t n,
                        const char *signature)
{
	EVP_MD_CTX *md = EVP_MD_CTX_new();
	unsigned char bytes[ROSTER_PROOF_BYTES / 2];
	size_t len = 0;
	const bool is_valid =
	        key != NULL && md != NULL &&
	        OPENSSL_hexstr2buf_ex(bytes, sizeof(bytes), &len, signature, '\0') == 1 &&
	        EVP_DigestVerifyInit(md, NULL, EVP_sha256(), NULL, key) == 1 &&
	        EVP_DigestVerifyUpdate(md, purpose, strlen(purpose)) == 1 &&
	        EVP_DigestVerifyUpdate(md, p, n) == 1 && EVP_DigestVerifyFinal(md, bytes, len) == 1;

	EVP_MD_CTX_free(md);
	ERR_clear_error();
	return is_valid;
}

void signature_of_report(const struct tls_context *t, const void *p, size_t n,
                         char signature[ROSTER_PROOF_BYTES])
{
	signature_make(SSL_CTX_get0_privatekey(t->ssl), REPORT_PURPOSE, p, n, signature);
}

bool signature_fits_report(const char *key, const void *p, size_t n, const char *signature)
{
	EVP_PKEY *public_key = tls_public_key_of_text(key);
	const bool is_valid = signature_is_valid(public_key, REPORT_PURPOSE, p, n, signature);

	EVP_PKEY_free(public_key);
	return is_valid;
}
