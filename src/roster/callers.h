/* What certificates and changes of the roster mean for the rights of directories (model/access.h). */
#ifndef RFS_ROSTER_CALLERS_H
#define RFS_ROSTER_CALLERS_H

#include "../model/access.h"
#include "roster.h"

/* `key`: the certificate's public key if the cluster has a roster, otherwise "". Certificates that
 * were made by hand are the same caller if they have the same NAME. */
struct fs_caller cert_caller(const struct cert_name *name, const char *key);

/* The name of a certificate in the history and in events: its NAME. The certificate of a node has none.
 * It gets its host's name in `roster`, which may be NULL, or else "node/ID". */
void cert_author(const struct cert_name *name, const char *key, const struct roster *roster,
                 char author[CERT_WORD_MAX + 1]);
/* A node with certificates puts this before the name of a client without one. No NAME has a colon. */
#define AUTHOR_PLAIN_PREFIX "plain:"
/* Replace all bytes but visible ASCII characters by '?', in a name that a peer has chosen. */
void author_make_printable(char *author);

/* Append a list of struct access_change to `out`: a host that has just used a token joins the token's
 * groups, and a host that `next` does not list any more loses its groups and rules in `rights`. */
void roster_put_group_changes(const struct roster *old, const struct roster *next,
                              const struct access_table *rights, struct buf *out);

#endif
