/* The daily backups of a host with a node (docs/operate/backups.md). A timer of systemd, or the supervisor of
 * --foreground, runs `raftctl backups now` (host_backup_job.c). */
#ifndef RFS_RAFTCTL_HOST_HOST_BACKUPS_H
#define RFS_RAFTCTL_HOST_HOST_BACKUPS_H

#include "../../wire/codec.h"
#include "../data/backup_dir.h"
#include "../data/backup_plan.h"
#include "host.h"

bool host_has_backup_options(const struct host *h); /* any of HOST_BACKUP_OPTIONS */
/* For init and join, before they change anything. Creates the directory of --backup-dir. */
int host_backups_check_options(const struct host *h, struct rfs_err *err);
/* For init, join and upgrade: apply the options. Without options, turn the backups on if the host has
 * no settings for them yet, and otherwise enable the timer if they are on. An error is only
 * printed, because the host works without backups. */
void host_backups_set_up(const struct host *h);
/* Apply the options, and turn the backups on or off. Says which backups or keys the options
 * drop. With `may_ask`, the user can decline: see host_check_consent(). */
int host_backups_switch(const struct host *h, bool on, bool may_ask, struct rfs_err *err);
/* For leave: remove the timer and the settings, but not the backups. */
void host_backups_remove(const struct host *h);

/* Make and check a backup, delete old ones, copy it to the target, and report the result to the node. */
int host_backup_run(const struct host *h, struct rfs_err *err);

/* ---- host_backup_checks.c ---- */

/* These check whether settings will work at night, when systemd or the supervisor of --foreground
 * starts the backup, and not the user's shell. Error: RFS_ECONFIG. */

/* Create the directory, and check that the nightly backup can write to it. */
int host_backups_prepare_dir(const struct host *h, const char *dir, struct rfs_err *err);
/* Check that the nightly backup finds programs that can encrypt to these keys, if there are any. */
int host_backups_check_keys(const struct host *h, const struct buf *recipients,
                            struct rfs_err *err);
/* Check that the other hosts with daily backups have the program age, as far as their nodes answer. */
int host_backups_check_other_hosts(const struct host *h, struct rfs_err *err);
/* Run `step` with the environment of the night. Its error becomes "the nightly backup could not WHAT".
 * -EREMOTEIO from `step` says that $PATH is not the cause. */
int host_backups_rehearse(const struct host *h, const char *what,
                          int (*step)(const struct host *h, const void *ctx, struct rfs_err *err),
                          const void *ctx, struct rfs_err *err);

/* ---- host_backup_copy.c: the copies at another site ---- */

/* Apply the options of `backups on` to plan->target. A target that they change is tried. */
int host_target_parse_options(const struct host *h, struct backup_plan *plan, struct rfs_err *err);
/* Let the report describe the target of `plan`. A new target has no copy yet. */
void host_target_update_report(struct wire_copy_report *r, const struct backup_plan *plan);
/* Warn of the backups of other clusters in `list`, which is of `dir`. Returns how many of them are from
 * other clusters than that of `made`. */
uint64_t host_warn_of_foreign_backups(const char *dir, const struct backup_list *list,
                                      const struct backup_name *made);

struct host_copy_result {
	bool is_sent; /* this may also be true after an error */
	uint64_t foreign;
};
/* Copy the new backup `made`, and delete old copies. */
int host_target_send(const struct host *h, const struct backup_plan *plan, const char *maker,
                     const struct backup_name *made, struct host_copy_result *result,
                     struct rfs_err *err);

#endif
