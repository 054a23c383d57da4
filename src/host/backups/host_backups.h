/* The daily backups of a host with a node (docs/guide/backups.md). A systemd timer, or the supervisor process of
 * --foreground, runs `raftctl backups now` (host_backup_job.h). */
#ifndef RFS_HOST_BACKUPS_HOST_BACKUPS_H
#define RFS_HOST_BACKUPS_HOST_BACKUPS_H

#include "../state/host.h"
#include "host_backup_choices.h"

/* Check the choices of init or join. Call this before the command changes anything else. It creates the
 * directory of --backup-dir. */
[[nodiscard]] int host_backups_check_options(const struct host *h, const struct backup_choices *c,
                                             struct rfs_err *err);
/* Set up the daily backups during init, join or upgrade, according to the choices. Without any, a host that has no
 * backup settings gets the defaults. A host that has settings keeps them, and its timer is enabled again if its backups
 * are on. A restore continues with the settings that the host had before it left its cluster. Errors are only
 * reported, because the host works without backups. */
void host_backups_set_up(const struct host *h, const struct backup_choices *c);
/* Apply the choices, and turn the daily backups on or off. Warns if the new settings will delete backups or drop
 * an encryption key. With `may_ask`, the user is asked, and declining gives -ECANCELED. */
[[nodiscard]] int host_backups_switch(const struct host *h, const struct backup_choices *c, bool on,
                                      bool may_ask, struct rfs_err *err);
/* Remove the backup timer and the backup settings when the host leaves its cluster. The backups themselves stay. If
 * the host keeps its data, the settings are only renamed, for a restore. */
void host_backups_remove(const struct host *h);

#endif
