/* Writes a backup, chunk by chunk, to a file or to a stream, and encrypts it if requested.
 *
 * A file is read back and verified before it gets its final name. To make that possible, an encrypted file is also
 * encrypted to a temporary key, which exists only in memory and is discarded after the verification. If a newer release
 * created the backup, only its checksums are verified (backup_is_newer()). */
#ifndef RFS_BACKUP_BACKUP_OUTPUT_H
#define RFS_BACKUP_BACKUP_OUTPUT_H

#include <limits.h>
#include "../base/buf.h"
#include "../base/progress.h"
#include "../datadir/backup_file.h"

struct backup_output {
	/* The caller sets these fields, and leaves the rest zero: */
	const char *path;
	FILE *stream; /* if set, it gets the backup, and `path` is only its name in messages */
	/* The public keys to encrypt to, one on each line. If this is empty, the backup is not encrypted. */
	const struct buf *recipients;
	/* If this is set, the backup fails when the disk gets nearly full. That leaves enough space for a node that
	 * uses the same disk. */
	bool spares_disk;
	uint64_t node_reserve_bytes; /* the disk space that this node keeps free; 0: unknown */

	/* Results: */
	struct backup_info info;
	uint64_t chunks, bytes, ms;

	char temporary[PATH_MAX];
	FILE *file;  /* the output; NULL until the first chunk is written */
	FILE *plain; /* where the chunks go: `file` itself, or a pipe to age */
	/* A descriptor with the temporary private key that decrypts the new file for its check. 0 if there is none. */
	int key;
	struct rfs_err age_err;
	struct progress progress;
};

[[nodiscard]] int backup_output_write(struct backup_output *o, const void *chunk, size_t n,
                                      struct rfs_err *err);
/* Finish the backup. `rc` is the result of producing its chunks. If `rc` is an error, the file is removed, and an error
 * is returned. Afterwards, `o` can be reused: backup_output_write() begins a new file. */
[[nodiscard]] int backup_output_end(struct backup_output *o, int rc, struct rfs_err *err);

#endif
