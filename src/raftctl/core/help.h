/* The --help texts. */
#ifndef RFS_RAFTCTL_CORE_HELP_H
#define RFS_RAFTCTL_CORE_HELP_H

#include "command.h"

void ctl_help(const struct ctl_command *command); /* print the --help text; NULL: of raftctl */

#endif
