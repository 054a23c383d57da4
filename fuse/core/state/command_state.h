/* The tables with which a mount groups changes into commands. A command is what `raftctl log` shows under one number,
 * and what `raftctl undo` reverts. commands.h has the rules. */
#ifndef RFS_FUSE_COMMAND_STATE_H
#define RFS_FUSE_COMMAND_STATE_H

#include "../shell.h"

#define COMMAND_THREADS   256u
#define COMMAND_ROWS      256u
#define COMMAND_MARK_ROWS 2048u
#define COMMAND_ROW_LEN   8u

/* Identifies the command (a group of changes in `raftctl log`) to which a request or an open file belongs. */
struct command_ref {
	/* A hash that identifies the process that runs the command, or 0 if there is no command. */
	uint64_t owner;
	uint64_t job;
	uint32_t number;
	char program[SOURCE_PROGRAM_BYTES];
};

/* Lists the 4 fields of the struct command_ref `m` in a table of base/fields.h, with numbers from `first` on. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `m` is the name of a member */
#define COMMAND_REF_FIELDS(first, m)                                                               \
	[first] = FIELD(m.owner), FIELD(m.job), FIELD(m.number), FIELD(m.program)
/* NOLINTEND(bugprone-macro-parentheses) */

struct file_command {
	struct command_ref ref;
	uint64_t last_ms;
	/* The last thread that wrote through this open file, or 0. ref.program has the name of its process. */
	pid_t writer;
	bool has_changed; /* the file's contents were changed through this open file */
	/* The file counts as temporary, because it was created with O_EXCL or O_RDWR. mkstemp(3), text editors and
	 * databases create their temporary files that way. */
	bool is_temporary;
	pid_t locker; /* The thread that last took a lock through this open file, or 0. */
	struct thread_label lockers_label;
};

struct command_thread {
	pid_t tid;
	struct thread_label label;
	char program[SOURCE_PROGRAM_BYTES]; /* the name of the thread's process */
	/* The thread's program may write a file several times in one run, as rsync does. The second write then begins
	 * no new command. Only idle time does. */
	bool has_passes;
	/* The thread's process may be one of many that share the owner, such as a shell's child for a redirection. */
	bool is_worker;
	uint64_t owner, last_ms;
};

struct current_command {
	uint64_t owner, last_ms;
	uint32_t number;
};

struct commands {
	uint32_t last_number;
	/* A cache of what /proc has shown about each calling thread, indexed by tid modulo the size. */
	struct command_thread threads[COMMAND_THREADS];
	/* The command that each process is running now. A hash of the process (`owner`) selects the row. */
	struct current_command current[COMMAND_ROWS][COMMAND_ROW_LEN];
	/* Remembers which command has written which file, as a set of hashes (enum mark in commands.c). Each row has
	 * its newest hash first. A full row drops its oldest hash. */
	uint64_t marks[COMMAND_MARK_ROWS][COMMAND_ROW_LEN];
};

#endif
