/* A token lets hosts join a cluster. As text it is "raftfs1-FINGERPRINT-SECRET".
 *
 * The fingerprint is the SHA-256 of the authority's public key: with it the host recognizes the
 * cluster. The secret has at least 224 random bits: with it the cluster recognizes the host. The
 * cluster stores only the hash of the secret.
 *
 * The secret of a token that allows no node begins with eight zeros. So the host knows what to set up
 * before it connects. The cluster does not rely on this mark: it takes the role from its roster. */
#ifndef RFS_TLS_TOKEN_H
#define RFS_TLS_TOKEN_H

#include "../roster/roster.h"

#define TOKEN_TEXT_BYTES (8 + 2 * ROSTER_HASH_BYTES)

struct token {
	char fingerprint[ROSTER_HASH_BYTES], secret[ROSTER_HASH_BYTES]; /* in hexadecimal */
};

/* Error: -EIO. */
[[nodiscard]] int token_create_secret(struct token *t, enum cert_role role, bool is_witness,
                                      struct rfs_err *err);
/* Whether `text` is a token with the mark for a host without a node. Earlier releases set no mark. */
bool token_is_mount_only(const char *text);
bool token_is_for_witness(const char *text); /* a hint of the same kind */
void token_hash_secret(const char *secret, char hash[ROSTER_HASH_BYTES]);

void token_format(const struct token *t, char text[TOKEN_TEXT_BYTES]);
/* Error: -EACCES. The message does not contain `text`, which may be almost a valid token. */
[[nodiscard]] int token_parse(struct token *t, const char *text, struct rfs_err *err);

#endif
