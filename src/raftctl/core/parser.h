/* Turns the words of a command line into a struct ctl_args. */
#ifndef RFS_RAFTCTL_CORE_PARSER_H
#define RFS_RAFTCTL_CORE_PARSER_H

#include "args.h"

/* Parse the command line. Options may precede or follow the command, and "--" ends them. "-" and
 * "-5" are no options; for "-y", see short_options.h. Borrows from argv. Error: -EINVAL. */
int ctl_args_parse(struct ctl_args *a, int argc, char **argv, struct rfs_err *err);

#endif
