/* Finds the mistakes in the use of a subcommand (subcommand.h). */
#ifndef RFS_RAFTCTL_CORE_MISTAKES_H
#define RFS_RAFTCTL_CORE_MISTAKES_H

#include "ctl.h"

/* Check the command line, if the command has subcommands. Prints a mistake, and returns an exit code. */
[[nodiscard]] int ctl_check_subcommand(const struct ctl *ctl);

#endif
