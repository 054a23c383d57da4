/* The messages by which one mount learns that programs on another mount have closed a file. The log does not record
 * close(2). So each mount reports its open files to the leader (fuse/core/open_files/writing.h), and mounts with `-o notify` ask
 * the leader (fuse/notify/closes.h).
 *
 * Both messages reuse the operation FS_OP_IN_USE. Its field linger.inos holds one byte for the kind of message, and
 * then pairs of 8-byte numbers. */
#ifndef RFS_MODEL_WRITERS_H
#define RFS_MODEL_WRITERS_H

#include "op.h"

#define WRITERS_PAIR_BYTES 16u
/* The size of the answer for each pair in a WRITERS_QUESTION. */
#define WRITERS_ANSWER_BYTES 9u
#define WRITERS_PAIRS_MAX    32768u
/* A special log index in the leader's answer: treat the file as closed after every change that the session has made. */
#define WRITERS_ALL_CHANGES UINT64_MAX

enum writers_message {
	/* A mount reports which files it has open for writing. linger.mount is the mount's session. Each pair is the
	 * inode of such a file and a log index. The index says that the file was closed after each of the session's
	 * changes up to that index. For all unlisted files, linger.seen is that index. The leader replies with a
	 * committed log index. */
	WRITERS_REPORT = 1,
	/* A mount asks whether other mounts have closed files. Each pair is a session and an inode. For each pair, the
	 * leader returns an enum writer_state (1 byte) and a log index (8 bytes). The index says that the file was
	 * closed after each of the session's changes up to that index. */
	WRITERS_QUESTION = 2,
	/* 3 and 4 are retired. */
};

enum writer_state {
	WRITER_CLOSED = 0,
	WRITER_OPEN = 1,
	/* The leader has no recent report of open files from the session. The session belongs to raftctl, to etcd's
	 * API, or to a mount whose report has not arrived yet. The log index in the answer is
	 * WRITERS_ALL_CHANGES, or 0 while a new leader is still waiting for reports. */
	WRITER_SILENT = 2,
};

static inline bool writers_is_message(const struct fs_op *op)
{
	return op->kind == FS_OP_IN_USE && op->linger.inos_len % WRITERS_PAIR_BYTES == 1;
}

#endif
