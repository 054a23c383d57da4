/* The description of a raftctl command. Each command is a `const struct ctl_command` in a file cmd_NAME.c. --help, the
 * manual page (`make man`) and the completion for bash are all generated from these descriptions.
 *
 * This is the shared header of command.c, help.c and ../commands.c, which all work on the descriptions. */
#ifndef RFS_RAFTCTL_CORE_COMMAND_H
#define RFS_RAFTCTL_CORE_COMMAND_H

#include <stddef.h>
#include "subcommand.h"

struct ctl;

/* The option --yes, for the option list of a command that may need confirmation (confirm.h). */
#define CTL_OPTION_YES OPTION_FLAG(OPT_YES, "confirm in advance; a script is never asked")

/* The options that all commands share, as bits for ctl_command.ignores. */
enum {
	CTL_OPTION_CLUSTER = 1 << 0,
	CTL_OPTION_DATA_DIR = 1 << 1,
	CTL_OPTION_ENDPOINT = 1 << 2,
	CTL_OPTION_TLS = 1 << 3, /* --cert, --key and --ca */
	CTL_OPTION_TIMEOUT = 1 << 4,
	CTL_OPTION_JSON = 1 << 5,

	CTL_OPTIONS_FILE = CTL_OPTION_CLUSTER | CTL_OPTION_DATA_DIR,
	CTL_OPTIONS_CONNECTION = CTL_OPTION_ENDPOINT | CTL_OPTION_TLS | CTL_OPTION_TIMEOUT,
	/* The common options that have no effect on commands that manage this host, such as init, join and leave. */
	CTL_OPTIONS_NOT_FOR_HOST =
	        CTL_OPTION_CLUSTER | CTL_OPTION_ENDPOINT | CTL_OPTION_TLS | CTL_OPTION_JSON,
};

struct ctl_command {
	const char *name;
	const char *operands; /* arguments in the usage line, such as "KEY VALUE|-" */
	const char *summary;  /* one line for the list of commands */
	/* The rest of the --help text: examples, explanation and exit codes. An empty line ends a paragraph, and an
	 * indented paragraph keeps its layout. */
	const char *details;
	size_t operands_min, operands_max;
	enum operand_kind kinds[OPERAND_KINDS_MAX]; /* unless the first operand is a subcommand */
	const struct ctl_subcommands *subcommands;  /* may be NULL */
	const struct ctl_option *options;           /* the command's own options; may be NULL */
	/* The CTL_OPTION_* bits of the common options that have no effect on this command. --help and completion omit
	 * them. */
	unsigned ignores;
	/* raftctl does not connect to a cluster before it calls `run`. */
	bool offline;
	/* The command runs another program, as in `raftctl COMMAND OPERAND -- PROGRAM ARGS`. The words after "--" go to
	 * ctl_args.program, but only if an operand precedes the "--". */
	bool takes_program;
	/* Set this if the command must know whether its certificate was revoked. After a node has refused the
	 * connection, client_info.is_revoked is then valid. Other commands do not need the reason for a refusal. */
	bool notices_revocation;
	/* When the command succeeds, its session holds no locks and owns no files. */
	bool leaves_session_empty;
	/* The command may print messages that contain keys, and then suggest a command to paste. Its messages
	 * then follow base/sentence.h. */
	bool offers_commands;
	/* Runs the command, and returns an exit code. If no subcommand has a function either, NULL means that the
	 * command needs RocksDB or libarchive, which raftctl does not link. raftctl then executes raftfs to run the
	 * command (start/start.h). */
	int (*run)(struct ctl *ctl);
	/* An option with which the command needs RocksDB or libarchive, such as OPT_RESTORE for `init --restore`. If the
	 * user gives that option, raftfs runs the command, and `run` is not called. May be 0. */
	enum option_id delegated_option;
};

/* A command that raftfs runs on behalf of raftctl, and the function in raftfs that implements it. */
struct ctl_delegated {
	const struct ctl_command *command; /* NULL ends the list */
	int (*run)(struct ctl *ctl);
};

/* ---- command.c ---- */

extern const struct ctl_option ctl_common_options[]; /* the options that all commands share */
/* Returns option number `i`, counted from 0, of the command `c`, or NULL after the last one. The command's own options
 * come first, and the common ones follow. If `c` is NULL, there are only the common ones. */
const struct ctl_option *ctl_option_at(const struct ctl_command *c, size_t i);

/* ---- help.c ---- */

/* Print the --help text of the command `c`, or that of raftctl itself if `c` is NULL. */
void ctl_help(const struct ctl_command *c);
/* Print the text of `raftctl -h`, which fits on one screen. */
void ctl_help_briefly(void);

/* ---- ../commands.c: the list of commands ---- */

/* Returns the title under which --help lists command number `i` and those after it, or NULL if that command does not
 * begin a group. */
const char *ctl_title_at(size_t i);

/* A command that `raftctl -h` lists, with its most common operands. */
struct ctl_example {
	const char *usage; /* NULL ends the list */
	const struct ctl_command *command;
};

extern const struct ctl_example ctl_examples[];

/* Returns command number `i`, counted across all groups, or NULL after the last one. */
const struct ctl_command *ctl_command_at(size_t i);
const struct ctl_command *ctl_command_by_name(const char *name); /* NULL: no such command */
/* The command that runs if the command line names none. */
extern const struct ctl_command *const ctl_default_command;

/* What raftctl suggests if the user types a command that only other tools have. */
struct ctl_foreign_word {
	const char *words;   /* other tools' commands, separated by blanks; NULL ends the list */
	const char *command; /* the raftctl command to suggest */
	const char *advice;  /* if `command` is NULL, this sentence is printed */
};

extern const struct ctl_foreign_word ctl_foreign_words[];

#endif
