/* Writes new addresses to the cluster file and to the list of contacts. */
#include "host_move_files.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../base/mem.h"
#include "../../tls/host_files.h"
#include "host_data.h"

/* ---- the cluster file ---- */

/* Returns where the value begins if `line` sets `key`, otherwise NULL. */
static const char *find_value(const char *line, const char *key)
{
	const char *at = line + strspn(line, " \t");

	if (strncmp(at, key, strlen(key)) != 0)
		return NULL;
	at += strlen(key);
	at += strspn(at, " \t");
	return *at == '=' ? at + 1 + strspn(at + 1, " \t") : NULL;
}

/* Copy `line` to `out`, with the new value if it has one. Only [[node]] has keys with these names. */
static void put_line(FILE *out, const char *line, const struct config_node *old,
                     const struct config_node *node)
{
	const struct {
		const char *key, *old, *value;
	} hosts[] = {{"host", old->host, node->host},
	             {"api_host", old->api_host, node->api_host},
	             {"metrics_host", old->metrics_host, node->metrics_host}};
	const char *value = find_value(line, "port");

	if (value != NULL)
		(void)fprintf(out, "%.*s%u", (int)(value - line), line, node->port);
	for (size_t i = 0; value == NULL && i < sizeof(hosts) / sizeof(hosts[0]); i++)
		if (strcmp(hosts[i].old, hosts[i].value) != 0 &&
		    (value = find_value(line, hosts[i].key)) != NULL)
			(void)fprintf(out, "%.*s\"%s\"", (int)(value - line), line, hosts[i].value);
	(void)fputs(value != NULL ? value + strcspn(value, " \t\r\n#") : line, out);
}

static int copy_lines(const char *path, FILE *out, const struct config_node *old,
                      const struct config_node *node, struct rfs_err *err)
{
	FILE *in = fopen(path, "re");
	char *line = NULL;
	size_t size = 0;
	struct stat st;
	int rc = 0;

	if (in == NULL)
		return host_errno(err, "read", path);
	while (getline(&line, &size, in) >= 0)
		put_line(out, line, old, node);
	if (ferror(in) || fflush(out) != 0 || fstat(fileno(in), &st) != 0 ||
	    fchmod(fileno(out), st.st_mode & 0777) != 0)
		rc = host_errno(err, "copy", path);
	free(line);
	(void)fclose(in);
	return rc;
}

/* TOML has other ways to write a table, which put_line() does not understand. */
static int check_copy(const char *copy, const char *path, const struct config_node *node,
                      struct rfs_err *err)
{
	static struct config cfg;

	if (config_load(&cfg, copy, err) != 0)
		return rfs_err_prefix(err, "%s would not be valid with the new address", path);
	if (config_same_address(&cfg.nodes[0], node))
		return 0;
	return rfs_err_set(err, RFS_ECONFIG,
	                   "cannot find the node's address in %s. Write each key of [[node]] "
	                   "on its own line, and repeat the command",
	                   path);
}

int host_rewrite_node(const struct host *h, const struct config_node *old,
                      const struct config_node *node, struct rfs_err *err)
{
	char path[PATH_MAX], copy[PATH_MAX];
	FILE *out = fsdir_new_file(host_config_path(h, HOST_CLUSTER_FILE, path), copy, err);
	int rc;

	if (out == NULL)
		return err->code;
	rc = copy_lines(path, out, old, node, err);
	if (rc == 0)
		rc = check_copy(copy, path, node, err);
	return fsdir_finish_file(out, copy, path, rc, err);
}

/* ---- the contacts ---- */

int host_write_contacts(const struct host *h, const struct config_node *contacts, size_t n,
                        struct rfs_err *err)
{
	char address[CONFIG_ENDPOINT_BYTES], path[PATH_MAX];
	struct buf text = {0};
	int rc = host_begin_node_user(h, err);

	for (size_t i = 0; i < n; i++) {
		config_format_endpoint(contacts[i].host, contacts[i].port, address,
		                       sizeof(address));
		buf_printf(&text, "%s\n", address);
	}
	buf_put_u8(&text, 0);
	if (rc == 0 && n > 0)
		rc = host_files_write(host_data_path(h, HOST_TLS_DIR, path), HOST_CONTACTS_FILE,
		                      (const char *)text.data, err);
	else if (rc == 0 &&
	         unlink(host_data_path(h, HOST_TLS_DIR "/" HOST_CONTACTS_FILE, path)) != 0 &&
	         errno != ENOENT)
		rc = host_errno(err, "delete", path);
	host_end_node_user();
	buf_free(&text);
	return rc;
}
