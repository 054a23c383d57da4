/* What all parts of this folder use: choices, errors, paths and files. */
#include "host.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../base/log.h"
#include "../../datadir/paths.h"

/* ---- choices and errors ---- */

int host_parse_number(const char *option, const char *text, uint64_t min, uint64_t max,
                      uint64_t *out, struct rfs_err *err)
{
	if (text == NULL || (text_to_number(text, out) && *out >= min && *out <= max))
		return 0;
	return rfs_err_set(err, RFS_ECONFIG, "%s %s: must be a whole number from %llu to %llu",
	                   option, text, ull(min), ull(max));
}

int host_check_interrupt(struct rfs_err *err)
{
	return interrupts_pending() ? rfs_err_set(err, -EINTR, "interrupted") : 0;
}

int host_take_answer(const struct host *h, int rc, struct rfs_err *err)
{
	if (rc == 0)
		return 0;
	dialog_warn(h->dialog, "nothing was changed");
	*err = (struct rfs_err){.code = -ECANCELED};
	return err->code;
}

int host_errno(struct rfs_err *err, const char *verb, const char *path)
{
	return rfs_err_set(err, -errno, "cannot %s %s: %s", verb, path, rfs_strerror(-errno));
}

/* ---- paths and files ---- */

char *host_data_path(const struct host *h, const char *name, char path[PATH_MAX])
{
	(void)snprintf(path, PATH_MAX, "%s/%s", h->data_dir, name);
	return path;
}

char *host_config_path(const struct host *h, const char *name, char path[PATH_MAX])
{
	(void)snprintf(path, PATH_MAX, "%s/%s", h->foreground ? h->data_dir : HOST_ETC_DIR, name);
	return path;
}

char *host_node_path(const struct host *h, char path[PATH_MAX])
{
	char nodes[PATH_MAX];

	(void)datadir_of_node(path, PATH_MAX, host_data_path(h, HOST_NODES_DIR, nodes), h->id);
	return path;
}

bool host_is_inside(const char *path, const char *dir)
{
	size_t n = strlen(dir);

	return strncmp(path, dir, n) == 0 && (path[n] == '/' || path[n] == '\0');
}

bool host_dir_is_empty(const char *dir)
{
	DIR *d = opendir(dir);
	const struct dirent *entry;
	bool is_empty = true;

	if (d == NULL)
		return errno == ENOENT;
	while (is_empty && (entry = readdir(d)) != NULL)
		is_empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
		           strcmp(entry->d_name, "lost+found") == 0;
	(void)closedir(d);
	return is_empty;
}

int host_make_dir(const char *dir, struct rfs_err *err)
{
	char part[PATH_MAX];

	for (size_t n = 1; n <= strlen(dir); n++) {
		if (dir[n] != '/' && dir[n] != '\0')
			continue;
		(void)snprintf(part, sizeof(part), "%.*s", (int)n, dir);
		if (access(part, F_OK) == 0 || errno == ENOTCONN)
			continue;
		if (mkdir(part, 0755) != 0 && errno != EEXIST)
			return host_errno(err, "create the directory", part);
		if (fsdir_sync_parent(part, err) != 0)
			return err->code;
	}
	return 0;
}

int host_write_file(const char *path, const char *text, struct rfs_err *err)
{
	char temporary[PATH_MAX];
	FILE *f = fsdir_new_file(path, temporary, err);
	int rc;

	if (f == NULL)
		return err->code;
	(void)fputs(text, f);
	rc = fchmod(fileno(f), 0644) == 0 ? 0 : host_errno(err, "set the mode of", path);
	return fsdir_finish_file(f, temporary, path, rc, err);
}

const struct config_node *host_load_node(const struct host *h)
{
	static struct config cfg;
	struct rfs_err ignored = {0};
	char path[PATH_MAX];

	if (config_load(&cfg, host_config_path(h, HOST_CLUSTER_FILE, path), &ignored) != 0)
		return NULL;
	return config_node_by_id(&cfg, cfg.own_id);
}
