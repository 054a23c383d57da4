/* Connects certificates to the access rules of directories (model/access.h). The rules identify a certificate by a
 * number, its *caller* id. This file computes that id, and updates the groups when hosts join or leave. */
#ifndef RFS_ROSTER_CALLERS_H
#define RFS_ROSTER_CALLERS_H

#include "../model/access.h"
#include "roster.h"

/* Returns the identity by which the access rules refer to a certificate. If the cluster issues its own certificates,
 * `key` is the certificate's public key. Otherwise `key` is "", and all certificates with the same name have the same
 * identity.
 *
 * The identity is a hash. The roster refuses to admit a second key with the same hash. */
struct fs_caller cert_caller(const struct cert_name *name, const char *key);

/* Get the name that the history and events show as the author of a certificate's changes. That is normally the name in
 * the certificate. A node's certificate has no name, so its author is the name of its host in `roster`. If `roster` is
 * NULL or does not list the host, the author is "node/ID". */
void cert_author(const struct cert_name *name, const char *key, const struct roster *roster,
                 char author[CERT_WORD_MAX + 1]);
/* A node that uses TLS puts this before the name of a client that connects without a certificate. No name in a
 * certificate contains a colon, so such a client cannot pose as a certificate's holder. */
#define AUTHOR_PLAIN_PREFIX "plain:"
/* Replace every byte that is not a visible ASCII character with '?'. Use this on a name that a peer supplied. */
void author_make_printable(char *author);

/* Append to `out` the changes to groups and access rules (struct access_change) that are needed when the list of hosts
 * `next` replaces `old`. A host that has just joined with a token enters the token's groups. A host that `next` no
 * longer lists loses its groups and its rules in `rights`.
 *
 * A service, and a host whose token names a group, also join ACCESS_OUTSIDERS. `has_outsiders` says that the cluster's
 * protocol version knows that group. */
void roster_put_group_changes(const struct roster *old, const struct roster *next,
                              const struct access_table *rights, bool has_outsiders,
                              struct buf *out);

#endif
