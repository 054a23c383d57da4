/* The table of hosts and mounts in `raftctl status`. */
#ifndef RFS_RAFTCTL_ADMIN_HOST_TABLE_H
#define RFS_RAFTCTL_ADMIN_HOST_TABLE_H

#include "../../status/verdict.h"
#include "../core/survey.h"
#include "../../cluster/mount_list.h"

/* Append the table of hosts and mounts to `out`. Unless `shows_all` is set, a long list is shortened. Mounts with a
 * problem come first. */
void host_table_put(const struct survey *s, const struct mount_list *mounts, bool shows_all,
                    struct buf *out);
/* If any mount is not in the state "ok", add a warning with the number of such mounts to `v`. */
void host_table_judge_mounts(const struct survey *s, const struct mount_list *mounts,
                             struct verdict *v);

#endif
