/* Read backup files. A backup file is a sequence of snapshot chunks (docs/internals/snapshot-format.md). */
#ifndef RFS_DATADIR_BACKUP_FILE_H
#define RFS_DATADIR_BACKUP_FILE_H

#include <stdio.h>
#include "../base/err.h"
#include "../entry/entry.h"

/* What a backup says about the state that it contains. */
struct backup_info {
	struct raft_pos pos; /* of the last log entry that the state contains */
	uint64_t digest;
	uint64_t inodes, bytes; /* bytes: sum of the file sizes */
	bool has_history;       /* only then does `digest` cover the history */
	/* The backup's protocol version and record format, if they are newer than those that this program
	 * knows; otherwise 0. With a newer format, all fields above are 0. With a newer protocol version,
	 * `digest` is 0 if it is not known. */
	uint64_t newer_protocol, newer_format;
};

/* Whether a newer release has made the backup, so that this program cannot read its records. */
bool backup_is_newer(const struct backup_info *info);
/* Set RFS_EVERSION, with a message that names the versions of such a backup and of this program. */
[[nodiscard]] int backup_explain_newer(const struct backup_info *info, struct rfs_err *err);

/* Estimate the size of a backup in bytes, to show the progress of an operation. */
uint64_t backup_estimate(const struct backup_info *info);

/* Verify the checksum of one chunk of a backup. The first chunk sets `info`, and later
 * ones complete it. A newer backup is no error. Errors: RFS_ECORRUPT, RFS_EVERSION. */
[[nodiscard]] int backup_check_chunk(const void *chunk, size_t n, bool is_first,
                                     struct backup_info *info, struct rfs_err *err);

/* Read only the first chunk of `f`. Returns false if it is not that of a good backup. */
bool backup_read_head(FILE *f, struct backup_info *info);

/* Read the backup file `f`, check every record, and create a store in `store_dir` unless that is
 * NULL. `what` is the name of the progress line, and `path` is the file's name for errors. After an
 * error, the caller removes the parent of `store_dir`. Errors: those of store_import_chunk(), and
 * RFS_ECORRUPT if the file ends too early; RFS_EVERSION for a newer backup. */
[[nodiscard]] int backup_import(FILE *f, const char *path, const char *what, const char *store_dir,
                                struct backup_info *info, struct rfs_err *err);
/* Read the backup file `f` without checking its records, so it may be a newer backup. Verify that all
 * chunks are there, in their order and with the right checksums. Errors: RFS_ECORRUPT, -errno. */
[[nodiscard]] int backup_verify_checksums(FILE *f, const char *path, const char *what,
                                          struct rfs_err *err);

#endif
