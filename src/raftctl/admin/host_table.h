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

/* ---- cells that the output for scripts shares with status_screen.h ---- */

/* Append the state of mount `m`, and what it means for users. `node` is the status of the node on the same host, or
 * NULL. */
void host_table_put_state(struct buf *out, const struct wire_mount *m,
                          const struct survey_node *node);
/* If several machines use the certificate and the mount point of mount `i`, append "HOSTNAME as " to tell them apart. */
void host_table_put_owner(struct buf *out, const struct mount_list *mounts, size_t i);
void host_table_put_protocol(struct buf *out, const struct survey_node *n);
void host_table_put_duration(struct buf *out, uint64_t ms);
/* Returns why a node does not answer, without its address. */
const char *host_table_reason_of(const struct survey_node *n);

#endif
