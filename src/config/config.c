/* Reads cluster.toml. Unknown keys and wrong values are errors, never ignored: otherwise nodes
 * could run with different settings because of a typing mistake. */
#include "config.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include "../../vendor/toml/toml.h"
#include "../base/buf.h"
#include "../base/check.h"
#include "../base/files.h"
#include "../base/network/listen.h"
#include "../base/mem.h"
#include "../model/op.h"
#include "page_address.h"
#include "paths.h"
#include "slips.h"
#include "unit.h"

#define FILE_BYTES_MAX  (1u << 20)
#define ELECTION_MS_MAX 60000

/* Default timeouts, from measurements: docs/reference/performance.md, "Election timeouts". */
#define ELECTION_MIN_MS_DEFAULT 500
#define ELECTION_MAX_MS_DEFAULT 1000
#define HEARTBEAT_MS_DEFAULT    100

static const struct config defaults = {
        .protocol_version_max = FS_VERSION_MAX,
        .election_min_ms = ELECTION_MIN_MS_DEFAULT,
        .election_max_ms = ELECTION_MAX_MS_DEFAULT,
        .heartbeat_ms = HEARTBEAT_MS_DEFAULT,
        .session_timeout_ms = 10000,
        .keep_bytes = 32 << 20,
        .keep_entries = 100000,
        .check_interval_s = 24 * 3600,
        .events_bytes = 128 << 20,
        .key_mode = 0600,
        .key_uid = CONFIG_NO_ID,
        .key_gid = CONFIG_NO_ID,
};

#define KEYS_MAX 48u

struct loader {
	struct config cfg;
	struct config_node node;               /* the [[node]] that is being read */
	char advertise[CONFIG_ENDPOINT_BYTES]; /* of `node` */
	char tls_mode[16], key_mode[16];

	const char *path;
	struct rfs_err *err;
	unsigned lines[KEYS_MAX]; /* for each of keys[], the line that sets it; 0: none */
	unsigned node_lines[CONFIG_NODES_MAX]; /* line number of each [[node]] */
};

/* ---- the keys of the cluster file ---- */

struct key {
	const char *name; /* such as "cluster.name" */
	enum toml_type type;
	size_t at, size;     /* offset and size of the value in struct loader */
	int64_t min, max;    /* range of an integer; max 0: the newest protocol version */
	const char *example; /* for the error if the key is missing; NULL: it is optional */
	bool is_path;        /* the value is a path */
	enum unit unit;
};

/* clang-format off */
#define KEY(full_name, t, member, ...)                                                             \
	{.name = (full_name), .type = (t), .at = offsetof(struct loader, member),                  \
	 .size = sizeof(((struct loader *)0)->member), __VA_ARGS__}
#define INTEGER(full_name, member, least, most, ...)                                               \
	KEY(full_name, TOML_INTEGER, member, .min = (least), .max = (most), __VA_ARGS__)
#define SIZE(...)                    INTEGER(__VA_ARGS__, .unit = UNIT_BYTES)
#define MILLISECONDS(...)            INTEGER(__VA_ARGS__, .unit = UNIT_MS)
#define SECONDS(...)                 INTEGER(__VA_ARGS__, .unit = UNIT_SECONDS)
#define TEXT(full_name, member, ...) KEY(full_name, TOML_STRING, member, __VA_ARGS__)
#define PATH(full_name, member, ...) TEXT(full_name, member, .is_path = true, __VA_ARGS__)
#define SWITCH(full_name, member)    KEY(full_name, TOML_BOOLEAN, member)
#define TABLE(full_name)             {.name = (full_name), .type = TOML_TABLE}

static const struct key keys[] = {
	TABLE("cluster"),
	TEXT("cluster.name", cfg.name, .example = "[cluster] name = \"demo\""),
	TEXT("cluster.data_directory", cfg.data_directory_text),
	INTEGER("cluster.protocol_version_max", cfg.protocol_version_max, FS_VERSION_MIN, 0),
	SIZE("cluster.quota_bytes", cfg.quota_bytes, 1, INT64_MAX),
	SIZE("cluster.memory_bytes", cfg.memory_bytes, 8 << 20, 1LL << 40),
	SECONDS("cluster.check_interval_s", cfg.check_interval_s, 0, 365 * 24 * 3600),
	TABLE("raft"),
	TABLE("raft.election_timeout_ms"),
	MILLISECONDS("raft.election_timeout_ms.min", cfg.election_min_ms, 1, ELECTION_MS_MAX,
	             .example = "election_timeout_ms = { min = 500, max = 1000 }"),
	MILLISECONDS("raft.election_timeout_ms.max", cfg.election_max_ms, 1, ELECTION_MS_MAX,
	             .example = "election_timeout_ms = { min = 500, max = 1000 }"),
	MILLISECONDS("raft.heartbeat_interval_ms", cfg.heartbeat_ms, 1, ELECTION_MS_MAX),
	TABLE("client"),
	MILLISECONDS("client.session_timeout_ms", cfg.session_timeout_ms, 1000, 3600000),
	TABLE("log"),
	SIZE("log.keep_bytes", cfg.keep_bytes, 1 << 20, 1LL << 40),
	INTEGER("log.keep_entries", cfg.keep_entries, 1, 1000000000),
	TABLE("api"),
	SIZE("api.events_bytes", cfg.events_bytes, 8 << 20, 1LL << 32),
	TEXT("api.key_mode", key_mode),
	INTEGER("api.key_uid", cfg.key_uid, 0, CONFIG_NO_ID - 1),
	INTEGER("api.key_gid", cfg.key_gid, 0, CONFIG_NO_ID - 1),
	TABLE("debug"),
	SWITCH("debug.allow_suspend", cfg.allow_suspend),
	SWITCH("debug.core_dumps", cfg.core_dumps),
	TABLE("tls"),
	PATH("tls.ca", cfg.tls.ca),
	PATH("tls.cert", cfg.tls.cert),
	PATH("tls.key", cfg.tls.key),
	PATH("tls.client_cert", cfg.tls.client_cert),
	PATH("tls.client_key", cfg.tls.client_key),
	TEXT("tls.mode", tls_mode),
	PATH("tls.managed", cfg.tls.managed),
	{.name = "node", .type = TOML_ARRAY},
	INTEGER("node.id", node.id, 1, INT32_MAX, .example = "id = 1"),
	TEXT("node.host", node.host, .example = "host = \"127.0.0.1\""),
	INTEGER("node.port", node.port, 1, UINT16_MAX, .example = "port = 7001"),
	TEXT("node.advertise", advertise),
	SWITCH("node.witness", node.is_witness),
	INTEGER("node.metrics_port", node.metrics_port, 0, UINT16_MAX),
	TEXT("node.metrics_host", node.metrics_host),
	INTEGER("node.api_port", node.api_port, 1, UINT16_MAX),
	TEXT("node.api_host", node.api_host),
};
/* clang-format on */

#define N_KEYS (sizeof(keys) / sizeof(keys[0]))
static_assert(N_KEYS <= KEYS_MAX, "KEYS_MAX must not be below the number of keys[]");

/* Whether the key `name`, such as "tls.ca", is directly in `table`, such as "tls". "" is the top
 * level of the cluster file. */
static bool is_in_table(const char *name, const char *table)
{
	size_t n = strlen(table);

	if (strncmp(name, table, n) != 0 || (n > 0 && name[n] != '.'))
		return false;
	return strchr(name + (n > 0 ? n + 1 : 0), '.') == NULL;
}

static const struct key *find_key(const char *name)
{
	for (size_t i = 0; i < N_KEYS; i++)
		if (strcmp(keys[i].name, name) == 0)
			return &keys[i];
	return NULL;
}

static enum notation get_notation(const struct key *k)
{
	if (k == find_key("raft.election_timeout_ms"))
		return NOTATION_RANGE;
	if (k->type == TOML_STRING)
		return NOTATION_TEXT;
	if (k->type == TOML_BOOLEAN)
		return NOTATION_SWITCH;
	if (k->type != TOML_INTEGER)
		return NOTATION_OTHER;
	if (k->unit == UNIT_NONE)
		return NOTATION_NUMBER;
	return k->unit == UNIT_BYTES ? NOTATION_SIZE : NOTATION_TIME;
}

/* Such as "port" for node.port. */
static const char *get_short_name(const struct key *k)
{
	const char *dot = strrchr(k->name, '.');

	return dot != NULL ? dot + 1 : k->name;
}

static enum notation find_notation(const char *short_name)
{
	for (size_t i = 0; i < N_KEYS; i++)
		if (strcmp(get_short_name(&keys[i]), short_name) == 0)
			return get_notation(&keys[i]);
	return NOTATION_OTHER;
}

/* Number of the line that sets the key `name`; 0: the cluster file does not set it. */
static unsigned *line_of(struct loader *l, const char *name)
{
	const struct key *k = find_key(name);

	rfs_check(k != NULL);
	return &l->lines[k - keys];
}

/* ---- errors ---- */

/* Set an error message of the form "cluster.toml:12: raft.heartbeat_interval_ms: reason". */
__attribute__((format(printf, 4, 5))) static int report_line(struct loader *l, unsigned line,
                                                             const char *key, const char *fmt, ...)
{
	char reason[sizeof(l->err->msg)];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(reason, sizeof(reason), fmt, ap);
	va_end(ap);
	return rfs_err_set(l->err, RFS_ECONFIG, "%s:%u: %s: %s", l->path, line > 0 ? line : 1, key,
	                   reason);
}

/* Set an error message about a key of the cluster file, with its line number. */
#define report(l, key, ...) report_line((l), *line_of((l), (key)), (key), __VA_ARGS__)

static const char *type_name(enum toml_type type)
{
	switch (type) {
	case TOML_TABLE: return "a table";
	case TOML_ARRAY: return "an array";
	case TOML_STRING: return "a string";
	case TOML_INTEGER: return "a whole number";
	case TOML_FLOAT: return "a number with a fraction";
	case TOML_BOOLEAN: return "true or false";
	case TOML_OTHER: return "a date or a time";
	}
	return "something else";
}

static int report_unknown(struct loader *l, unsigned line, const char *name, const char *table)
{
	char list[256] = "";
	size_t used = 0, skip = table[0] != '\0' ? strlen(table) + 1 : 0;

	for (size_t i = 0; i < N_KEYS && used < sizeof(list); i++)
		if (is_in_table(keys[i].name, table))
			used += (size_t)snprintf(list + used, sizeof(list) - used, "%s%s",
			                         used > 0 ? ", " : "", keys[i].name + skip);
	return report_line(l, line, name, "unknown key; %skeys known here: %s",
	                   skip > 0 ? "" : "tables and ", list);
}

static bool holds_only_digits(const struct toml_node *string)
{
	size_t len;
	const char *text = toml_string(string, &len);

	return strspn(text, "0123456789") == len;
}

static int report_type(struct loader *l, const struct key *k, const struct toml_node *n)
{
	const enum toml_type type = toml_type_of(n);
	const char *wanted = k->type == TOML_INTEGER ? unit_describe(k->unit) : type_name(k->type);
	const char *advice = "";

	if (k->type == TOML_ARRAY)
		return report(l, k->name,
		              "the nodes must be written as [[node]], once for each node");
	if (get_notation(k) == NOTATION_RANGE)
		advice = "; for example: election_timeout_ms = { min = 500, max = 1000 }";
	else if (k->type == TOML_STRING && type != TOML_TABLE && type != TOML_ARRAY)
		advice = ". Put the value in quotes";
	else if (k->type == TOML_INTEGER && type == TOML_STRING && !holds_only_digits(n))
		advice = ". Write it in digits, without quotes or a unit";
	else if (k->type != TOML_TABLE && type == TOML_STRING)
		advice = ". Write it without quotes";
	return report(l, k->name, "must be %s, but is %s%s", wanted, type_name(type), advice);
}

/* Add to the error about `text` that it has a character which the reader cannot see or tell from another. */
static int mention_lookalike(struct loader *l, const char *text)
{
	const char *name = slips_name_lookalike(text);
	const struct rfs_err first = *l->err;

	if (name == NULL)
		return first.code;
	return rfs_err_set(l->err, first.code, "%s. The value contains %s", first.msg, name);
}

/* ---- values ---- */

static int load_string(struct loader *l, const struct key *k, const struct toml_node *n, char *to)
{
	size_t len;
	const char *text = toml_string(n, &len);

	if (len == 0)
		return report(l, k->name, "must not be empty");
	if (len >= k->size)
		return report(l, k->name, "the text must have at most %zu bytes, but has %zu",
		              k->size - 1, len);
	if (memchr(text, '\0', len) != NULL)
		return report(l, k->name, "the text must not contain a NUL byte");
	if (!k->is_path)
		memcpy(to, text, len + 1);
	else if (!config_path_resolve(l->cfg.path, text, to))
		return report(l, k->name, "the path is too long");
	return 0;
}

/* The newest protocol version that this program supports. Tests set an environment variable to add
 * a version that changes nothing. So they can move a running cluster to a newer version. */
static uint32_t newest_version(void)
{
	return getenv("RAFTFS_TEST_NEXT_VERSION") != NULL ? FS_VERSION_TEST : FS_VERSION_MAX;
}

bool config_pins_version(const struct config *cfg)
{
	return cfg->protocol_version_max != 0 && cfg->protocol_version_max < newest_version();
}

static int read_with_unit(struct loader *l, const struct key *k, const struct toml_node *n,
                          int64_t *v)
{
	size_t len;
	const char *text = toml_string(n, &len);
	uint64_t number;

	if (strlen(text) != len || !unit_parse(k->unit, text, &number)) {
		(void)report(l, k->name, "must be %s, but is \"%s\"", unit_describe(k->unit), text);
		return mention_lookalike(l, text);
	}
	if (number < (uint64_t)k->min || number > (uint64_t)k->max)
		return report(l, k->name, "must be %lld to %lld %s, but \"%s\" is %llu",
		              (long long)k->min, (long long)k->max, unit_name(k->unit), text,
		              (unsigned long long)number);
	*v = (int64_t)number;
	return 0;
}

static int load_integer(struct loader *l, const struct key *k, const struct toml_node *n, void *to)
{
	int64_t v = 0, max = k->max != 0 ? k->max : newest_version();

	if (!toml_integer(n, &v) && read_with_unit(l, k, n, &v) != 0)
		return l->err->code;
	/* The manuals of earlier releases advise a pin before an upgrade, so it may be left over. */
	if (to == &l->cfg.protocol_version_max && v < k->min)
		return report(l, k->name,
		              "this release cannot run with protocol version %lld. Remove the setting on "
		              "all hosts, or raise it to %lld",
		              (long long)v, (long long)k->min);
	if (v < k->min || v > max)
		return report(l, k->name, "the number must be %lld to %lld, but is %lld",
		              (long long)k->min, (long long)max, (long long)v);
	if (k->size == sizeof(uint16_t))
		*(uint16_t *)to = (uint16_t)v;
	else if (k->size == sizeof(uint32_t))
		*(uint32_t *)to = (uint32_t)v;
	else
		*(uint64_t *)to = (uint64_t)v;
	return 0;
}

static int load_nodes(struct loader *l, const struct toml_node *nodes);

static int check_required(struct loader *l, const char *table, unsigned line)
{
	for (size_t i = 0; i < N_KEYS; i++)
		if (keys[i].example != NULL && l->lines[i] == 0 && is_in_table(keys[i].name, table))
			return report_line(l, line, keys[i].name,
			                   "this key is missing; for example: %s", keys[i].example);
	return 0;
}

/* Load the values of a table in the cluster file. `name` "": the top level of the file. */
static int load_table(struct loader *l, const char *name, const struct toml_node *table)
{
	const struct toml_node *n;
	const char *key;
	unsigned line;
	int rc = 0;

	for (size_t i = 0; rc == 0 && (key = toml_key_at(table, i, &n, &line)) != NULL; i++) {
		const struct key *k;
		char full[128];
		void *to;

		(void)snprintf(full, sizeof(full), "%s%s%s", name, name[0] != '\0' ? "." : "", key);
		k = find_key(full);
		if (k == NULL || !is_in_table(full, name))
			return report_unknown(l, line, full, name);
		l->lines[k - keys] = line = toml_line(n);
		if (toml_type_of(n) != k->type &&
		    !(toml_type_of(n) == TOML_STRING && k->unit != UNIT_NONE))
			return report_type(l, k, n);
		to = (char *)l + k->at;
		if (k->type == TOML_TABLE)
			rc = load_table(l, k->name, n);
		else if (k->type == TOML_ARRAY)
			rc = load_nodes(l, n);
		else if (k->type == TOML_STRING)
			rc = load_string(l, k, n, to);
		else if (k->type == TOML_INTEGER)
			rc = load_integer(l, k, n, to);
		else
			rfs_check(toml_boolean(n, to));
	}
	return rc != 0 ? rc : check_required(l, name, toml_line(table));
}

/* ---- [[node]] ---- */

/* Returns the name of the setting in which node `n` uses this host and port, or NULL. */
static const char *find_port_key(const struct config_node *n, const char *host, uint16_t port)
{
	if (port == n->port && strcasecmp(host, n->host) == 0)
		return "port";
	if (port == n->metrics_port && strcasecmp(host, n->metrics_host) == 0)
		return "metrics_port";
	return port == n->api_port && strcasecmp(host, n->api_host) == 0 ? "api_port" : NULL;
}

/* Whether the file shows that two nodes run on one machine. */
static bool share_machine(const struct config_node *a, const struct config_node *b)
{
	/* No other machine can reach a node that announces a loopback address. */
	if (a->id == b->id || config_host_is_loopback(a->host) || config_host_is_loopback(b->host))
		return true;
	if (strcasecmp(a->host, b->host) != 0)
		return false;
	/* The machines behind one NAT router announce the same host. */
	return a->listen_port == 0 || b->listen_port == 0 ||
	       (strcasecmp(a->listen_host, b->listen_host) == 0 &&
	        a->listen_port != b->listen_port);
}

/* Whether `host`, as an address of node `n`, can exist on other machines too. Private addresses behind NAT can. */
static bool is_per_machine(const struct config_node *n, const char *host)
{
	return config_host_is_loopback(host) || config_host_is_any(host) ||
	       (n->listen_port != 0 && strcasecmp(host, n->host) != 0);
}

/* Check that no node uses this host and port of l->node yet, for any purpose. Compares the hosts as text: if
 * two names mean the same machine, the second node fails to start, because its port is used. */
static int check_address(struct loader *l, const char *key, const char *host, uint16_t port)
{
	char address[CONFIG_HOST_MAX + 16];

	for (size_t i = 0; i < l->cfg.n_nodes; i++) {
		const struct config_node *o = &l->cfg.nodes[i];
		const char *used_as = find_port_key(o, host, port);

		if (port == 0 || used_as == NULL)
			continue;
		if (!share_machine(o, &l->node) &&
		    (is_per_machine(o, host) || is_per_machine(&l->node, host)))
			continue;
		config_format_endpoint(host, port, address, sizeof(address));
		return report(l, key, "%s is already the %s of node %llu in line %u", address,
		              used_as, (unsigned long long)o->id, l->node_lines[i]);
	}
	return 0;
}

/* Add the ports one by one, so that each is also compared with the earlier ports of this node. */
static int append_node(struct loader *l, const struct config_node *n)
{
	struct config_node *added = &l->cfg.nodes[l->cfg.n_nodes];
	int rc = check_address(l, "node.port", n->host, n->port);

	*added = *n;
	added->metrics_port = added->api_port = 0;
	l->cfg.n_nodes++;
	if (rc == 0)
		rc = check_address(l, "node.metrics_port", n->metrics_host, n->metrics_port);
	added->metrics_port = n->metrics_port;
	if (rc == 0)
		rc = check_address(l, "node.api_port", n->api_host, n->api_port);
	added->api_port = n->api_port;
	return rc;
}

static int report_host(struct loader *l, const char *text)
{
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;

	if (config_parse_endpoint(text, host, &port) == 0)
		return report(l, "node.host",
		              "\"%s\" is not a host name or address, because it has a port. Write "
		              "host = \"%s\" and port = %u",
		              text, host, port);
	(void)report(l, "node.host",
	             "\"%s\" is not a host name or address to which other nodes can connect%s",
	             text, config_host_is_any(text) ? "; name one with advertise" : "");
	return mention_lookalike(l, text);
}

/* With `advertise`, the keys `host` and `port` only say where the node listens. */
static int take_addresses(struct loader *l, struct config_node *n)
{
	const bool advertises = *line_of(l, "node.advertise") != 0;
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port = n->port;

	if (!config_host_ok(n->host) && !(advertises && config_host_is_any(n->host)))
		return report_host(l, n->host);
	if (!advertises)
		return 0;
	if (config_parse_address(l->advertise, false, host, &port) != 0) {
		(void)report(l, "node.advertise",
		             "\"%s\" is not a HOST or HOST:PORT to which other nodes can connect",
		             l->advertise);
		return mention_lookalike(l, l->advertise);
	}
	config_set_announced(n, host, port);
	return 0;
}

static int add_node(struct loader *l, unsigned line)
{
	struct config_node *n = &l->node;
	const struct config_node *other = config_node_by_id(&l->cfg, n->id);

	if (take_addresses(l, n) != 0)
		return l->err->code;
	if (other != NULL)
		return report(l, "node.id", "%llu is already the id of the node in line %u",
		              (unsigned long long)n->id, l->node_lines[other - l->cfg.nodes]);
	if (n->metrics_host[0] != '\0' && *line_of(l, "node.metrics_port") == 0)
		return report(
		        l, "node.metrics_host",
		        "metrics_host also needs metrics_port; for example: metrics_port = 9001");
	if (n->metrics_host[0] == '\0')
		(void)snprintf(n->metrics_host, sizeof(n->metrics_host), "127.0.0.1");
	for (size_t i = 0; n->is_witness && i < l->cfg.n_nodes; i++)
		if (l->cfg.nodes[i].is_witness)
			return report(l, "node.witness",
			              "the node in line %u is already the witness, and a cluster "
			              "has only one",
			              l->node_lines[i]);
	if (n->is_witness && n->api_port != 0)
		return report(l, "node.api_port",
		              "a witness has no data, so it cannot serve etcd's API");
	if (n->api_host[0] != '\0' && n->api_port == 0)
		return report(l, "node.api_host",
		              "api_host also needs api_port; for example: api_port = 2379");
	if (n->api_host[0] == '\0')
		(void)snprintf(n->api_host, sizeof(n->api_host), "127.0.0.1");
	l->node_lines[l->cfg.n_nodes] = line;
	return append_node(l, n);
}

static int load_nodes(struct loader *l, const struct toml_node *nodes)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < toml_count(nodes); i++) {
		const struct toml_node *n = toml_at(nodes, i);

		if (i == CONFIG_NODES_MAX)
			return report_line(l, toml_line(n), "node", "more than %d nodes",
			                   CONFIG_NODES_MAX);
		if (toml_type_of(n) != TOML_TABLE)
			return report_line(l, toml_line(n), "node",
			                   "a node must be a table, but is %s",
			                   type_name(toml_type_of(n)));
		l->node = (struct config_node){0};
		for (size_t k = 0; k < N_KEYS; k++)
			if (is_in_table(keys[k].name, "node"))
				l->lines[k] = 0;
		rc = load_table(l, "node", n);
		if (rc == 0)
			rc = add_node(l, toml_line(n));
	}
	return rc;
}

/* ---- checks ---- */

static int check_pair(struct loader *l, const char *cert, const char *key)
{
	bool has_cert = *line_of(l, cert) != 0, has_key = *line_of(l, key) != 0;

	if (has_cert == has_key)
		return 0;
	return report(l, has_cert ? cert : key, "also needs %s", has_cert ? key : cert);
}

static int check_managed(struct loader *l)
{
	for (size_t i = 0; i < N_KEYS; i++)
		if (l->lines[i] != 0 && is_in_table(keys[i].name, "tls") &&
		    &keys[i] != find_key("tls.managed"))
			return report(l, keys[i].name,
			              "this setting cannot be used together with tls.managed");
	if (l->cfg.n_nodes > 1)
		return report_line(l, l->node_lines[1], "node",
		                   "with tls.managed, the file names only the node of this host. "
		                   "'raftctl join' adds other nodes");
	if (l->cfg.n_nodes == 1 && *line_of(l, "node.metrics_port") == 0)
		config_default_page(&l->cfg.nodes[0]);
	return config_tls_load_managed(&l->cfg, l->err);
}

static int check_tls(struct loader *l)
{
	struct config_tls *tls = &l->cfg.tls;

	tls->on = *line_of(l, "tls") != 0;
	if (tls->managed[0] != '\0')
		return check_managed(l);
	if (!tls->on) {
		config_tls_load_default(&l->cfg);
		return 0;
	}
	if (strcmp(l->tls_mode, "off") == 0) {
		*tls = (struct config_tls){.is_off = true};
		return 0;
	}
	if (tls->ca[0] == '\0')
		return report_line(l, *line_of(l, "tls"), "tls.ca",
		                   "this key is missing; for example: ca = \"tls/ca.pem\"");
	tls->optional = strcmp(l->tls_mode, "optional") == 0;
	if (l->tls_mode[0] != '\0' && !tls->optional && strcmp(l->tls_mode, "required") != 0) {
		(void)report(l, "tls.mode",
		             "the TLS mode must be \"required\", \"optional\" or \"off\", but is \"%s\"",
		             l->tls_mode);
		return mention_lookalike(l, l->tls_mode);
	}
	if (check_pair(l, "tls.cert", "tls.key") != 0)
		return l->err->code;
	return check_pair(l, "tls.client_cert", "tls.client_key");
}

static int check_timeouts(struct loader *l)
{
	struct config *cfg = &l->cfg;
	uint32_t third = (cfg->election_min_ms + 2) / 3;

	if (cfg->election_min_ms > cfg->election_max_ms)
		return report(l, "raft.election_timeout_ms",
		              "the shortest election timeout (min, %u ms) must not be above the "
		              "longest (max, %u ms)",
		              cfg->election_min_ms, cfg->election_max_ms);
	/* With the default interval, an election only begins after at least two lost heartbeats. */
	if (*line_of(l, "raft.heartbeat_interval_ms") == 0 && third < cfg->heartbeat_ms)
		cfg->heartbeat_ms = third;
	else if (cfg->heartbeat_ms >= cfg->election_min_ms)
		return report(l, "raft.heartbeat_interval_ms",
		              "the heartbeat interval of %u ms must be below "
		              "raft.election_timeout_ms.min, which is %u ms; otherwise "
		              "followers start elections although the leader is alive",
		              cfg->heartbeat_ms, cfg->election_min_ms);
	return 0;
}

/* The mode is a string, because the number 640 would not be octal. */
static int check_key_mode(struct loader *l)
{
	const char *text = l->key_mode;
	const unsigned long mode = strtoul(text, NULL, 8);

	if (text[0] == '\0')
		return 0;
	if (text[strspn(text, "01234567")] != '\0' || (mode & ~0066ul) != 0600)
		return report(l, "api.key_mode",
		              "the mode must be octal, let the owner read and write, and have no x "
		              "bits, such as \"0640\", but is \"%s\"",
		              text);
	l->cfg.key_mode = (uint32_t)mode;
	return 0;
}

static int check_cluster(struct loader *l)
{
	const char *data = l->cfg.data_directory_text;
	int rc = check_required(l, "cluster", 1); /* not checked yet if the file has no [cluster] */

	if (rc != 0)
		return rc;
	if (!cert_word_ok(l->cfg.name)) {
		(void)report(
		        l, "cluster.name",
		        "the cluster's name may contain only letters, digits, '.', '_' and '-'");
		return mention_lookalike(l, l->cfg.name);
	}
	if (l->cfg.n_nodes == 0 && l->cfg.tls.managed[0] == '\0')
		return report_line(l, 1, "node",
		                   "the file has no node; each node is a table: [[node]] with id = "
		                   "1, host = \"127.0.0.1\", port = 7001");
	if (!config_path_resolve_pinned(l->cfg.path, data[0] != '\0' ? data : "data",
	                                l->cfg.data_directory))
		return report(l, "cluster.data_directory", "the path is too long");
	return 0;
}

/* ---- the file ---- */

static int read_file(const char *path, struct buf *text, struct rfs_err *err)
{
	const size_t size = FILE_BYTES_MAX + 2;
	const ssize_t n = files_read_start(path, (char *)buf_reserve(text, size), size);

	if (n < 0)
		return rfs_err_set(err, (int)n, "%s: %s", path, rfs_strerror((int)n));
	text->len = (size_t)n;
	if (text->len > FILE_BYTES_MAX)
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "%s: the file is larger than %u bytes, so it cannot be a cluster file",
		        path, FILE_BYTES_MAX);
	return 0;
}

static int parse_file(const char *path, const struct buf *text, struct toml_doc **doc,
                      struct rfs_err *err)
{
	char *reason = NULL, *explanation;
	unsigned line = 0;

	if ((*doc = toml_parse((const char *)text->data, text->len, &reason, &line)) != NULL)
		return 0;
	explanation = slips_explain((const char *)text->data, text->len, &line, find_notation);
	if (explanation != NULL) {
		free(reason);
		reason = explanation;
	}
	(void)rfs_err_set(err, RFS_ECONFIG, "%s:%u: %s", path, line,
	                  reason != NULL ? reason : "not TOML");
	free(reason);
	return RFS_ECONFIG;
}

static void find_owner(struct config *cfg)
{
	struct stat st;

	if (stat(cfg->data_directory, &st) == 0 || stat(cfg->path, &st) == 0)
		cfg->owner = st.st_uid;
}

/* The address alone proves nothing, because machines in different networks have the same private
 * addresses. Names are not looked up, because that could block. */
static bool runs_here(const struct config *cfg, const struct config_node *n)
{
	char dir[CONFIG_PATH_MAX + 32];
	struct stat st;

	if (cfg->tls.managed[0] != '\0')
		return n->id == cfg->own_id;
	(void)snprintf(dir, sizeof(dir), "%s/%llu", cfg->data_directory, (unsigned long long)n->id);
	return stat(dir, &st) == 0 &&
	       (!listen_is_numeric(n->listen_host) || listen_probe(n->listen_host) == 0);
}

static void find_local_nodes(struct config *cfg)
{
	for (struct config_node *n = cfg->nodes; n < cfg->nodes + cfg->n_nodes; n++)
		n->is_local = n->listen_port != 0 && runs_here(cfg, n);
}

int config_load(struct config *cfg, const char *path, struct rfs_err *err)
{
	struct loader *l;
	struct toml_doc *doc = NULL;
	SCOPED(buf_free) struct buf text = {0};
	int rc = read_file(path, &text, err);

	if (rc == 0)
		rc = parse_file(path, &text, &doc, err);
	if (rc != 0)
		return rc;
	l = mem_zalloc(sizeof(*l));
	l->path = path;
	l->err = err;
	l->cfg = defaults;
	l->cfg.protocol_version_max = newest_version();
	rc = config_absolute(path, l->cfg.path, err);
	if (rc == 0)
		rc = load_table(l, "", toml_root(doc));
	if (rc == 0)
		rc = check_cluster(l);
	if (rc == 0)
		rc = check_timeouts(l);
	if (rc == 0)
		rc = check_key_mode(l);
	if (rc == 0)
		rc = check_tls(l);
	if (rc == 0) {
		*cfg = l->cfg;
		find_owner(cfg);
		find_local_nodes(cfg);
	}
	free(l);
	toml_free(doc);
	return rc;
}

void config_single(struct config *cfg, const char *dir, uint16_t port)
{
	*cfg = defaults;
	cfg->nodes[cfg->n_nodes++] =
	        (struct config_node){.id = 1, .host = "127.0.0.1", .port = port};
	(void)snprintf(cfg->name, sizeof(cfg->name), "local");
	(void)snprintf(cfg->data_directory, sizeof(cfg->data_directory), "%s", dir);
}

const struct config_node *config_node_by_id(const struct config *cfg, raft_id id)
{
	for (size_t i = 0; i < cfg->n_nodes; i++)
		if (cfg->nodes[i].id == id)
			return &cfg->nodes[i];
	return NULL;
}

size_t config_get_all_nodes(const struct config *cfg, struct config_node *out, size_t max)
{
	size_t n = 0;

	for (; n < max && n < cfg->n_nodes + cfg->n_contacts; n++)
		out[n] = n < cfg->n_nodes ? cfg->nodes[n] : cfg->contacts[n - cfg->n_nodes];
	return n;
}
