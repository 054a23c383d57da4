#include "host_cluster_file.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/fsdir.h"

const char *cluster_file_find_value(const char *line, const char *key)
{
	const char *at = line + strspn(line, " \t");

	if (strncmp(at, key, strlen(key)) != 0)
		return NULL;
	at += strlen(key);
	at += strspn(at, " \t");
	return *at == '=' ? at + 1 + strspn(at + 1, " \t") : NULL;
}

const char *cluster_file_skip_value(const char *value)
{
	return value + strcspn(value, " \t\r\n#");
}

static int copy_lines(const char *path, FILE *out, const struct cluster_file_edit *edit,
                      struct rfs_err *err)
{
	FILE *in = fopen(path, "re");
	char *line = NULL;
	size_t size = 0;
	struct stat st;
	int rc = 0;

	if (in == NULL)
		return host_errno(err, "read", path);
	while (getline(&line, &size, in) >= 0)
		edit->put_line(out, line, edit->ctx);
	if (ferror(in) || fflush(out) != 0 || fstat(fileno(in), &st) != 0 ||
	    fchmod(fileno(out), st.st_mode & 0777) != 0)
		rc = host_errno(err, "copy", path);
	free(line);
	(void)fclose(in);
	return rc;
}

static int check_copy(const char *copy, const char *path, const struct cluster_file_edit *edit,
                      struct rfs_err *err)
{
	static struct config cfg;

	if (config_load(&cfg, copy, err) != 0)
		return rfs_err_prefix(err, "%s would not be valid with the new %s", path,
		                      edit->subject);
	if (edit->is_done(&cfg, edit->ctx))
		return 0;
	return rfs_err_set(err, RFS_ECONFIG,
	                   "cannot find the node's %s in %s. Write each key on its own line, and "
	                   "repeat the command",
	                   edit->subject, path);
}

int host_edit_cluster_file(const struct host *h, const struct cluster_file_edit *edit,
                           struct rfs_err *err)
{
	char path[PATH_MAX], copy[PATH_MAX];
	FILE *out = fsdir_new_file(host_config_path(h, HOST_CLUSTER_FILE, path), copy, err);
	int rc;

	if (out == NULL)
		return err->code;
	rc = copy_lines(path, out, edit, err);
	if (rc == 0)
		rc = check_copy(copy, path, edit, err);
	return fsdir_finish_file(out, copy, path, rc, err);
}
