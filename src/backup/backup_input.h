/* Opens the backup that the user has named, and decrypts it. */
#ifndef RFS_BACKUP_BACKUP_INPUT_H
#define RFS_BACKUP_BACKUP_INPUT_H

#include <limits.h>
#include <stdio.h>
#include "../base/dialog.h"

/* Decides what happens if a directory has backups of several clusters. */
enum backup_purpose {
	BACKUP_TO_READ, /* this host's cluster is used; without that, the command fails */
	/* The user must choose, because after a disaster the latest backup often belongs to a new and empty cluster. */
	BACKUP_TO_RESTORE,
};

/* Each pointer except `name` may be NULL. */
struct backup_request {
	/* A file, a directory of daily backups, NAME:PATH for rclone, or "latest" for this host's directory. */
	const char *name;
	enum backup_purpose purpose;
	const char *identity; /* the file with the private key for an encrypted backup */
	const char *rclone_config;

	/* What the user has said about this host. It helps to find the host's directory. */
	const char *cluster_file, *data_dir, *backup_dir;
	bool is_foreground;

	const struct dialog *dialog; /* is told which file was chosen, and why */
	/* Ask the user whether to restore the cluster with this number in the list that `dialog` has shown. */
	bool (*wants_cluster)(void *ctx, size_t number, bool is_last);
	void *ctx;
};

struct backup_input {
	char path[PATH_MAX];
	FILE *file; /* the backup's contents, already decrypted */
	bool is_encrypted;
	bool has_older; /* the backup comes from a directory that also has older backups */
	struct rfs_err age_err;
};

/* Find and open a backup. `in` must stay at the same address until it is closed.
 *
 * Errors: RFS_ECONFIG if the key, the program age or the user's choice is missing; otherwise -errno. */
[[nodiscard]] int backup_input_open(struct backup_input *in, struct backup_request request,
                                    struct rfs_err *err);
/* Close the backup, and return `rc`, the result of reading it. If decryption failed, return that error instead, because
 * it is the root cause. */
[[nodiscard]] int backup_input_close(struct backup_input *in, int rc, struct rfs_err *err);

#endif
