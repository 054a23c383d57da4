/* Encrypts temporary data with a random key that only this process has. Whatever remains on a disk after the process
 * has ended is then unreadable. This does not detect changes of the data. */
#ifndef RFS_TLS_KEYSTREAM_H
#define RFS_TLS_KEYSTREAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct keystream;

struct keystream *keystream_new(void);    /* NULL: OpenSSL's configuration does not allow it */
void keystream_free(struct keystream *k); /* `k` may be NULL */
/* Encrypt or decrypt the `n` bytes that have the place `offset` in a file. `out` may be `in`. Never encrypt other bytes
 * for the same place. */
void keystream_apply(struct keystream *k, uint64_t offset, const void *in, void *out, size_t n);

#endif
