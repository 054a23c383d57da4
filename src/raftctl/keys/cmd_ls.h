/* The output of `raftctl ls`, for other commands that list files. */
#ifndef RFS_RAFTCTL_KEYS_CMD_LS_H
#define RFS_RAFTCTL_KEYS_CMD_LS_H

#include "../../cluster/dirs.h"
#include "../core/ctl.h"

/* Print one line for each file in `d`, or with --json an array. `detailed` selects the long format of `ls -l`. */
void ctl_print_dir(const struct ctl *ctl, const struct dir_list *d, bool detailed);

#endif
