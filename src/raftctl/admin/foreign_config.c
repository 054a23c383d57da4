/* Converts the cluster file of another Raft system to a cluster.toml. */
#include "foreign_config.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include "../../base/files.h"
#include "../../base/mem.h"
#include "../../base/text.h"
#include "../../config/slips.h"
#include "../../config/config.h"

#define BOM            "\xef\xbb\xbf"
#define FILE_BYTES_MAX (1u << 20)
/* The largest node id that the input may have. It leaves room to add 1 to all ids, which is done if they begin at 0. */
#define ID_MAX         (INT32_MAX - 1)
#define TIMEOUT_MS_MAX 60000

struct reading {
	/* The settings that were read so far. cfg.data_directory is copied unchanged from the file, so it may be a
	 * relative path. */
	struct config cfg;
	bool has_id_zero;
	const char *path;
	/* The position in the file for error messages, such as "line 3" or "nodes[2]". */
	char place[64];
	struct rfs_err *err;
};

__attribute__((format(printf, 2, 3))) static void set_place(struct reading *r, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(r->place, sizeof(r->place), fmt, ap);
	va_end(ap);
}

/* Set an error that names the file and the position r->place. The reason is escaped, because it may quote the file. */
__attribute__((format(printf, 2, 3))) static int report(struct reading *r, const char *fmt, ...)
{
	char reason[sizeof(r->err->msg)];
	SCOPED(buf_free) struct buf shown = {0};
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(reason, sizeof(reason), fmt, ap);
	va_end(ap);
	text_put_escaped(&shown, reason, strlen(reason));
	(void)rfs_err_set(r->err, RFS_ECONFIG, "%s: %s: %.*s", r->path, r->place, (int)shown.len,
	                  (const char *)shown.data);
	return RFS_ECONFIG;
}

/* Returns the decimal number in `text`, or -1 if `text` is not a number or is too large for an id. */
static int64_t parse_number(const char *text)
{
	uint64_t n;

	return text_to_number(text, &n) && n <= INT32_MAX ? (int64_t)n : -1;
}

static int add_node(struct reading *r, int64_t id, const char *host, int64_t port)
{
	struct config *cfg = &r->cfg;
	struct config_node *added = &cfg->nodes[cfg->n_nodes];

	if (cfg->n_nodes == CONFIG_NODES_MAX)
		return report(r, "more than %d nodes", CONFIG_NODES_MAX);
	if (id < 0 || id > ID_MAX)
		return report(r, "the id must be a number from 0 to %d", ID_MAX);
	if (!config_host_ok(host))
		return report(
		        r, "\"%s\" is not a host name or address to which other nodes can connect",
		        host);
	if (port < 1 || port > UINT16_MAX)
		return report(r, "the port must be a number from 1 to %d", UINT16_MAX);
	for (const struct config_node *n = cfg->nodes; n < added; n++) {
		if (n->id == (raft_id)id)
			return report(r, "the id %" PRId64 " is used twice", id);
		if (n->port == port && strcasecmp(n->host, host) == 0)
			return report(r, "this host and port are already used by node %" PRIu64,
			              n->id);
	}
	*added = (struct config_node){.id = (raft_id)id, .port = (uint16_t)port};
	(void)snprintf(added->host, sizeof(added->host), "%s", host);
	cfg->n_nodes++;
	r->has_id_zero = r->has_id_zero || id == 0;
	return 0;
}

/* ---- the text format, with one line for each node ---- */

static int parse_line(struct reading *r, char *line)
{
	static const char blanks[] = " \t\r,;";
	char *words[3], *rest = NULL, host[CONFIG_HOST_MAX + 1];
	size_t n = 0;
	uint16_t port;

	line[strcspn(line, "#")] = '\0';
	if (slips_name_lookalike(line) != NULL)
		return report(r, "the line contains %s. Type it again", slips_name_lookalike(line));
	for (char *w = strtok_r(line, blanks, &rest); w != NULL;
	     w = strtok_r(NULL, blanks, &rest)) {
		if (n == 3)
			return report(r, "unexpected text after ID HOST PORT");
		words[n++] = w;
	}
	if (n == 0)
		return 0;
	if (n == 3)
		return add_node(r, parse_number(words[0]), words[1], parse_number(words[2]));
	if (n == 2 && config_parse_endpoint(words[1], host, &port) == 0)
		return add_node(r, parse_number(words[0]), host, port);
	return report(r, "the line must be ID HOST PORT, such as: 1 127.0.0.1 7001");
}

static int parse_lines(struct reading *r, char *text)
{
	int rc = 0;

	for (unsigned number = 1; text != NULL && rc == 0; number++) {
		set_place(r, "line %u", number);
		rc = parse_line(r, strsep(&text, "\n"));
	}
	return rc;
}

/* ---- JSON ---- */

/* Fail if `object` has a key that is not in `known`, a list such as "id, host". */
static int check_keys(struct reading *r, json_t *object, const char *known)
{
	for (void *i = json_object_iter(object); i != NULL; i = json_object_iter_next(object, i)) {
		const char *key = json_object_iter_key(i), *word = known;
		size_t n;

		while ((n = strcspn(word, ",")) > 0 &&
		       (strlen(key) != n || memcmp(word, key, n) != 0))
			word += n + strspn(word + n, ", ");
		if (n == 0)
			return report(r, "unknown key \"%s\"; valid keys here: %s", key, known);
	}
	return 0;
}

/* Returns the value of a JSON integer, or of a string that contains one. Returns -1 for anything else. */
static int64_t get_number(const json_t *v)
{
	if (json_is_integer(v))
		return json_integer_value(v);
	return json_is_string(v) ? parse_number(json_string_value(v)) : -1;
}

static int load_node(struct reading *r, json_t *node)
{
	const json_t *id = json_object_get(node, "id"), *port = json_object_get(node, "port");
	const char *host = json_string_value(json_object_get(node, "host"));
	const char *address = json_string_value(json_object_get(node, "address"));
	char address_host[CONFIG_HOST_MAX + 1];
	uint16_t address_port;

	if (check_keys(r, node, "id, host, port, address") != 0)
		return RFS_ECONFIG;
	if (id != NULL && host != NULL && port != NULL && address == NULL)
		return add_node(r, get_number(id), host, get_number(port));
	if (id == NULL || host != NULL || port != NULL || address == NULL)
		return report(r, "a node must be an object with id, host and port, or with id and "
		                 "address");
	if (config_parse_endpoint(address, address_host, &address_port) != 0)
		return report(r, "the address \"%s\" is not HOST:PORT", address);
	return add_node(r, get_number(id), address_host, address_port);
}

static int load_ms(struct reading *r, const json_t *v, int max, uint32_t *ms)
{
	double number = json_number_value(v); /* 0 if `v` is not a number */

	if (number < 1 || number > max)
		return report(r, "must be a number of milliseconds from 1 to %d", max);
	*ms = (uint32_t)number;
	return 0;
}

/* Read the range of election timeouts. If `v` is a single number N, the range is from N to 2 * N. */
static int load_election_timeout(struct reading *r, const json_t *v)
{
	struct config *cfg = &r->cfg;
	const json_t *min = json_is_array(v) ? json_array_get(v, 0) : json_object_get(v, "min");
	const json_t *max = json_is_array(v) ? json_array_get(v, 1) : json_object_get(v, "max");
	int rc;

	set_place(r, "election_timeout_ms");
	if (json_is_number(v)) {
		rc = load_ms(r, v, TIMEOUT_MS_MAX / 2, &cfg->election_min_ms);
		cfg->election_max_ms = cfg->election_min_ms * 2;
		return rc;
	}
	if (min == NULL || max == NULL || json_array_size(v) + json_object_size(v) != 2)
		return report(r, "must be a number, [min, max] or {\"min\": N, \"max\": N}");
	rc = load_ms(r, min, TIMEOUT_MS_MAX, &cfg->election_min_ms);
	if (rc == 0)
		rc = load_ms(r, max, TIMEOUT_MS_MAX, &cfg->election_max_ms);
	if (rc == 0 && cfg->election_min_ms > cfg->election_max_ms)
		rc = report(r, "min (%u) must not exceed max (%u)", cfg->election_min_ms,
		            cfg->election_max_ms);
	return rc;
}

/* Read the heartbeat interval, which must be shorter than the shortest election timeout. `v` is NULL if the file does
 * not set it. Then the default is used or, if the default is too long, a third of the shortest election timeout. */
static int load_heartbeat(struct reading *r, const json_t *v)
{
	struct config *cfg = &r->cfg;

	set_place(r, "heartbeat_interval_ms");
	if (v != NULL && load_ms(r, v, TIMEOUT_MS_MAX, &cfg->heartbeat_ms) != 0)
		return RFS_ECONFIG;
	if (v == NULL && cfg->heartbeat_ms >= cfg->election_min_ms)
		cfg->heartbeat_ms = (cfg->election_min_ms + 2) / 3;
	if (cfg->heartbeat_ms >= cfg->election_min_ms)
		return report(r, "%u ms must be less than the shortest election timeout, %u ms",
		              cfg->heartbeat_ms, cfg->election_min_ms);
	return 0;
}

/* Whether `text` can be written between the quotes of a TOML string as it is. */
static bool needs_no_escapes(const char *text)
{
	for (; *text != '\0'; text++)
		if ((unsigned char)*text < ' ' || *text == 0x7f || *text == '"' || *text == '\\')
			return false;
	return true;
}

/* Copy the string member `key` of `root` to `out`. If there is no such member, `out` is unchanged. */
static int load_text(struct reading *r, const json_t *root, const char *key, char *out, size_t size)
{
	const json_t *v = json_object_get(root, key);
	const char *text = json_string_value(v);

	set_place(r, "%s", key);
	if (v == NULL)
		return 0;
	if (text == NULL || text[0] == '\0' || strlen(text) >= size || !needs_no_escapes(text))
		return report(r,
		              "must be a string of 1 to %zu bytes, without quotes, backslashes or "
		              "control characters",
		              size - 1);
	memcpy(out, text, strlen(text) + 1);
	return 0;
}

static int load_cluster(struct reading *r, json_t *root)
{
	const json_t *nodes = json_object_get(root, "nodes");
	const json_t *election = json_object_get(root, "election_timeout_ms");
	struct config *cfg = &r->cfg;
	int rc;

	set_place(r, "the JSON text");
	if (!json_is_object(root))
		return report(r, "must be an object");
	rc = check_keys(r, root,
	                "nodes, election_timeout_ms, heartbeat_interval_ms, data_directory, name");
	if (rc == 0 && !json_is_array(nodes))
		rc = report(r, "must have \"nodes\", an array of objects with id, host and port");
	for (size_t i = 0; rc == 0 && i < json_array_size(nodes); i++) {
		set_place(r, "nodes[%zu]", i);
		rc = load_node(r, json_array_get(nodes, i));
	}
	if (rc == 0 && election != NULL)
		rc = load_election_timeout(r, election);
	if (rc == 0)
		rc = load_heartbeat(r, json_object_get(root, "heartbeat_interval_ms"));
	if (rc == 0)
		rc = load_text(r, root, "data_directory", cfg->data_directory,
		               sizeof(cfg->data_directory));
	if (rc == 0)
		rc = load_text(r, root, "name", cfg->name, sizeof(cfg->name));
	if (rc == 0 && !cert_word_ok(cfg->name))
		rc = report(r, "may contain only letters, digits, '.', '_' and '-'");
	return rc;
}

static int parse_json(struct reading *r, const char *text)
{
	json_error_t why;
	json_t *root = json_loads(text, JSON_REJECT_DUPLICATES, &why);
	int rc;

	if (root == NULL) {
		set_place(r, "line %d", why.line);
		return report(r, "%s", why.text);
	}
	rc = load_cluster(r, root);
	json_decref(root);
	return rc;
}

/* ---- reading the foreign file, and writing the cluster.toml ---- */

/* Read the file into `text`, which must hold FILE_BYTES_MAX + 2 bytes. After an error, `text` is empty. */
static int read_text(const char *path, char *text, struct rfs_err *err)
{
	const ssize_t len = files_read_start(path, text, FILE_BYTES_MAX + 2);

	if (len < 0)
		return rfs_err_set(err, RFS_ECONFIG, "%s: %s", path, rfs_strerror((int)len));
	if ((size_t)len <= FILE_BYTES_MAX && strlen(text) == (size_t)len)
		return 0;
	text[0] = '\0';
	return rfs_err_set(
	        err, RFS_ECONFIG,
	        "%s: not a cluster file: it contains NUL bytes, or is larger than %u bytes", path,
	        FILE_BYTES_MAX);
}

static void put_toml(const struct reading *r, struct buf *b)
{
	const struct config *cfg = &r->cfg;
	const char *slash = strrchr(r->path, '/'), *name = slash != NULL ? slash + 1 : r->path;

	buf_printf(b, "# From ");
	text_put_escaped(b, name, strlen(name));
	buf_printf(b, ", by 'raftctl config import'. cluster.toml(5) explains the settings.\n");
	if (r->has_id_zero)
		buf_printf(b, "# The ids in that file began with 0. Here they are one higher.\n");
	buf_printf(b, "\n[cluster]\nname = \"%s\"\ndata_directory = \"%s\"\n", cfg->name,
	           cfg->data_directory);
	buf_printf(b,
	           "\n[raft]\nelection_timeout_ms = { min = %u, max = %u }\n"
	           "heartbeat_interval_ms = %u\n",
	           cfg->election_min_ms, cfg->election_max_ms, cfg->heartbeat_ms);
	for (const struct config_node *n = cfg->nodes; n < cfg->nodes + cfg->n_nodes; n++)
		buf_printf(b, "\n[[node]]\nid = %" PRIu64 "\nhost = \"%s\"\nport = %u\n",
		           n->id + r->has_id_zero, n->host, n->port);
}

int foreign_config_convert(const char *path, struct buf *toml, size_t *n_nodes, struct rfs_err *err)
{
	struct reading *r = mem_zalloc(sizeof(*r));
	char *text = mem_alloc(FILE_BYTES_MAX + 2);
	int rc = read_text(path, text, err);
	char *start = text + (text_has_prefix(text, BOM) ? strlen(BOM) : 0);
	char first = start[strspn(start, " \t\r\n")];

	/* The defaults for settings that are missing from the file. Every release must convert the same input to the
	 * same settings. So the timeouts are hard-coded here, and not taken from the node's defaults, which may
	 * change. */
	r->cfg = (struct config){.name = "imported",
	                         .data_directory = "./data",
	                         .election_min_ms = 150,
	                         .election_max_ms = 300,
	                         .heartbeat_ms = 50};
	r->path = path;
	r->err = err;
	if (rc == 0)
		rc = first == '{' || first == '[' ? parse_json(r, start) : parse_lines(r, start);
	set_place(r, "nodes");
	if (rc == 0 && r->cfg.n_nodes == 0)
		rc = report(r, "none found. Each node needs a line such as: 1 127.0.0.1 7001");
	if (rc == 0) {
		put_toml(r, toml);
		*n_nodes = r->cfg.n_nodes;
	}
	free(text);
	free(r);
	return rc;
}
