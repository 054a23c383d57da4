/* The command line of raftctl, after parsing. */
#ifndef RFS_RAFTCTL_CORE_ARGS_H
#define RFS_RAFTCTL_CORE_ARGS_H

#include "../../base/err.h"
#include "../../cluster/local/connection.h"
#include "command.h"

#define CTL_OPERANDS_MAX 256
#define CTL_OPTIONS_MAX  24
#define CTL_GIVEN_MAX    128

struct ctl_args {
	/* --cluster, --data-dir, --endpoint, --ca, --cert, --key and --timeout */
	struct connection_target target;
	bool json, help, version;
	bool brief_help;                   /* `help` was requested with -h */
	const struct ctl_command *command; /* NULL: print the --help text of raftctl */
	const char *operands[CTL_OPERANDS_MAX];
	size_t n_operands;
	bool options_ended; /* by a "--" other than the one before `program` */
	/* For a command that runs another program: that program and its arguments, ending with NULL. Otherwise NULL. */
	char **program;
	/* The command's own options, in the order in which they were given. A repeated option has several entries. */
	struct ctl_given {
		const struct ctl_option *option;
		const char *value;
	} given[CTL_GIVEN_MAX];
	size_t n_given;
};

/* Returns the value of the command's option `id`, or the last value if it was repeated. Returns "" for an option that
 * takes no value, and NULL if the option was not given. */
const char *ctl_args_option(const struct ctl_args *a, enum option_id id);
/* Returns value number `i`, counted from 0, of an option that may be repeated. Returns NULL if there are fewer
 * values. */
const char *ctl_args_repeated(const struct ctl_args *a, enum option_id id, size_t i);

/* Returns the subcommand that the first operand names, or NULL. */
const struct ctl_subcommand *ctl_find_subcommand(const struct ctl_args *a);

/* Parse the value of the command's numeric option `id`, using the type and range in the command's option table. Leaves
 * *out unchanged if the option was not given. Error: RFS_ECONFIG. */
[[nodiscard]] int ctl_args_number(const struct ctl_args *a, enum option_id id, uint64_t *out,
                                  struct rfs_err *err);
/* Like ctl_args_number(), but parses `text` as the value of any numeric option `o`. */
[[nodiscard]] int ctl_parse_option(const struct ctl_option *o, const char *text, uint64_t *out,
                                   struct rfs_err *err);

bool ctl_parse_id(const char *text, raft_id *id);

#endif
