/* Converts certificates and keys to texts and back. */
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include "../base/check.h"
#include "tls_priv.h"

/* Move the text that was written to `b` to `pem`, and free `b`. */
static bool take_text(BIO *b, bool written, char pem[ROSTER_PEM_BYTES])
{
	int n = written ? BIO_read(b, pem, ROSTER_PEM_BYTES) : 0;
	bool fits = n > 0 && n < (int)ROSTER_PEM_BYTES;

	pem[fits ? n : 0] = '\0';
	BIO_free(b);
	return fits;
}

bool tls_cert_to_pem(X509 *cert, char pem[ROSTER_PEM_BYTES])
{
	BIO *b = BIO_new(BIO_s_mem());

	return take_text(b, cert != NULL && PEM_write_bio_X509(b, cert) == 1, pem);
}

bool tls_key_to_pem(EVP_PKEY *key, char pem[ROSTER_PEM_BYTES])
{
	BIO *b = BIO_new(BIO_s_secmem());

	return take_text(
	        b, key != NULL && PEM_write_bio_PrivateKey(b, key, NULL, NULL, 0, NULL, NULL) == 1,
	        pem);
}

X509 *tls_cert_of_pem(const char *pem)
{
	BIO *b = BIO_new_mem_buf(pem, -1);
	X509 *cert = PEM_read_bio_X509(b, NULL, NULL, ""); /* "": never ask for a password */

	BIO_free(b);
	return cert;
}

EVP_PKEY *tls_key_of_pem(const char *pem)
{
	BIO *b = BIO_new_mem_buf(pem, -1);
	EVP_PKEY *key = PEM_read_bio_PrivateKey(b, NULL, NULL, "");

	BIO_free(b);
	return key;
}

/* Frees `der`. */
static void encode_public_key(unsigned char *der, int n, char text[ROSTER_KEY_BYTES])
{
	text[0] = '\0';
	if (n > 0 && (n + 2) / 3 * 4 < (int)ROSTER_KEY_BYTES)
		(void)EVP_EncodeBlock((unsigned char *)text, der, n);
	OPENSSL_free(der);
}

void tls_public_key_to_text(EVP_PKEY *key, char text[ROSTER_KEY_BYTES])
{
	unsigned char *der = NULL;
	int n = i2d_PUBKEY(key, &der);

	encode_public_key(der, n, text);
}

void tls_cert_key_to_text(X509 *cert, char text[ROSTER_KEY_BYTES])
{
	unsigned char *der = NULL;
	int n = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(cert), &der);

	encode_public_key(der, n, text);
}

EVP_PKEY *tls_public_key_of_text(const char text[ROSTER_KEY_BYTES])
{
	unsigned char der[ROSTER_KEY_BYTES];
	const unsigned char *at = der;
	int n = EVP_DecodeBlock(der, (const unsigned char *)text, (int)strlen(text));

	return n > 0 ? d2i_PUBKEY(NULL, &at, n) : NULL;
}

void tls_sha256_text(const void *p, size_t n, char text[ROSTER_HASH_BYTES])
{
	unsigned char hash[SHA256_DIGEST_LENGTH];

	rfs_check(SHA256(p, n, hash) != NULL); /* NULL only if memory runs out */
	for (size_t i = 0; i < sizeof(hash); i++)
		(void)snprintf(text + 2 * i, 3, "%02x", hash[i]);
}

void tls_fingerprint(X509 *cert, char text[ROSTER_HASH_BYTES])
{
	unsigned char *der = NULL;
	int n = cert != NULL ? i2d_X509_PUBKEY(X509_get_X509_PUBKEY(cert), &der) : 0;

	text[0] = '\0';
	if (n > 0)
		tls_sha256_text(der, (size_t)n, text);
	OPENSSL_free(der);
}
