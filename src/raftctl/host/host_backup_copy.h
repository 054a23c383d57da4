/* The copies of this host's daily backups at another site (docs/operate/backups.md). */
#ifndef RFS_RAFTCTL_HOST_HOST_BACKUP_COPY_H
#define RFS_RAFTCTL_HOST_HOST_BACKUP_COPY_H

#include "../../wire/codec.h"
#include "../data/backup_dir.h"
#include "../data/backup_plan.h"
#include "host.h"

/* Apply the options of `backups on` to plan->target. A target that they change is tried. */
int host_target_parse_options(const struct host *h, struct backup_plan *plan, struct rfs_err *err);
/* Let the report describe the target of `plan`. A new target has no copy yet. */
void host_target_update_report(struct wire_copy_report *r, const struct backup_plan *plan);
/* Copy the new backup `made`, and delete old copies. *is_sent may also become true with an error. */
int host_target_send(const struct host *h, const struct backup_plan *plan,
                     const struct backup_name *made, bool *is_sent, struct rfs_err *err);

#endif
