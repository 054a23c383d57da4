/* Turns the words of a command line into a struct ctl_args. */
#ifndef RFS_RAFTCTL_CORE_PARSER_H
#define RFS_RAFTCTL_CORE_PARSER_H

#include "args.h"

/* Whether `word` is an option, unless it follows "--". That is every word that begins with a dash, except "-" and a
 * number such as "-5". */
bool ctl_word_is_option(const char *word);
/* Parse the command line. Options may precede or follow the command, and "--" ends them. `a` points into argv. Error:
 * -EINVAL. */
[[nodiscard]] int ctl_args_parse(struct ctl_args *a, int argc, char **argv, struct rfs_err *err);

#endif
