/* Reads and writes the name in a certificate, which says whose it is and what its owner may do. */
#include "name.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "../base/text.h"

#define SCHEME  "raftfs://"
#define SERVICE "/service"

const char *cert_role_name(enum cert_role role)
{
	switch (role) {
	case CERT_READER: return "reader";
	case CERT_CLIENT: return "client";
	case CERT_ADMIN: return "admin";
	case CERT_NODE: return "node";
	}
	return "?";
}

const char *cert_role_label(enum cert_role role, bool is_witness)
{
	return is_witness ? "witness" : cert_role_name(role);
}

bool cert_word_ok(const char *text)
{
	static const char chars[] =
	        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
	size_t n = strspn(text, chars);

	return n > 0 && n <= CERT_WORD_MAX && text[n] == '\0';
}

int cert_word_check(const char *text, const char *what, struct rfs_err *err)
{
	if (cert_word_ok(text))
		return 0;
	return rfs_err_set(
	        err, -EINVAL,
	        "\"%s\" is not a valid %s: use at most %u letters, digits, '.', '_' and '-'", text,
	        what, CERT_WORD_MAX);
}

bool cert_role_parse(const char *word, enum cert_role *role)
{
	for (enum cert_role r = CERT_READER; r <= CERT_NODE; r++) {
		if (strcmp(word, cert_role_name(r)) != 0)
			continue;
		*role = r;
		return true;
	}
	return false;
}

int cert_name_parse(struct cert_name *name, const char *uri, struct rfs_err *err)
{
	struct cert_name n = {.role = CERT_NODE};
	char role[CERT_WORD_MAX + 1] = "";
	int end = 0;
	const int parts =
	        sscanf(uri, SCHEME "%63[^/]/%63[^/]/%63[^/]%n", n.cluster, role, n.name, &end);

	n.is_witness = strcmp(role, "witness") == 0;
	n.is_service = strcmp(uri + end, SERVICE) == 0;
	if (parts == 3 && cert_word_ok(n.cluster) &&
	    (n.is_witness || cert_role_parse(role, &n.role)) && cert_word_ok(n.name) &&
	    (n.is_service ? n.role < CERT_ADMIN : uri[end] == '\0') &&
	    (n.role != CERT_NODE ||
	     (text_to_number(n.name, &n.node_id) && n.name[0] != '0' && n.node_id <= INT32_MAX))) {
		if (n.role == CERT_NODE)
			n.name[0] = '\0';
		*name = n;
		return 0;
	}
	return rfs_err_set(err, -EINVAL,
	                   "\"%.100s\" is not of the form raftfs://CLUSTER/node/ID or "
	                   "raftfs://CLUSTER/ROLE/NAME, with the role admin, client or reader",
	                   uri);
}

void cert_name_uri(const struct cert_name *name, char uri[CERT_URI_MAX])
{
	if (name->role == CERT_NODE)
		(void)snprintf(uri, CERT_URI_MAX, SCHEME "%s/%s/%" PRIu64, name->cluster,
		               cert_role_label(name->role, name->is_witness), name->node_id);
	else
		(void)snprintf(uri, CERT_URI_MAX, SCHEME "%s/%s/%s%s", name->cluster,
		               cert_role_name(name->role), name->name, name->is_service ? SERVICE : "");
}

void cert_name_describe(const struct cert_name *name, char text[CERT_URI_MAX])
{
	if (name->role == CERT_NODE)
		(void)snprintf(text, CERT_URI_MAX, "%s %" PRIu64 " of cluster %s",
		               cert_role_label(name->role, name->is_witness), name->node_id,
		               name->cluster);
	else
		(void)snprintf(text, CERT_URI_MAX, "%s %s of cluster %s",
		               cert_role_name(name->role), name->name, name->cluster);
}
