/* Runs the program rclone(1). Its messages may contain credentials, so they are never passed on in full. An error
 * contains either a known phrase such as "connection refused", or rclone's last message with all possibly secret words
 * removed. */
#ifndef RFS_BACKUP_RCLONE_H
#define RFS_BACKUP_RCLONE_H

#include "../base/buf.h"
#include "../base/err.h"

struct rclone {
	const char *config;  /* rclone's configuration file; NULL for its default */
	uint64_t timeout_ms; /* rclone's timeout for connecting and for an idle transfer */
	/* Set this to hide the environment variables RCLONE_* from rclone, so that it behaves as it will in the nightly
	 * backup. */
	bool ignores_variables;
};

/* Whether `name` should be passed to rclone: it has the form NAME:PATH, and no local file has this name. */
bool rclone_is_remote(const char *name);
/* Check that `remote` has the form NAME:PATH. rclone's other forms are refused, because they may contain credentials.
 * Error: RFS_ECONFIG. */
[[nodiscard]] int rclone_check_remote(const char *remote, struct rfs_err *err);

struct rclone_call {
	/* rclone's subcommand and its one or two operands. `second` may be NULL. */
	const char *verb, *operand, *second;
	/* The size of the file to upload. rclone prints nothing during an upload, so the timeout is extended in
	 * proportion to this size. */
	uint64_t upload_bytes;
	/* Receives rclone's standard output. If it returns an error, rclone is killed. If this is NULL, the output is
	 * discarded. */
	int (*on_output)(void *ctx, const void *p, size_t n, struct rfs_err *err);
	void *ctx;
};
/* Run rclone, and wait for it to exit. It is killed if it hangs, after Ctrl-C, and when this process exits. Errors:
 * -ENOENT if the file or directory does not exist; -ENOEXEC if rclone cannot be started; -EINTR; -EIO; and those of
 * on_output(). */
[[nodiscard]] int rclone_run(const struct rclone *r, const struct rclone_call *call,
                             struct rfs_err *err);
/* Like rclone_run(), but append the output to `text`. `text` then ends with a NUL, also after an error. */
[[nodiscard]] int rclone_read(const struct rclone *r, struct rclone_call call, struct buf *text,
                              struct rfs_err *err);

#endif
