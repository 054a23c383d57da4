/* Turns the words of a command line into a struct ctl_args. */
#ifndef RFS_RAFTCTL_CORE_PARSER_H
#define RFS_RAFTCTL_CORE_PARSER_H

#include "args.h"

/* Parse the command line. Options may precede or follow the command, and "--" ends them. Words such as "-" and "-5" are
 * operands. A word such as "-y" can be an option or an operand (short_options.h). `a` points into argv. Error:
 * -EINVAL. */
int ctl_args_parse(struct ctl_args *a, int argc, char **argv, struct rfs_err *err);

#endif
