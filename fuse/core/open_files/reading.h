/* A program that reads a read-only file from its start to its end gets one version, whatever its buffer size.
 *
 * A read at offset 0 fetches the whole file, up to FS_READ_BYTES_MAX, and the open file keeps it. A read *continues* the
 * previous one if it begins after the start of that, and not beyond its end: a shell's `read` seeks back to the end of its
 * line. Such a read still asks the cluster. If the file has changed:
 *   - If the new version begins with the bytes that were read so far, as for `tail -f`, continue with
 *     it.
 *   - Otherwise serve the kept version, including its end. Reads after that are current again.
 * All other reads get the new version, and so do reads after a lock. So does pread(2), unless /proc hides its caller.
 * For a sized read (sized_reads.h), the kept version is the one whose size the program has got.
 *
 * These functions only decide. ops_read.c sends the requests. */
#ifndef RFS_FUSE_READING_H
#define RFS_FUSE_READING_H

#include "../state/mount_state.h"

/* The limit for all copies of file contents that a mount keeps for sequential readers. When it is reached, further open
 * files get no copy. */
#define READING_TOTAL_BYTES_MAX (256u << 20)

struct reading {
	uint64_t version; /* version of the file in `bytes`; 0: nothing is kept */
	struct buf bytes;
	uint64_t start, next; /* the offsets of the last read, and after it */
	/* mount->locks_seq counts the locks that threads have taken. This is its value at the time when `bytes` was
	 * fetched. A thread that has taken a lock since then must get the current version of the file. */
	uint64_t locks_seq;
	bool is_outdated;
};

/* The contents that belong to a size that the kernel has got. */
struct sized_version {
	uint64_t version;
	/* When the kernel last got its size: the time, and the values of mount.last_handle and mount.locks_seq. */
	uint64_t at_ms, last_handle, locks_seq;
	struct sized_version *next; /* an older one */
	size_t size;
	[[gnu::counted_by(size)]] uint8_t bytes[];
};

/* The arguments of one read(2). */
struct read_call {
	struct mount *mount;
	struct reading *reading;
	pid_t tid;
	uint64_t offset, size, ino;
	/* The value of mount->locks_seq when the current request to the cluster was started. It is saved because the
	 * reply to a later lock request can arrive before the reply to this read. */
	uint64_t locks_seq;
	bool may_keep;                     /* the file is open read-only */
	const struct sized_version *sized; /* see sized_reads_find() */
};

enum read_step : int {
	READ_PART,  /* fetch the range that the read(2) asks for */
	READ_WHOLE, /* fetch the whole file, up to FS_READ_BYTES_MAX */
	/* Fetch only the attributes, to check that the mount still has read access to the file. */
	READ_CHECK,
	READ_VERSION, /* fetch one byte, to learn whether the kept version is still current */
	READ_REPLY,
};

struct read_reply {
	const void *data;
	size_t len;
};

/* Both functions return the caller's next step for the read(2). Call reading_begin() first, with the size that the file
 * probably has. Call reading_take_result() with the cluster's answer to each step. After READ_REPLY, *reply has the
 * data. It is valid until the next call, and may point into `res`. */
enum read_step reading_begin(const struct read_call *c, uint64_t file_size);
enum read_step reading_take_result(const struct read_call *c, enum read_step step,
                                   const struct fs_result *res, struct read_reply *reply);

/* Free the copy of the file's contents that `r` keeps. */
void reading_end(struct mount *m, struct reading *r);

/* Call this when thread `tid` has locked any file. Its next reads then get the current version of each
 * file. */
void reading_note_lock(struct mount *m, pid_t tid);

#endif
