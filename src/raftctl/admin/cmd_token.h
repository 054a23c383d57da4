/* The part of 'raftctl token' that other commands use. */
#ifndef RFS_RAFTCTL_ADMIN_CMD_TOKEN_H
#define RFS_RAFTCTL_ADMIN_CMD_TOKEN_H

#include "../core/ctl.h"

/* Create a token for a node, and print "raftctl join ADDRESS TOKEN". Returns an exit code. */
int ctl_print_join_command(struct ctl *ctl);

#endif
