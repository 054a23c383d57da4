/* Calls OpenSSL's encoder. */
#include "base64.h"

#include <openssl/evp.h>

void base64_put(struct buf *b, const void *p, size_t n)
{
	const size_t most = 3u << 20; /* EVP_EncodeBlock() needs a length that fits into an int */

	for (const uint8_t *at = p, *end = at + n; at < end; at += most) {
		size_t left = (size_t)(end - at), take = left < most ? left : most;

		b->len += (size_t)EVP_EncodeBlock(buf_reserve(b, take * 4 / 3 + 5), at, (int)take);
	}
}
