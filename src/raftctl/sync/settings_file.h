/* Reads the file of `raftctl sync --settings`: lines of the form "name = value" (docs/guide/rollouts.md). */
#ifndef RFS_RAFTCTL_SYNC_SETTINGS_FILE_H
#define RFS_RAFTCTL_SYNC_SETTINGS_FILE_H

#include "../core/ctl.h"

#define SETTINGS_MAX 48

struct setting {
	enum option_id id;
	char *value; /* If the option is a flag without a value, "" means yes and NULL means no. */
	unsigned line;
};

struct settings_file {
	const char *path;
	const struct ctl *ctl; /* prints the warnings */
	struct setting settings[SETTINGS_MAX];
	size_t n;
};

/* Read the settings file f->path into `f`. The file may set the options of `command`, the options for connecting to the
 * cluster, and the two settings "key" and "dir". Error: RFS_ECONFIG. */
[[nodiscard]] int settings_file_read(struct settings_file *f, const struct ctl_command *command,
                                     struct rfs_err *err);
const struct setting *settings_file_find(const struct settings_file *f, enum option_id id);
void settings_file_free(struct settings_file *f);

#endif
