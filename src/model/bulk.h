/* A *bulk command* is a run of a program such as cp, rsync or git, which changes many files and then exits. While its
 * process exists, its files are unfinished. Mounts report their bulk commands to the leader
 * (fuse/core/open_files/bulk_commands.h), and `raftctl sync` asks for them (sync/edits.h).
 *
 * The messages travel like those of writers.h, padded with zeros. A leader of raftfs 1.1.0 refuses them with -EINVAL.
 *
 *   WRITERS_BULK_REPORT    for each command: first (8 bytes), last (8), program (16), number of inodes (8), inodes (8 each).
 *                          linger.mount is the mount's session.
 *   WRITERS_BULK_QUESTION  the four numbers of struct bulk_question (8 each), then inodes (8 each).
 *   the answer             state (1), first (8), program (16) */
#ifndef RFS_MODEL_BULK_H
#define RFS_MODEL_BULK_H

#include "../base/buf.h"
#include "source.h"
#include "writers.h"

#define BULK_COMMANDS_MAX 32u /* of one mount */
#define BULK_INODES       256u
#define BULK_WAIT_MS_MAX  600000u /* the longest time for which a command delays a version */
#define BULK_RUNS         UINT64_MAX

struct bulk_command {
	uint64_t first; /* the log index of its first change, which also identifies the command */
	uint64_t last;  /* that of its last change, or BULK_RUNS */
	char program[SOURCE_PROGRAM_BYTES];
	uint64_t inos[BULK_INODES]; /* files and directories that it has changed; 0: unused */
};

/* Asks for the oldest command that has changed one of some inodes, and was unfinished at a log index. */
struct bulk_question {
	uint64_t at;   /* that index; 0: now */
	uint64_t from; /* commands that began before this index do not count */
	uint64_t
	        awaited; /* `first` of an earlier answer, or 0. That command counts for any inodes. */
	uint64_t changed; /* the index of a change whose author may still be at work */
};

enum bulk_state {
	BULK_NONE = 0,
	BULK_UNFINISHED = 1,
	BULK_UNKNOWN = 2, /* the leader is new, and reports may be missing */
};

struct bulk_answer {
	enum bulk_state state;
	uint64_t first;
	char program[SOURCE_PROGRAM_BYTES];
};

bool bulk_is_message(const struct fs_op *op);
/* Pad `message`, and return the operation that sends it. The operation borrows `message`. */
struct fs_op bulk_make_op(struct buf *message);

void bulk_put_command(struct buf *out, const struct bulk_command *c);
/* Returns false at the end of a report. If the report is invalid, in->bad is then set. */
bool bulk_next_command(struct reader *in, struct bulk_command *c);
void bulk_put_question(struct buf *out, const struct bulk_question *q);
struct bulk_question bulk_get_question(struct reader *in);
void bulk_put_answer(struct buf *out, const struct bulk_answer *a);
/* An empty or invalid answer gives BULK_NONE. */
struct bulk_answer bulk_get_answer(struct reader in);

#endif
