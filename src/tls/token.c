/* Creates, writes and reads the tokens with which hosts join a cluster. */
#include "token.h"

#include <errno.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>
#include "tls_priv.h"

#define PREFIX          "raftfs1-"
#define MOUNT_ONLY_MARK "00000000"
#define WITNESS_MARK    "0000000f"

int token_create_secret(struct token *t, enum cert_role role, bool is_witness, struct rfs_err *err)
{
	uint8_t random[32];

	if (RAND_priv_bytes(random, sizeof(random)) != 1)
		return rfs_err_set(err, -EIO, "cannot get random numbers: %s", tls_reason());
	tls_sha256_text(random, sizeof(random), t->secret);
	if (role != CERT_NODE || is_witness)
		memcpy(t->secret, is_witness ? WITNESS_MARK : MOUNT_ONLY_MARK,
		       sizeof(MOUNT_ONLY_MARK) - 1);
	else if (t->secret[0] == '0')
		t->secret[0] = '1';
	return 0;
}

static bool has_mark(const char *text, const char *mark)
{
	struct token t;

	return token_parse(&t, text, NULL) == 0 && strncmp(t.secret, mark, strlen(mark)) == 0;
}

bool token_is_mount_only(const char *text)
{
	return has_mark(text, MOUNT_ONLY_MARK);
}

bool token_is_for_witness(const char *text)
{
	return has_mark(text, WITNESS_MARK);
}

void token_hash_secret(const char *secret, char hash[ROSTER_HASH_BYTES])
{
	tls_sha256_text(secret, strlen(secret), hash);
}

void token_format(const struct token *t, char text[TOKEN_TEXT_BYTES])
{
	(void)snprintf(text, TOKEN_TEXT_BYTES, PREFIX "%s-%s", t->fingerprint, t->secret);
}

int token_parse(struct token *t, const char *text, struct rfs_err *err)
{
	char more;

	if (strlen(text) == TOKEN_TEXT_BYTES - 1 &&
	    sscanf(text, PREFIX "%64[0-9a-f]-%64[0-9a-f]%c", t->fingerprint, t->secret, &more) == 2)
		return 0;
	return rfs_err_set(err, -EACCES,
	                   "the token is mistyped or incomplete. A token begins with \"" PREFIX
	                   "\" and has %u characters",
	                   TOKEN_TEXT_BYTES - 1);
}
