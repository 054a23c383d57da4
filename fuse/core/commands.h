/* Decides to which command and job each change belongs (model/source.h).
 *
 * The owner of a command is a process with its threads and its forked workers. The programs that find,
 * xargs, git, rsync or tar start belong to that owner too. If the mount cannot see a caller, its user is
 * the owner. After execve(2), a process is another owner.
 *
 * An owner begins a new command after a pause of 2 s, and before a second version of a file that the
 * command has written and closed: if it opens or truncates the file again, renames another file over it,
 * or removes it. Removing a temporary file begins no command. The five programs above work in several
 * passes, so only a pause ends their commands.
 *
 * All changes through an open file belong to the command that opened it, until a pause of 60 s.
 *
 * All tables have a fixed size, and drop their oldest entries. */
#ifndef RFS_FUSE_COMMANDS_H
#define RFS_FUSE_COMMANDS_H

#include "shell.h"

#define COMMAND_FILE_PAUSE_MS 60000u
#define COMMAND_THREADS       256u
#define COMMAND_ROWS          256u
#define COMMAND_MARK_ROWS     2048u
#define COMMAND_ROW_LEN       8u

struct file;
struct request;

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

/* Set r->command. Call this during request_start(), when `r` has its inode. */
void commands_note_start(struct request *r);
/* The time that a request has taken is no pause. */
void commands_note_end(const struct request *r);
/* False: `r` belongs to no command. */
bool commands_get_source(const struct request *r, struct change_source *source);

void commands_note_open(struct mount *m, struct file *f); /* for changes */
void commands_note_created(const struct request *r, struct file *f);
void commands_note_release(struct mount *m, const struct file *f);

/* For a handover. The load returns false if the bytes are invalid. */
void commands_save(const struct mount *m, struct buf *out);
bool commands_load(struct mount *m, struct reader in);

#endif
