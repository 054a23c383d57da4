/* What a command of raftctl consists of. Each command is a `const struct ctl_command` in the file
 * cmd_NAME.c of its folder. --help, the manual page (`make man`) and the completion of bash all
 * follow from it. In `details`, an empty line ends a paragraph, and an indented paragraph keeps its
 * layout. */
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

struct ctl_command {
	const char *name;
	const char *operands; /* arguments in the usage line, such as "KEY VALUE|-" */
	const char *summary;  /* one line for the list of commands */
	const char *details;  /* the rest of the --help text: examples, explanation, exit codes */
	size_t operands_min, operands_max;
	const struct ctl_option *options; /* may be NULL */
	bool offline;                     /* ctl_run() does not connect to a cluster first */
	bool takes_program;               /* "--" after an operand begins ctl_args.program */
	bool notices_revocation; /* see client_info.is_revoked; other commands end when a node refuses them */
	int (*run)(struct ctl *ctl); /* returns an exit code */
};

/* ---- ../commands.c: the list of commands ---- */

extern const struct ctl_command *const ctl_commands[];           /* ends with NULL */
const struct ctl_command *ctl_command_by_name(const char *name); /* NULL: unknown */
extern const struct ctl_command *const ctl_default_command;      /* runs if no command is named */

#endif
