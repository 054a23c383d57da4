/* What a mount remembers about commands; see commands.h. */
#ifndef RFS_FUSE_COMMAND_STATE_H
#define RFS_FUSE_COMMAND_STATE_H

#include "shell.h"

#define COMMAND_THREADS   256u
#define COMMAND_ROWS      256u
#define COMMAND_MARK_ROWS 2048u
#define COMMAND_ROW_LEN   8u

/* The command of a request or an open file. */
struct command_ref {
	uint64_t owner; /* a hash; 0: there is no command */
	uint64_t job;
	uint32_t number;
	char program[SOURCE_PROGRAM_BYTES];
};

/* For base/fields.h: the member `m` of this type, as the 4 fields from `first` on. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `m` is the name of a member */
#define COMMAND_REF_FIELDS(first, m)                                                               \
	[first] = FIELD(m.owner), FIELD(m.job), FIELD(m.number), FIELD(m.program)
/* NOLINTEND(bugprone-macro-parentheses) */

struct file_command {
	struct command_ref ref;
	uint64_t last_ms;
	pid_t writer;      /* the thread that ref.program was last read from; or 0 */
	bool has_changed;  /* the contents were changed through this file */
	bool is_temporary; /* it was created in the way of mkstemp(3), editors and databases */
	pid_t locker;      /* the thread that has locked it last, and its label; or 0 */
	struct thread_label lockers_label;
};

struct command_thread {
	pid_t tid;
	struct thread_label label;
	char program[SOURCE_PROGRAM_BYTES]; /* of its process */
	bool has_passes;                    /* only a pause ends a command of the owner */
	uint64_t owner, last_ms;
};

struct current_command {
	uint64_t owner, last_ms;
	uint32_t number;
};

struct commands {
	uint32_t last_number;
	struct command_thread threads[COMMAND_THREADS];                /* by tid */
	struct current_command current[COMMAND_ROWS][COMMAND_ROW_LEN]; /* by owner */
	/* Hashes of what commands have done to files; in each row the newest first. */
	uint64_t marks[COMMAND_MARK_ROWS][COMMAND_ROW_LEN];
};

#endif
