/* Finds the nodes of this host, and gathers everything that could keep one of them from running. */
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/files.h"
#include "../../base/network/listen.h"
#include "../../base/network/local_host.h"
#include "../../base/log.h"
#include "../../datadir/paths.h"
#include "../../base/process/probe.h"
#include "../../host/state/host_offer.h"
#include "gather.h"

/* The number of syncs that the disk test measures. Only the fastest one is used, because other programs can delay any
 * single sync. */
#define SYNCS_MAX 5u

/* ---- finding the nodes of this host ---- */

static struct node_facts *add_own_node(struct facts *f, const struct config_node *at)
{
	struct node_facts *node = &f->nodes[f->n_nodes++];

	node->at = *at;
	(void)datadir_of_node(node->data_dir, sizeof(node->data_dir), f->cfg.data_directory,
	                      at->id);
	return node;
}

/* Identify this host's node by its data. This is the fallback if the host has none of the addresses in the cluster
 * file. If the host has the data of exactly one node, assume that it runs that node, and that its address has
 * changed. */
static void find_node_by_data(struct facts *f)
{
	const struct config_node *found = NULL;
	char dir[FACTS_PATH_MAX];
	size_t n = 0;

	for (const struct config_node *at = f->cfg.nodes; at < f->cfg.nodes + f->cfg.n_nodes;
	     at++) {
		if (datadir_of_node(dir, sizeof(dir), f->cfg.data_directory, at->id) &&
		    datadir_has(dir, DATADIR_LOG)) {
			found = at;
			n++;
		}
	}
	if (n == 1)
		add_own_node(f, found)->lacks_address = true;
}

void gather_own_nodes(struct facts *f)
{
	bool is_managed = facts_is_managed(f);

	for (const struct config_node *at = f->cfg.nodes; at < f->cfg.nodes + f->cfg.n_nodes; at++)
		if (is_managed ? at->id == f->cfg.own_id
		               : at->is_local || local_host_is(config_listen_host(at), NULL))
			(void)add_own_node(f, at);
	if (f->n_nodes == 0 && !is_managed)
		find_node_by_data(f);
}

/* ---- the lock file ---- */

static int probe_lock(const void *dir, void *state)
{
	return datadir_probe_lock(dir, state);
}

void gather_lock(struct node_facts *node, uint64_t timeout_ms)
{
	const struct datadir_lock_state before = node->lock;

	if (node->lock_code == -ETIMEDOUT)
		return;
	node->lock_code =
	        probe_run(node->data_dir, &node->lock, sizeof(node->lock), timeout_ms, probe_lock);
	node->starts += before.pid != 0 && node->lock.pid != before.pid;
	/* Each start of the node erases the failure that is recorded in its lock file. Keep the one that was read
	 * earlier, because the node may be about to fail in the same way. */
	if (node->lock.failure.code == 0)
		node->lock.failure = before.failure;
}

static bool is_paused(long pid)
{
	char path[64], text[256];
	const char *name_end;

	(void)snprintf(path, sizeof(path), "/proc/%ld/stat", pid);
	(void)files_read_start(path, text, sizeof(text));
	name_end = strrchr(text, ')');
	return name_end != NULL && strncmp(name_end, ") T", 3) == 0;
}

/* ---- the user and the owners ---- */

static void gather_user(const struct facts *f, struct node_facts *node)
{
	char name[HOST_PROPERTY_BYTES];
	const struct passwd *user = NULL;
	struct rfs_err err = {0};

	node->user = node->lock_code == 0 && !f->has_record ? node->lock.owner : f->user;
	if (f->has_services && (f->has_record || !node->lock.is_held) &&
	    host_get_unit_property(node->unit.name, "User", name, &err) == 0)
		user = getpwnam(name); // NOLINT(concurrency-mt-unsafe): only this thread calls it
	if (user == NULL)
		user = getpwuid(node->user); // NOLINT(concurrency-mt-unsafe): the same
	if (user == NULL)
		return;
	node->user = user->pw_uid;
	if (node->user != f->user)
		(void)snprintf(node->user_name, sizeof(node->user_name), "%s", user->pw_name);
}

static int probe_owners(const void *subject, void *foreign_file)
{
	const struct node_facts *node = subject;
	char *const top[] = {(char *)node->data_dir, NULL};
	FTS *tree = fts_open(top, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_XDEV, NULL);
	const FTSENT *e;

	while (tree != NULL && (e = fts_read(tree)) != NULL) {
		if ((e->fts_info == FTS_F || e->fts_info == FTS_D) &&
		    e->fts_statp->st_uid != node->user && strcmp(e->fts_name, "lost+found") != 0) {
			(void)snprintf(foreign_file, FACTS_PATH_MAX, "%s", e->fts_path);
			break;
		}
	}
	return 0;
}

static void gather_owners(const struct facts *f, struct node_facts *node, uint64_t timeout_ms)
{
	struct stat st;

	if (node->user == 0)
		return;
	(void)probe_run(node, node->foreign_file, sizeof(node->foreign_file), timeout_ms,
	                probe_owners);
	if (f->has_record && stat(f->host.data_dir, &st) == 0 && st.st_uid != node->user)
		(void)snprintf(node->foreign_file, sizeof(node->foreign_file), "%s",
		               f->host.data_dir);
}

/* ---- addresses ---- */

/* Returns a port that the node needs but another program is using, or 0.
 *
 * A node in a restart loop briefly holds its own ports: it opens one after the other, until it fails at the busy one.
 * So test the ports in the reverse order, to find the busy one before any that the node holds. */
static uint16_t find_busy_port(const struct config_node *at, bool has_failed)
{
	if (listen_try(config_listen_host(at), config_listen_port(at), NULL) == -EADDRINUSE)
		return config_listen_port(at);
	if (at->api_port != 0 && listen_try(at->api_host, at->api_port, NULL) == -EADDRINUSE)
		return at->api_port;
	/* Test the port of the status page only if the node has exited with EADDRINUSE. In a cluster that
	 * `raftctl init` has set up, a node runs even if this port is busy (node/web.c). */
	if (has_failed && at->metrics_port != 0 &&
	    listen_try(at->metrics_host, at->metrics_port, NULL) == -EADDRINUSE)
		return at->metrics_port;
	return 0;
}

static void gather_addresses(struct node_facts *node)
{
	bool has_failed = node->lock.failure.code == -EADDRINUSE;

	node->lacks_address = listen_probe(config_listen_host(&node->at)) == -EADDRNOTAVAIL;
	if (has_failed || (node->lock_code == 0 && !node->lock.is_held))
		node->busy_port = find_busy_port(&node->at, has_failed);
}

/* ---- the disk ---- */

static int probe_disk(const void *dir, void *result)
{
	static const char block[4096] = {1};
	struct disk_facts *f = result;
	struct statvfs fs;
	int fd;

	if (statvfs(dir, &fs) != 0)
		return -errno;
	f->free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	f->total_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
	/* The file has no name, so it disappears when this process exits. */
	fd = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	for (; f->syncs < SYNCS_MAX; f->syncs++) {
		uint64_t began_ns = clock_mono_ns();
		double ms;

		if (pwrite(fd, block, sizeof(block), 0) < 0 || fdatasync(fd) != 0)
			return -errno;
		ms = (double)(clock_mono_ns() - began_ns) / 1e6;
		if (f->syncs == 0 || ms < f->fastest_sync_ms)
			f->fastest_sync_ms = ms;
	}
	return 0;
}

static int probe_fence(const void *dir, void *fence)
{
	*(struct fence_facts *)fence = fence_facts_read(dir);
	return 0;
}

static int probe_only_copy(const void *dir, void *answer)
{
	*(bool *)answer = host_may_have_only_copy(dir);
	return 0;
}

/* Whether `raftctl cluster start` started node `id`, but is no longer running: the node's log file exists, and
 * supervisor.pid does not. local/cluster.h describes these files. */
static bool is_of_stopped_cluster(const struct facts *f, raft_id id)
{
	char log[FACTS_PATH_MAX], pid[FACTS_PATH_MAX];

	(void)snprintf(log, sizeof(log), "%s/raftd-%llu.log", f->cfg.data_directory, ull(id));
	(void)snprintf(pid, sizeof(pid), "%s/supervisor.pid", f->cfg.data_directory);
	return !f->has_record && !f->has_services && access(log, F_OK) == 0 &&
	       access(pid, F_OK) != 0;
}

void gather_node(const struct facts *f, struct node_facts *node, uint64_t timeout_ms)
{
	(void)snprintf(node->unit.name, sizeof(node->unit.name), HOST_NODE_UNIT "%llu.service",
	               ull(node->at.id));
	if (f->has_services)
		gather_unit(&node->unit);
	node->is_paused = node->lock.is_held && is_paused(node->lock.pid);
	node->is_of_stopped_cluster = node->lock_code == 0 && is_of_stopped_cluster(f, node->at.id);
	node->has_temporary_address = listen_is_temporary(node->at.host) ||
	                              listen_is_temporary(config_listen_host(&node->at));
	gather_user(f, node);
	gather_owners(f, node, timeout_ms);
	if (node->lock_code == 0)
		(void)probe_run(node->data_dir, &node->fence, sizeof(node->fence), timeout_ms,
		                probe_fence);
	if (node->lock_code == 0 && f->has_record)
		(void)probe_run(node->data_dir, &node->may_have_only_copy, sizeof(bool), timeout_ms,
		                probe_only_copy);
	if (facts_answer_of(f, node->at.id) == NULL)
		gather_addresses(node);
	node->disk.code =
	        probe_run(node->data_dir, &node->disk, sizeof(node->disk), timeout_ms, probe_disk);
	if (node->disk.total_bytes != 0)
		gather_file_system(node, timeout_ms);
}
