/* Computes the trailer of a backup. OpenSSL's functions fail here only if memory runs out. */
#include "backup_trailer.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include "../base/check.h"
#include "../base/mem.h"

#define BLOCK_BYTES 512u

struct backup_trailer {
	EVP_MD_CTX *sha256;
	uint64_t bytes;
};

struct backup_trailer *backup_trailer_new(void)
{
	struct backup_trailer *t = mem_zalloc(sizeof(*t));

	t->sha256 = EVP_MD_CTX_new();
	rfs_check(t->sha256 != NULL && EVP_DigestInit_ex(t->sha256, EVP_sha256(), NULL) == 1);
	return t;
}

void backup_trailer_free(struct backup_trailer *t)
{
	if (t != NULL)
		EVP_MD_CTX_free(t->sha256);
	free(t);
}

void backup_trailer_add(struct backup_trailer *t, const void *p, size_t n)
{
	rfs_check(EVP_DigestUpdate(t->sha256, p, n) == 1);
	t->bytes += n;
}

void backup_trailer_put(struct backup_trailer *t, struct buf *out)
{
	static const uint8_t zeros[BLOCK_BYTES];
	const size_t n_zeros = (BLOCK_BYTES - t->bytes % BLOCK_BYTES) % BLOCK_BYTES;
	uint8_t hash[EVP_MAX_MD_SIZE];
	unsigned hash_bytes = 0;

	backup_trailer_add(t, zeros, n_zeros);
	rfs_check(EVP_DigestFinal_ex(t->sha256, hash, &hash_bytes) == 1);
	buf_put(out, zeros, n_zeros);
	buf_put(out, hash, hash_bytes);
}
