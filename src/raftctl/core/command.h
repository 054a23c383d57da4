/* What a command of raftctl consists of. Each command is a `const struct ctl_command` in the file
 * cmd_NAME.c of its folder. --help, the manual page (`make man`) and the completion of bash all
 * follow from it. In `details`, an empty line ends a paragraph, and an indented paragraph keeps its
 * layout.
 *
 * This is the shared header of command.c, help.c and ../commands.c, which all work on these descriptions. */
#ifndef RFS_RAFTCTL_CORE_COMMAND_H
#define RFS_RAFTCTL_CORE_COMMAND_H

#include <stdbool.h>
#include <stddef.h>

struct ctl;

struct ctl_option {
	const char *name;  /* "json" means --json, and "k" means -k; NULL ends the list */
	const char *value; /* its value in the --help text, such as "FILE"; NULL: it has none */
	const char *help;
};

/* The row of ctl_command.options for a command that asks for confirmation. A command with operands gets
 * --yes even without this row, because raftctl asks if an operand looks like an option. */
#define CTL_OPTION_YES                                                                             \
	{                                                                                          \
		"yes", NULL, "do not ask for confirmation on a terminal"                           \
	}

/* ctl_common_options, as bits for ctl_command.ignores. */
enum {
	CTL_OPTION_CLUSTER = 1 << 0,
	CTL_OPTION_DATA_DIR = 1 << 1,
	CTL_OPTION_ENDPOINT = 1 << 2,
	CTL_OPTION_TLS = 1 << 3, /* --cert, --key and --ca */
	CTL_OPTION_TIMEOUT = 1 << 4,
	CTL_OPTION_JSON = 1 << 5,

	CTL_OPTIONS_FILE = CTL_OPTION_CLUSTER | CTL_OPTION_DATA_DIR,
	CTL_OPTIONS_CONNECTION = CTL_OPTION_ENDPOINT | CTL_OPTION_TLS | CTL_OPTION_TIMEOUT,
	/* The options that have no effect on commands that manage this host (host_run_command()). */
	CTL_OPTIONS_NOT_FOR_HOST =
	        CTL_OPTION_CLUSTER | CTL_OPTION_ENDPOINT | CTL_OPTION_TLS | CTL_OPTION_JSON,
};

struct ctl_command {
	const char *name;
	const char *operands; /* arguments in the usage line, such as "KEY VALUE|-" */
	const char *summary;  /* one line for the list of commands */
	const char *details;  /* the rest of the --help text: examples, explanation, exit codes */
	size_t operands_min, operands_max;
	const struct ctl_option *options; /* may be NULL */
	unsigned ignores;   /* common options without effect; --help and completion omit them */
	bool offline;       /* ctl_run() does not connect to a cluster first */
	bool takes_program; /* "--" after an operand begins ctl_args.program */
	/* The client finds out whether its certificate is revoked (client_info.is_revoked). Without this
	 * flag, the command just ends when a node refuses it. */
	bool notices_revocation;
	/* Returns an exit code. NULL: raftctl delegates the command to raftfs (start/start.h). */
	int (*run)(struct ctl *ctl);
	const char *delegated_option; /* raftctl also delegates the command if it has this option */
};

/* A command that raftctl delegates, and the function that runs it in raftfs. */
struct ctl_delegated {
	const struct ctl_command *command; /* NULL ends the list */
	int (*run)(struct ctl *ctl);
};

/* ---- command.c ---- */

extern const struct ctl_option ctl_common_options[]; /* options of every command */
/* Option `i`, from 0, of those that `c` takes: first its own, then the common ones. If `c` is NULL,
 * only the common ones. Returns NULL after the last one. */
const struct ctl_option *ctl_option_at(const struct ctl_command *c, size_t i);

/* The letter of the option's short form, which is the same for all commands; 0: it has none. */
char ctl_option_letter(const struct ctl_option *o);
/* Returns an option list with only --yes, which almost every command accepts. Returns NULL if `c` demands a
 * longer form instead, such as --yes-i-may-lose-data. */
const struct ctl_option *ctl_option_yes(const struct ctl_command *c);

#define CTL_SUBCOMMAND_BYTES 32
/* Copy the `i`th subcommand, counted from 0, to `name`. The subcommands are the lower-case words in
 * c->operands. Returns the text that follows it there, or NULL if there are fewer subcommands. */
const char *ctl_subcommand_at(const struct ctl_command *c, size_t i,
                              char name[CTL_SUBCOMMAND_BYTES]);

/* ---- help.c ---- */

/* Print the --help text of the command `c`, or that of raftctl itself if `c` is NULL. */
void ctl_help(const struct ctl_command *c);

/* ---- ../commands.c: the list of commands ---- */

/* Commands that --help lists under one title. */
struct ctl_group {
	const char *title;
	const struct ctl_command *const *commands; /* ends with NULL */
};

extern const struct ctl_group ctl_groups[];         /* ends with a group without commands */
const struct ctl_command *ctl_command_at(size_t i); /* counts through all groups; NULL: the end */
const struct ctl_command *ctl_command_by_name(const char *name); /* NULL: unknown */
extern const struct ctl_command *const ctl_default_command;      /* runs if no command is named */

/* Describes the operands of some commands more exactly than ctl_command.operands_max does. short_options.h
 * uses this to decide whether a word such as -y is a name or an option. */
struct ctl_form {
	const char *
	        words; /* a pattern of fnmatch(3) for "COMMAND FIRST-OPERAND"; NULL ends the list */
	size_t operands_max; /* 0: no operand can begin with a dash */
	/* Check that the key or file that operand `i` names exists. Errors: -ENOENT, or those of
	 * ctl_wait(). If `find` is NULL, any name is valid. */
	int (*find)(struct ctl *ctl, size_t i);
};

extern const struct ctl_form ctl_forms[];

/* Words that are no commands, but that users know from other tools. */
struct ctl_foreign_word {
	const char *words;   /* with blanks between them; NULL ends the list */
	const char *command; /* what to type instead, without "raftctl" */
	const char *advice;  /* a sentence, if `command` is NULL */
};

extern const struct ctl_foreign_word ctl_foreign_words[];

#endif
