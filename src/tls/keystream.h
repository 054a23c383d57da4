/* Encrypts temporary data with a random key that only this process has. Whatever remains on disk after the process
 * exits is unreadable. The data is not authenticated, so modifications are not detected. */
#ifndef RFS_TLS_KEYSTREAM_H
#define RFS_TLS_KEYSTREAM_H

#include <stddef.h>
#include <stdint.h>

struct keystream;

/* Returns NULL if OpenSSL's configuration forbids the cipher. */
struct keystream *keystream_new(void);
void keystream_free(struct keystream *k); /* `k` may be NULL */
/* Encrypt or decrypt the `n` bytes at `offset` in a file. `out` may equal `in`. Never encrypt different data at the
 * same offset, because that would reuse the keystream. */
void keystream_apply(struct keystream *k, uint64_t offset, const void *in, void *out, size_t n);

#endif
