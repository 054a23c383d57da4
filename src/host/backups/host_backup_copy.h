/* Copies this host's daily backups to another site with rclone. The destination, which --copy-to names, is called the
 * *target*. */
#ifndef RFS_HOST_BACKUPS_HOST_BACKUP_COPY_H
#define RFS_HOST_BACKUPS_HOST_BACKUP_COPY_H

#include "../../wire/codec.h"
#include "../../backup/backup_dir.h"
#include "../../backup/backup_plan.h"
#include "../state/host.h"
#include "host_backup_choices.h"

/* Apply the choices of `raftctl backups on`, such as --copy-to, to plan->target. If they name a new destination, test
 * that it works. */
[[nodiscard]] int host_target_choose(const struct host *h, const struct backup_choices *c,
                                     struct backup_plan *plan, struct rfs_err *err);
/* Set the destination in `r` to the one in `plan`. `r` is the node's report on the off-site copies of the backups. If
 * the destination changes, the results of earlier copies are cleared. */
void host_target_update_report(struct wire_copy_report *r, const struct backup_plan *plan);
/* Warn if `list`, the backups in `dir`, includes any from a different cluster than the backup `made`. Returns their
 * number. */
uint64_t host_warn_of_foreign_backups(const struct host *h, const char *dir,
                                      const struct backup_list *list,
                                      const struct backup_name *made);

struct host_copy_result {
	/* The backup was uploaded and verified. This can be true even after an error, if listing or deleting the old
	 * copies failed. */
	bool is_sent;
	uint64_t foreign;
};
/* Upload the new backup `made` to the off-site destination, and delete this host's expired copies there. */
[[nodiscard]] int host_target_send(const struct host *h, const struct backup_plan *plan,
                                   const char *maker, const struct backup_name *made,
                                   struct host_copy_result *result, struct rfs_err *err);

#endif
