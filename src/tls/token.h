/* A token lets one host join a cluster. As text it is "raftfs1-FINGERPRINT-SECRET".
 *
 * The fingerprint is the SHA-256 of the authority's public key: with it the host recognizes the
 * cluster. The secret has 256 random bits: with it the cluster recognizes the host. The cluster
 * stores only the hash of the secret. */
#ifndef RFS_TLS_TOKEN_H
#define RFS_TLS_TOKEN_H

#include "../roster/roster.h"

#define TOKEN_TEXT_BYTES (8 + 2 * ROSTER_HASH_BYTES)

struct token {
	char fingerprint[ROSTER_HASH_BYTES], secret[ROSTER_HASH_BYTES]; /* in hexadecimal */
};

/* Error: -EIO. */
int token_create_secret(struct token *t, struct rfs_err *err);
void token_hash_secret(const char *secret, char hash[ROSTER_HASH_BYTES]);

void token_format(const struct token *t, char text[TOKEN_TEXT_BYTES]);
/* Error: -EACCES. The message does not contain `text`, which may be almost a valid token. */
int token_parse(struct token *t, const char *text, struct rfs_err *err);

#endif
