/* Encrypts and decrypts backups with the program age(1). Plaintext and private keys only pass through pipes and memory,
 * and are never written to disk here. */
#ifndef RFS_BACKUP_AGE_H
#define RFS_BACKUP_AGE_H

#include <stdio.h>
#include "../base/buf.h"
#include "../base/err.h"

#define AGE_HEAD_BYTES 35u
#define AGE_VALUES_MAX 128u

/* Whether a file that begins with these `n` bytes is encrypted by age. The first AGE_HEAD_BYTES bytes are enough to
 * decide that. */
bool age_is_encrypted(const void *head, size_t n);

/* The values of --encrypt-to. Each is a public key, or the path of a file with public keys. */
struct age_values {
	const char *at[AGE_VALUES_MAX];
	size_t n;
};

/* Append the public keys from all values to `recipients`, one per line. If there are any, check that age
 * is installed and accepts them. Error: RFS_ECONFIG. */
[[nodiscard]] int age_parse_recipients(struct buf *recipients, const struct age_values *given,
                                       struct rfs_err *err);
/* Generate a key pair, and append the public key to `recipients`. Returns the descriptor of an in-memory file that
 * holds the private key, or a negative error. */
[[nodiscard]] int age_create_key(struct buf *recipients, struct rfs_err *err);
/* Check that encrypting a backup for these recipients would work, by running age-keygen and age on empty
 * input. */
[[nodiscard]] int age_rehearse(const struct buf *recipients, struct rfs_err *err);
/* Copy the private key from the file `path`, or from standard input for "-", to a file in memory. Returns the
 * descriptor of that file, or a negative error. */
[[nodiscard]] int age_open_identity(const char *path, bool *needs_plugin, struct rfs_err *err);

/* age_encrypt() and age_decrypt() start age, and return a stream for the plain text, or NULL. The caller may close the
 * descriptors after the call. If age fails, the stream reports an error, at the latest in fclose(3), and `err` gets the
 * reason. So `err` must stay valid until the stream is closed. */
FILE *age_encrypt(const struct buf *recipients, int to, struct rfs_err *err);
/* If the private key `identity` has a passphrase, age prompts for it on the terminal. If `may_ask` is false, decryption
 * fails instead. */
FILE *age_decrypt(int identity, int from, bool may_ask, struct rfs_err *err);

#endif
