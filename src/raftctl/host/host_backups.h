/* The daily backups of a host with a node (docs/backups.md). A timer of systemd, or the supervisor of
 * --foreground, runs `raftctl backups now`. */
#ifndef RFS_RAFTCTL_HOST_HOST_BACKUPS_H
#define RFS_RAFTCTL_HOST_HOST_BACKUPS_H

#include "../../wire/codec.h"
#include "../data/age.h"
#include "../data/backup_plan.h"
#include "host.h"

/* The options of init, join and `backups on`. */
// clang-format off
#define HOST_BACKUP_OPTIONS \
	{"backup-dir", "DIR", "where to keep daily backups (default: " BACKUP_DEFAULT_DIR ")"}, \
	{"backup-keep", "N", "how many daily backups to keep (default: 7)"}, \
	AGE_OPTION_ENCRYPT_TO
#define HOST_NO_BACKUPS_OPTION {"no-backups", NULL, "make no daily backups on this host"}
// clang-format on

/* ---- host_backups.c: the settings and the timer ---- */

bool host_backups_has_options(const struct host *h); /* one of HOST_BACKUP_OPTIONS is given */
/* Load the settings, or else the defaults. The caller frees plan->recipients, also after an error. */
int host_backups_load(const struct host *h, struct backup_plan *plan, struct rfs_err *err);
/* Create the directory of the backups if it is the default one. Another one may be on a disk that is
 * not mounted. */
int host_backups_make_default_dir(const struct host *h, const struct backup_plan *plan,
                                  struct rfs_err *err);

/* For init and join, before they change anything. Creates the directory of --backup-dir. */
int host_backups_check_options(const struct host *h, struct rfs_err *err);
/* For init, join and upgrade: apply the options. Without options, turn the backups on if the host has
 * no settings for them yet. An error is only printed, because the host works without backups. */
void host_backups_set_up(const struct host *h);
/* Apply the options, and turn the backups on or off. */
int host_backups_switch(const struct host *h, bool on, struct rfs_err *err);
/* For leave: remove the timer and the settings, but not the backups. */
void host_backups_remove(const struct host *h);

/* Read and write the report for the node, as the node's user. See datadir/backup_report.h. */
void host_backups_read_report(const struct host *h, struct wire_backup_report *r);
int host_backups_write_report(const struct host *h, const struct wire_backup_report *r,
                              int *running, struct rfs_err *err);

/* ---- host_backup_job.c ---- */

#define HOST_MAKER_BYTES (2 * CERT_WORD_MAX + 2)
/* Write what the names of this host's backups contain (data/backup_dir.h). Returns `maker`. */
const char *host_backup_maker(const struct host *h, char maker[HOST_MAKER_BYTES]);
/* Make and check a backup, delete old ones, and report the result to the node. */
int host_backup_run(const struct host *h, struct rfs_err *err);

/* ---- host_backup_clock.c ---- */

/* For the supervisor of --foreground: start `raftctl backups now` if it is time. Does not block. */
void host_backup_start_if_due(const struct host *h);

#endif
