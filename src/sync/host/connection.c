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

static void find_cluster_file(const struct ctl *ctl, char path[CONFIG_PATH_MAX])
{
	if (config_find(ctl->args.target.file, path, &(struct rfs_err){0}) != 0)
		path[0] = '\0';
}

int sync_connection_open(struct sync_connection *c, struct ctl *ctl, struct rfs_err *err)
{
	int rc;

	if (c->is_outdated && ctl->cluster->client != NULL) {
		ctl_warn(ctl, "the cluster file or the certificate was replaced; reconnecting");
		connection_close(ctl->connection);
	}
	if (ctl->cluster->client != NULL && c->reloaded_ms != 0)
		return 0;
	if (ctl->shell == NULL)
		ctl->connection->tls_settled = false;
	if ((rc = ctl_open(ctl, err)) != 0)
		return rc;
	*c = (struct sync_connection){.reloaded_ms = clock_mono_ms(),
	                              .connected_ms = clock_mono_ms()};
	find_cluster_file(ctl, c->cluster_file);
	c->opened = c->latest = hash_files(c, &ctl->connection->tls_files);
	return 0;
}

/* Whether sync can safely reconnect with the current cluster file and certificate. Returns false if one of these files
 * is missing or half-written, because the failed reconnect would make sync exit. Also returns false if config_find()
 * chooses a cluster file at a different path than before, because that file may describe another cluster. */
static bool are_files_usable(const struct sync_connection *c, struct ctl *ctl)
{
	struct ctl *second = ctl_new_second(ctl);
	char path[CONFIG_PATH_MAX];
	bool are_usable;

	second->args = ctl->args;
	find_cluster_file(ctl, path);
	are_usable =
	        strcmp(path, c->cluster_file) == 0 && ctl_open(second, &(struct rfs_err){0}) == 0;
	ctl_free_second(ctl, second);
	return are_usable;
}

static bool needs_new_client(struct sync_connection *c, struct ctl *ctl, uint64_t now_ms)
{
	const struct connection_files before = c->latest;
	struct client_info info;

	client_get_info(ctl->cluster->client, &info);
	if (info.connected)
		c->connected_ms = now_ms;
	c->latest = hash_files(c, &ctl->connection->tls_files);
	if (c->latest.identity != before.identity || c->latest.renewable != before.renewable)
		return false; /* a file has just changed, and may be incomplete; check again later */
	return (c->latest.identity != c->opened.identity ||
	        (c->latest.renewable != c->opened.renewable &&
	         now_ms >= c->connected_ms + OUTAGE_MS)) &&
	       are_files_usable(c, ctl);
}

static void reload_certificate(struct tls_context *tls)
{
	if (tls_managed_roster(tls) != NULL)
		tls_managed_sync(tls);
	else
		(void)tls_context_reload(tls, &(struct rfs_err){0});
}

bool sync_connection_refresh(struct sync_connection *c, struct ctl *ctl)
{
	const uint64_t now_ms = clock_mono_ms();

	/* Never replace the connection if sync runs in raftctl's interactive shell, because the shell manages the
	 * connection. */
	if (ctl->shell == NULL && now_ms >= c->inspected_ms + INSPECT_MS) {
		c->inspected_ms = now_ms;
		c->is_outdated = needs_new_client(c, ctl, now_ms);
	}
	if (ctl->connection->tls != NULL && !c->is_outdated &&
	    now_ms >= c->reloaded_ms + RELOAD_MS) {
		c->reloaded_ms = now_ms;
		reload_certificate(ctl->connection->tls);
	}
	return c->is_outdated;
}
