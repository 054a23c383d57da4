/* The name in a certificate: one URI in its subjectAltName.
 *
 *   raftfs://CLUSTER/node/ID         a node of the cluster
 *   raftfs://CLUSTER/witness/ID      a node without data, which may only vote
 *   raftfs://CLUSTER/admin/NAME      may also administer and back up the cluster
 *   raftfs://CLUSTER/client/NAME     may read and write keys
 *   raftfs://CLUSTER/reader/NAME     may read keys
 *
 * In a cluster without a roster, `raftctl cert create` appends /service to the last two.
 *
 * raftfs checks no host or address in a certificate, because nodes may move to other hosts. Clients
 * of etcd's API do check it, so the certificate of a node also names its host, and localhost. */
#ifndef RFS_ROSTER_NAME_H
#define RFS_ROSTER_NAME_H

#include <stddef.h>
#include <stdint.h>
#include "../base/err.h"

#define CERT_WORD_MAX 63u /* CLUSTER and NAME: letters, digits, '.', '_', '-' */
#define CERT_URI_MAX  160u

#define CERT_WITNESS_REFUSAL                                                                       \
	"the certificate of a witness can read and change nothing. Use a host with data"

/* Each role may do everything that the roles before it may do. */
enum cert_role {
	CERT_READER = 1,
	CERT_CLIENT,
	CERT_ADMIN,
	CERT_NODE,
};

struct cert_name {
	char cluster[CERT_WORD_MAX + 1];
	enum cert_role role;
	uint64_t node_id;             /* for CERT_NODE */
	bool is_witness;              /* for CERT_NODE; it then has none of that role's rights */
	bool is_service;              /* the URI ends with /service */
	char name[CERT_WORD_MAX + 1]; /* for all roles but CERT_NODE */
	char host[256];               /* host to name in a node's new certificate; "": unknown */
};

/* Parse `uri`. Error: -EINVAL. */
[[nodiscard]] int cert_name_parse(struct cert_name *name, const char *uri, struct rfs_err *err);
void cert_name_uri(const struct cert_name *name, char uri[CERT_URI_MAX]);
/* Describe the name in words: "node 2 of cluster demo", "client alice of cluster demo". */
void cert_name_describe(const struct cert_name *name, char text[CERT_URI_MAX]);

const char *cert_role_name(enum cert_role role); /* "node" */
const char *cert_role_label(enum cert_role role, bool is_witness); /* the same, or "witness" */
bool cert_role_parse(const char *word, enum cert_role *role);
/* Whether `text` may be used as CLUSTER or NAME in a raftfs:// URI. */
bool cert_word_ok(const char *text);
/* Like cert_word_ok(), but returns 0 or -EINVAL. `what` is for the message: "cluster name". */
[[nodiscard]] int cert_word_check(const char *text, const char *what, struct rfs_err *err);

#endif
