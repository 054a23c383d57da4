/* Changes single values in this host's cluster file. All other text in the file stays as it is. */
#ifndef RFS_HOST_SETUP_HOST_CLUSTER_FILE_H
#define RFS_HOST_SETUP_HOST_CLUSTER_FILE_H

#include "../state/host.h"

struct cluster_file_edit {
	/* Write `line`, or what replaces it, to `out`. */
	void (*put_line)(FILE *out, const char *line, const void *ctx);
	/* Check the result before it replaces the file. TOML has several ways to write a table, and `put_line` may
	 * understand only one. */
	bool (*is_done)(const struct config *edited, const void *ctx);
	const char *subject; /* names the value in error messages */
	const void *ctx;
};

[[nodiscard]] int host_edit_cluster_file(const struct host *h, const struct cluster_file_edit *edit,
                                         struct rfs_err *err);
/* Returns where the value begins if `line` sets `key`, otherwise NULL. */
const char *cluster_file_find_value(const char *line, const char *key);
/* Returns the rest of the line after `value`. */
const char *cluster_file_skip_value(const char *value);

#endif
