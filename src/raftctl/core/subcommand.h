/* The subcommands of a command, such as `member add`. Each is a row, from which raftctl parses the command line, checks
 * it, suggests a correction, and completes words:
 *
 *   static const struct ctl_subcommand rows[] = {
 *           {"list", list_tokens, .operands_max = 0},
 *           {"revoke", revoke_token, 1, 1, .kinds = {OPERAND_TOKEN_ID}},
 *           {0},
 *   };
 *
 * A command line without a subcommand runs ctl_command.run. */
#ifndef RFS_RAFTCTL_CORE_SUBCOMMAND_H
#define RFS_RAFTCTL_CORE_SUBCOMMAND_H

#include <stddef.h>
#include "operand.h"
#include "option.h"

struct ctl;

#define CTL_OPTION_LIST(...) ((const enum option_id[]){__VA_ARGS__, OPTIONS_END})

struct ctl_subcommand {
	const char *name;                  /* NULL ends the table */
	int (*run)(struct ctl *ctl);       /* returns an exit code; NULL: as for the command */
	size_t operands_min, operands_max; /* after the name */
	enum operand_kind kinds[OPERAND_KINDS_MAX];
	/* The options that need this subcommand, or another one that lists them too. May be NULL. */
	const enum option_id *options;
	bool owns_all_options; /* all options of the command but --yes need this subcommand */
	bool takes_program;    /* see ctl_command.takes_program */
	bool is_unlisted;      /* it is neither suggested nor completed */
	int variant;           /* tells the rows apart that have the same function */
	/* For a wrong number of operands: the whole message, or else the reason if there are too few or too many. Each
	 * may be NULL. */
	const char *usage, *too_few, *too_many;
};

enum ctl_mistake { CTL_UNKNOWN_SUBCOMMAND, CTL_WRONG_COUNT, CTL_FOREIGN_OPTION };

struct ctl_subcommands {
	const struct ctl_subcommand *rows;
	const char *unknown;        /* the reason for an unknown subcommand */
	const char *foreign_option; /* the reason for an option that needs another subcommand */
	/* May print a mistake in the command's own words. Returns CTL_USAGE if it has, and otherwise CTL_DONE. `option`
	 * is set for CTL_FOREIGN_OPTION. May be NULL. */
	int (*print_mistake)(const struct ctl *ctl, enum ctl_mistake mistake,
	                     enum option_id option);
	bool checks_options_last; /* of two mistakes, report the one in the operands */
	/* A single operand that names no subcommand is an operand of ctl_command.run. */
	bool takes_lone_operand;
};

#endif
