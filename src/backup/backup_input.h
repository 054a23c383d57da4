/* Opens the backup that is specified on the command line, and decrypts it. */
#ifndef RFS_BACKUP_BACKUP_INPUT_H
#define RFS_BACKUP_BACKUP_INPUT_H

#include <limits.h>
#include "../raftctl/core/ctl.h"
#include "rclone.h"

// clang-format off
#define BACKUP_INPUT_OPTIONS \
	OPTION_PATH(OPT_IDENTITY, "FILE", "the private key for an encrypted backup"), \
	RCLONE_OPTION_CONFIG
// clang-format on

/* The paragraph of --help that explains the operand BACKUP. */
#define BACKUP_INPUT_HELP                                                                          \
	"BACKUP is a file, a directory of daily backups, or the word \"latest\" for this host's\n" \
	"directory. In a directory, the backup with the newest data is used, whatever its date.\n" \
	"An encrypted backup needs --identity. NAME:PATH is a path on an rclone remote.\n"

struct backup_input {
	char path[PATH_MAX];
	FILE *file; /* the backup's contents, already decrypted */
	bool is_encrypted;
	bool has_older; /* the backup comes from a directory that also has older backups */
	struct rfs_err age_err;
};

/* Find and open the backup `name`, which has one of the forms in BACKUP_INPUT_HELP. An encrypted backup is decrypted
 * with the key of --identity. Prints the path if it differs from `name`. If a directory has backups of several
 * clusters, `init` and `restore` make the user choose one. `in` must stay at the same address until it is closed.
 *
 * Errors: RFS_ECONFIG if the key, the program age or the user's choice is missing; otherwise -errno. */
int backup_input_open(struct backup_input *in, struct ctl *ctl, const char *name,
                      struct rfs_err *err);
/* Close the backup, and return `rc`, the result of reading it. If decryption failed, return that error instead, because
 * it is the root cause. */
int backup_input_close(struct backup_input *in, int rc, struct rfs_err *err);

#endif
