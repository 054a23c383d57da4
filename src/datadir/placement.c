#include "placement.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/fsdir.h"
#include "../config/path_expand.h"
#include "../config/paths.h"
#include "paths.h"

static bool has_log(const char *parent, raft_id id, struct stat *st)
{
	char dir[DATADIR_PATH_MAX];

	return datadir_of_node(dir, sizeof(dir), parent, id) && datadir_has(dir, DATADIR_LOG) &&
	       stat(dir, st) == 0;
}

/* Fail if node `id` has data in `path`, and this is not the data that the node would use. `path` may be NULL. */
static int check_unused(const struct config *cfg, raft_id id, const char *path, struct rfs_err *err)
{
	char other[CONFIG_PATH_MAX];
	struct stat there, here;

	if (path == NULL || !config_path_as_written(cfg->path, path, other) ||
	    !has_log(other, id, &there))
		return 0;
	if (has_log(cfg->data_directory, id, &here) && here.st_dev == there.st_dev &&
	    here.st_ino == there.st_ino)
		return 0;
	return rfs_err_set(err, RFS_ECONFIG,
	                   "%s: data_directory = \"%s\" means %s, but node %" PRIu64
	                   " has data in %s. Write out the full path of the data to use",
	                   cfg->path, cfg->data_directory_text, cfg->data_directory, id, other);
}

/* Check the meanings that the setting has for this user, and for the owner of the cluster file, who may have run sudo. */
static int check_expansions(const struct config *cfg, raft_id id, struct rfs_err *err)
{
	char *path = path_expand(cfg->data_directory_text);
	int rc = check_unused(cfg, id, path, err);
	struct stat st;

	free(path);
	if (rc != 0 || stat(cfg->path, &st) != 0)
		return rc;
	path = path_expand_for(st.st_uid, cfg->data_directory_text);
	rc = check_unused(cfg, id, path, err);
	free(path);
	return rc;
}

static int refuse_unpinned(const struct config *cfg, const char *why, struct rfs_err *err)
{
	return rfs_err_set(
	        err, RFS_ECONFIG,
	        "%s: data_directory = \"%s\" depends on the user, and its meaning cannot "
	        "be recorded beside this file: %s. Write: data_directory = \"%s\"",
	        cfg->path, cfg->data_directory_text, why, cfg->data_directory);
}

static int create_pin(const struct config *cfg, struct rfs_err *err)
{
	char pin[CONFIG_PATH_MAX], pinned[CONFIG_PATH_MAX];

	if (!config_path_of_pin(cfg->path, cfg->data_directory_text, pin))
		return refuse_unpinned(cfg, rfs_strerror(-ENAMETOOLONG), err);
	if (symlink(cfg->data_directory, pin) == 0)
		return fsdir_sync_parent(pin, err);
	if (errno != EEXIST)
		return refuse_unpinned(cfg, rfs_strerror(-errno), err);
	if (!config_path_resolve_pinned(cfg->path, cfg->data_directory_text, pinned) ||
	    strcmp(pinned, cfg->data_directory) != 0)
		return refuse_unpinned(cfg, "another node has just recorded another directory",
		                       err);
	return 0;
}

int datadir_settle_placement(const struct config *cfg, raft_id id, struct rfs_err *err)
{
	const char *text = cfg->data_directory_text;
	char as_written[CONFIG_PATH_MAX];
	struct stat st;

	if (strpbrk(text, "~$") == NULL)
		return 0;
	if (!has_log(cfg->data_directory, id, &st) && check_expansions(cfg, id, err) != 0)
		return err->code;
	if (config_path_as_written(cfg->path, text, as_written) &&
	    strcmp(as_written, cfg->data_directory) == 0)
		return 0;
	/* An older release ignores the pin, and may have written newer data to the path as written. */
	if (check_unused(cfg, id, text, err) != 0)
		return err->code;
	return create_pin(cfg, err);
}
