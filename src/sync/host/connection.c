#include "connection.h"

#include <string.h>
#include <sys/stat.h>
#include <xxhash.h>
#include "../../base/clock.h"
#include "../../base/files.h"
#include "../../tls/host_files.h"
#include "../../tls/managed.h"

#define INSPECT_MS 1000u
#define RELOAD_MS  30000u
/* If the client stays disconnected this long, assume an outage, and not just a leader election. */
#define OUTAGE_MS    3000u
#define HASHED_BYTES 65536u

static uint64_t hash_contents(const char *path, uint64_t seed)
{
	char text[HASHED_BYTES];
	struct stat st;
	const ssize_t n = stat(path, &st) == 0 && S_ISREG(st.st_mode)
	                          ? files_read_start(path, text, sizeof(text))
	                          : 0;

	return n > 0 ? XXH3_64bits_withSeed(text, (size_t)n, seed) : seed;
}

static uint64_t hash_host_file(const char *dir, const char *name, uint64_t seed)
{
	char path[TLS_PATH_MAX];

	return dir[0] != '\0' && host_files_path(dir, name, path, NULL) == 0
	               ? hash_contents(path, seed)
	               : seed;
}

static struct connection_files hash_files(const struct sync_connection *c,
                                          const struct config_tls *tls)
{
	struct connection_files f = {hash_contents(c->cluster_file, 0), hash_contents(tls->ca, 0)};

	f.identity = hash_host_file(tls->managed, HOST_KEY_FILE, f.identity);
	f.renewable = hash_contents(tls->client_cert, f.renewable);
	f.renewable = hash_host_file(tls->managed, HOST_ROSTER_FILE, f.renewable);
	f.renewable = hash_host_file(tls->managed, HOST_CONTACTS_FILE, f.renewable);
	return f;
}

static void find_cluster_file(const struct sync_caller *caller, char path[CONFIG_PATH_MAX])
{
	if (config_find(caller->target->file, path, &(struct rfs_err){0}) != 0)
		path[0] = '\0';
}

int sync_connection_open(struct sync_connection *c, const struct sync_caller *caller,
                         struct rfs_err *err)
{
	struct connection *connection = caller->connection;
	int rc;

	if (c->is_outdated && connection_is_open(connection)) {
		dialog_warn(caller->dialog,
		            "the cluster file or the certificate was replaced; reconnecting");
		connection_close(connection);
	}
	if (connection_is_open(connection) && c->reloaded_ms != 0)
		return 0;
	if (!caller->shares_connection)
		connection->tls_settled = false;
	if (!connection_is_open(connection) &&
	    (rc = connection_open(connection, caller->target, err)) != 0)
		return rc;
	*c = (struct sync_connection){.reloaded_ms = clock_mono_ms(),
	                              .connected_ms = clock_mono_ms()};
	find_cluster_file(caller, c->cluster_file);
	c->opened = c->latest = hash_files(c, &caller->connection->tls_files);
	return 0;
}

/* Whether sync can safely reconnect with the current cluster file and certificate. Returns false if one of these files
 * is missing or half-written, because the failed reconnect would make sync exit. Also returns false if config_find()
 * chooses a cluster file at a different path than before, because that file may describe another cluster. */
static bool are_files_usable(const struct sync_connection *c, const struct sync_caller *caller)
{
	struct connection *trial = connection_new(0, caller->dialog);
	char path[CONFIG_PATH_MAX];
	bool are_usable;

	find_cluster_file(caller, path);
	are_usable = strcmp(path, c->cluster_file) == 0 &&
	             connection_open(trial, caller->target, &(struct rfs_err){0}) == 0;
	connection_free(trial);
	return are_usable;
}

static bool needs_new_client(struct sync_connection *c, const struct sync_caller *caller,
                             uint64_t now_ms)
{
	const struct connection_files before = c->latest;
	struct client_info info;

	client_get_info(caller->connection->cluster.client, &info);
	if (info.connected)
		c->connected_ms = now_ms;
	c->latest = hash_files(c, &caller->connection->tls_files);
	if (c->latest.identity != before.identity || c->latest.renewable != before.renewable)
		return false; /* a file has just changed, and may be incomplete; check again later */
	return (c->latest.identity != c->opened.identity ||
	        (c->latest.renewable != c->opened.renewable &&
	         now_ms >= c->connected_ms + OUTAGE_MS)) &&
	       are_files_usable(c, caller);
}

static void reload_certificate(struct tls_context *tls)
{
	if (tls_managed_roster(tls) != NULL)
		tls_managed_sync(tls);
	else
		(void)tls_context_reload(tls, &(struct rfs_err){0});
}

bool sync_connection_refresh(struct sync_connection *c, const struct sync_caller *caller)
{
	const uint64_t now_ms = clock_mono_ms();

	if (!caller->shares_connection && now_ms >= c->inspected_ms + INSPECT_MS) {
		c->inspected_ms = now_ms;
		c->is_outdated = needs_new_client(c, caller, now_ms);
	}
	if (caller->connection->tls != NULL && !c->is_outdated &&
	    now_ms >= c->reloaded_ms + RELOAD_MS) {
		c->reloaded_ms = now_ms;
		reload_certificate(caller->connection->tls);
	}
	return c->is_outdated;
}
