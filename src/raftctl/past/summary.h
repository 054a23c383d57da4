/* What 'raftctl history' prints without a subcommand. */
#ifndef RFS_RAFTCTL_PAST_SUMMARY_H
#define RFS_RAFTCTL_PAST_SUMMARY_H

#include "../core/ctl.h"

int past_print_summary(struct ctl *ctl); /* returns an exit code */

#endif
