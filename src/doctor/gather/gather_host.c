/* Gathers how this host was set up: its host.json, its cluster file, and what runs its programs. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>
#include "../../base/files.h"
#include "../../base/fsdir.h"
#include "../../tls/host_files.h"
#include "../../host/state/host.h"
#include "../../host/programs/host_runner.h"
#include "gather.h"

void gather_unit(struct unit_facts *unit)
{
	char restarts[HOST_PROPERTY_BYTES];

	if (host_get_unit_property(unit->name, "SubState", unit->state, &unit->err) == 0 &&
	    host_get_unit_property(unit->name, "UnitFileState", unit->at_boot, &unit->err) == 0 &&
	    host_get_unit_property(unit->name, "NRestarts", restarts, &unit->err) == 0)
		unit->restarts = strtoul(restarts, NULL, 10);
}

/* Whether another raftctl command, such as join, currently holds the lock on this host's data directory. */
static bool is_locked(const struct host *h)
{
	SCOPED(files_close) int fd = open(h->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

/* Load host.json, which `raftctl init` and `raftctl join` write next to the cluster file. */
static void gather_record(struct facts *f, const char *dir)
{
	char path[PATH_MAX];
	int rc = host_load(&f->host, dir, &f->record_err);

	(void)snprintf(f->record_dir, sizeof(f->record_dir), "%s", dir);
	if (rc == -ENOENT)
		f->record_err = (struct rfs_err){0};
	if (rc != 0) {
		f->has_services =
		        strcmp(dir, HOST_ETC_DIR) == 0 && access("/run/systemd/system", F_OK) == 0;
		return;
	}
	f->has_record = true;
	f->has_services = !f->host.foreground;
	f->is_being_changed = is_locked(&f->host);
	f->is_rejoining = access(host_data_path(&f->host, HOST_REJOIN_MARK, path), F_OK) == 0;
	(void)host_data_path(&f->host, HOST_TLS_DIR "/" HOST_KEY_FILE, path);
	f->lacks_key = access(path, F_OK) != 0 && errno == ENOENT;
}

/* Whether this machine has the data of a node that runs inside a raftfs process (`raftfs --id N`). Such a node needs no
 * cluster file. */
static bool has_embedded_node(void)
{
	char dir[CONFIG_PATH_MAX], path[FACTS_PATH_MAX];

	if (config_embedded_dir(dir, NULL) != 0)
		return false;
	(void)snprintf(path, sizeof(path), "%s/endpoint", dir);
	return access(path, F_OK) == 0;
}

static void gather_without_file(struct facts *f, const struct connection_target *target)
{
	bool has_default = f->config_err.code == -ENOENT;

	f->config_path[0] = '\0';
	if (has_default && (target->n_endpoints > 0 || has_embedded_node()))
		f->config_err = (struct rfs_err){0};
	else if (target->data_dir != NULL || has_default)
		gather_record(f, target->data_dir != NULL ? target->data_dir : HOST_ETC_DIR);
}

static void gather_files(struct facts *f, const struct connection_target *target)
{
	char real[PATH_MAX], dir[PATH_MAX];

	if (config_find(target->file, f->config_path, &f->config_err) != 0) {
		gather_without_file(f, target);
		return;
	}
	if (realpath(f->config_path, real) != NULL && fsdir_parent(real, dir) == 0)
		gather_record(f, dir);
	if (config_load(&f->cfg, f->config_path, &f->config_err) == 0)
		(void)config_tls_override(&f->cfg, &target->tls, &f->config_err);
}

/* Decide whether this host may have lost its host.json or its cluster file. If so, return true, and set `dir` to the
 * data directory that must be examined to find out. "" stands for the default directory. */
static bool find_data_dir(const struct facts *f, const struct connection_target *target,
                          char dir[PATH_MAX])
{
	// NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment
	const char *given = target->file != NULL ? target->file : getenv("RAFTFS_CLUSTER");

	if (f->config_err.code == 0)
		return !f->has_record && strcmp(basename(f->cfg.tls.managed), HOST_TLS_DIR) == 0 &&
		       fsdir_parent(f->cfg.tls.managed, dir) == 0 &&
		       (strcmp(f->record_dir, dir) == 0 ||
		        strcmp(f->record_dir, HOST_ETC_DIR) == 0);
	(void)snprintf(dir, PATH_MAX, "%s", given != NULL ? given : "");
	if (given != NULL && strcmp(basename(given), HOST_CLUSTER_FILE) == 0)
		(void)fsdir_parent(given, dir);
	if (strcmp(dir, HOST_ETC_DIR) == 0)
		dir[0] = '\0';
	return given != NULL || f->config_path[0] == '\0';
}

static bool has_damaged_roster(const struct host *h)
{
	struct rfs_err err = {0};
	char dir[PATH_MAX];
	struct roster r;

	if (host_files_read_roster(host_data_path(h, HOST_TLS_DIR, dir), &r, &err) != 0)
		return err.code != -EACCES;
	roster_free(&r);
	return false;
}

void gather_host(struct facts *f, const struct connection_target *target)
{
	char dir[PATH_MAX];

	gather_files(f, target);
	if (find_data_dir(f, target, dir))
		f->loss = host_find_loss(&f->host, dir[0] != '\0' ? dir : NULL);
	if (f->has_record || f->loss != HOST_LOST_NOTHING)
		f->is_supervised = f->host.foreground && host_is_supervised(&f->host);
	f->origin = host_origin_of(&f->host);
	f->has_damaged_roster =
	        f->has_record && f->config_err.code == RFS_ECONFIG && has_damaged_roster(&f->host);
}
