/* Chooses the TLS files from the cluster file, options and the environment, and loads them. */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/network/listen.h"
#include "../tls/host_files.h"
#include "page_address.h"
#include "paths.h"

#define ID_MARK "{id}"

static void add_listed_nodes(struct config *cfg, const struct roster *r)
{
	for (size_t i = 0; i < r->n_hosts && cfg->n_nodes < CONFIG_NODES_MAX; i++) {
		const struct roster_host *h = &r->hosts[i];
		struct config_node node = {
		        .id = h->node_id, .is_witness = h->is_witness, .metrics_host = "127.0.0.1"};
		bool is_joining = h->expected_until_s != 0 && !h->has_voted && !h->has_stood_by;

		if (h->role == CERT_NODE && h->node_id != cfg->own_id && !is_joining &&
		    config_parse_endpoint(h->address, node.host, &node.port) == 0)
			cfg->nodes[cfg->n_nodes++] = node;
	}
}

/* The addresses are only hints, so a missing file or a damaged line is no error. */
static void load_contacts(struct config *cfg)
{
	char path[TLS_PATH_MAX], line[CONFIG_ENDPOINT_BYTES];
	FILE *f = host_files_path(cfg->tls.managed, HOST_CONTACTS_FILE, path, NULL) == 0
	                  ? fopen(path, "re")
	                  : NULL;

	if (f == NULL)
		return;
	while (cfg->n_contacts < CONFIG_NODES_MAX && fgets(line, sizeof(line), f) != NULL) {
		struct config_node *node = &cfg->contacts[cfg->n_contacts];

		line[strcspn(line, "\n")] = '\0';
		node->is_contact = true;
		cfg->n_contacts += config_parse_endpoint(line, node->host, &node->port) == 0;
	}
	(void)fclose(f);
}

int config_tls_load_managed(struct config *cfg, struct rfs_err *err)
{
	struct config_tls *tls = &cfg->tls;
	struct roster r;

	if (host_files_path(tls->managed, HOST_CA_FILE, tls->ca, err) != 0 ||
	    host_files_path(tls->managed, HOST_CERT_FILE, tls->cert, err) != 0 ||
	    host_files_path(tls->managed, HOST_KEY_FILE, tls->key, err) != 0 ||
	    host_files_read_roster(tls->managed, &r, err) != 0) {
		if (err->code == -EACCES)
			return rfs_err_prefix(err,
			                      "only root may use the certificate of this host");
		return err->code = RFS_ECONFIG;
	}
	memcpy(tls->client_cert, tls->cert, sizeof(tls->cert));
	memcpy(tls->client_key, tls->key, sizeof(tls->key));
	cfg->own_id = cfg->n_nodes > 0 ? cfg->nodes[0].id : 0;
	add_listed_nodes(cfg, &r);
	roster_free(&r);
	load_contacts(cfg);
	return cfg->n_nodes > 0
	               ? 0
	               : rfs_err_set(err, RFS_ECONFIG,
	                             "%s: no host in this list of the cluster's hosts runs a node",
	                             tls->managed);
}

bool config_spans_network(const struct config *cfg)
{
	for (const struct config_node *n = cfg->nodes; n < cfg->nodes + cfg->n_nodes; n++)
		if (!config_host_is_loopback(config_listen_host(n)))
			return true;
	return false;
}

bool config_tls_default_dir(const struct config *cfg, char dir[CONFIG_PATH_MAX])
{
	return config_path_as_written(cfg->path, "tls", dir);
}

void config_tls_load_default(struct config *cfg)
{
	struct config_tls t = {.on = true};

	/* A directory that this user may not enter counts too, so that the error names it. */
	if (config_spans_network(cfg) && config_path_as_written(cfg->path, "tls/ca.pem", t.ca) &&
	    (access(t.ca, F_OK) == 0 || errno == EACCES) &&
	    config_path_as_written(cfg->path, "tls/node-" ID_MARK ".pem", t.cert) &&
	    config_path_as_written(cfg->path, "tls/node-" ID_MARK ".key", t.key) &&
	    config_path_as_written(cfg->path, "tls/client-main.pem", t.client_cert) &&
	    config_path_as_written(cfg->path, "tls/client-main.key", t.client_key))
		cfg->tls = t;
}

int config_tls_check_node(const struct config *cfg, const struct config_node *node,
                          struct rfs_err *err)
{
	const char *host = config_listen_host(node);

	if (cfg->tls.on || cfg->tls.is_off)
		return 0;
	if (host[0] == '\0' || listen_is_loopback(host))
		host = node->api_port != 0 ? node->api_host : "";
	if (host[0] == '\0' || listen_is_loopback(host))
		return 0;
	return rfs_err_set(err, RFS_ECONFIG,
	                   "without TLS, anyone who reaches %s could read and change all files. Create "
	                   "certificates with 'raftctl cert init', or use 'raftctl init' instead of a "
	                   "cluster file. For an open cluster, set mode = \"off\" under [tls] in %s",
	                   host, cfg->path);
}

int config_tls_override(struct config *cfg, const struct config_tls_given *given,
                        struct rfs_err *err)
{
	struct config_tls *tls = &cfg->tls;
	bool environment = tls->on || cfg->path[0] == '\0' || given->ca != NULL;
	struct {
		const char *value, *name, *variable; /* name: option; variable: environment */
		char *path;
	} files[] = {
	        {given->ca, "ca", "RAFTFS_CA", tls->ca},
	        {given->cert, "cert", "RAFTFS_CERT", tls->client_cert},
	        {given->key, "key", "RAFTFS_KEY", tls->client_key},
	};
	bool has_cert, has_key;

	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
		const char *value = environment ? getenv(files[i].variable) : NULL;

		if (files[i].value == NULL && value != NULL && value[0] != '\0') {
			files[i].value = value;
			files[i].name = files[i].variable;
		}
	}
	has_cert = files[1].value != NULL;
	has_key = files[2].value != NULL;
	if (has_cert != has_key)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "a certificate and its key must be given together: %s is given, "
		                   "but %s is not",
		                   files[has_cert ? 1 : 2].name,
		                   has_cert ? "the key" : "the certificate");
	if (given->cert != NULL && files[0].value == NULL && !tls->on)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "a certificate is given, but no authority: the cluster "
		                   "file has no [tls], and there is no --ca, ca= or $RAFTFS_CA");
	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
		if (files[i].value == NULL)
			continue;
		if (files[i].value[0] == '\0')
			return rfs_err_set(err, RFS_ECONFIG, "%s is empty, but must name a file",
			                   files[i].name);
		if (config_absolute(files[i].value, files[i].path, err) != 0)
			return rfs_err_set(err, RFS_ECONFIG, "%s: the path is too long",
			                   files[i].name);
	}
	if (files[0].value != NULL || has_cert)
		tls->managed[0] = '\0';
	tls->on = tls->on || files[0].value != NULL;
	return 0;
}

/* Replace each "{id}" in the path `pattern` by the node's id. A client has the id 0, and its path
 * is not changed. Returns false if the path is too long. */
static bool expand_id(const char *pattern, raft_id id, char path[TLS_PATH_MAX])
{
	const char *mark;
	size_t used = 0;

	while (id != 0 && used < TLS_PATH_MAX && (mark = strstr(pattern, ID_MARK)) != NULL) {
		used += (size_t)snprintf(path + used, TLS_PATH_MAX - used, "%.*s%" PRIu64,
		                         (int)(mark - pattern), pattern, id);
		pattern = mark + strlen(ID_MARK);
	}
	return used < TLS_PATH_MAX && (size_t)snprintf(path + used, TLS_PATH_MAX - used, "%s",
	                                               pattern) < TLS_PATH_MAX - used;
}

bool config_tls_files(const struct config *cfg, raft_id id, struct tls_files *files)
{
	const struct config_tls *tls = &cfg->tls;

	(void)snprintf(files->ca, sizeof(files->ca), "%s", tls->ca);
	return expand_id(id != 0 ? tls->cert : tls->client_cert, id, files->cert) &&
	       expand_id(id != 0 ? tls->key : tls->client_key, id, files->key);
}

static int load_files(const struct config *cfg, raft_id id, struct tls_context **out,
                      struct rfs_err *err)
{
	struct tls_opts o = {.optional = cfg->tls.optional, .node_id = id};

	memcpy(o.managed_dir, cfg->tls.managed, sizeof(o.managed_dir));
	o.writes_files = cfg->n_nodes > 0 && id == cfg->own_id;
	(void)snprintf(o.cluster, sizeof(o.cluster), "%s", cfg->name);
	if (!config_tls_files(cfg, id, &o.files))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: the path in tls.cert or tls.key is too long", cfg->path);
	return tls_context_new(out, &o, err);
}

int config_tls_node(const struct config *cfg, raft_id id, struct tls_context **out,
                    struct rfs_err *err)
{
	*out = NULL;
	if (!cfg->tls.on)
		return 0;
	if (cfg->tls.cert[0] == '\0')
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: a node needs tls.cert and tls.key, which are missing",
		                   cfg->path);
	return load_files(cfg, id, out, err);
}

int config_tls_client(const struct config *cfg, struct tls_context **out, struct rfs_err *err)
{
	*out = NULL;
	if (!cfg->tls.on)
		return 0;
	if (cfg->tls.client_cert[0] == '\0')
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "a client certificate is needed: name one by client_cert and client_key in "
		        "[tls] of the cluster file, by --cert and --key (of a mount: -o "
		        "cert=,key=), "
		        "or by $RAFTFS_CERT and $RAFTFS_KEY");
	return load_files(cfg, 0, out, err);
}
