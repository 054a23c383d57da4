/* Backups of a cluster (docs/guide/backups.md). A backup is one file in the format of datadir/backup_file.h, which may
 * be encrypted. This folder creates, finds and opens such files. host/backups/ builds a host's daily backups on it.
 *
 * Creating a backup has three stages:
 *
 *   1. backup_source.h chooses the node and the log index: with a majority, or else from a single node.
 *   2. It passes the node's chunks to backup_output.h, which checks, encrypts and writes them.
 *   3. The file is read back and verified. Only then does it get its name, so a file with that name is complete.
 *
 * Reading one has two, both in backup_input.h: choose the file that the user means, and open it. What to do with the
 * contents is up to the caller, for example datadir/restore.h.
 *
 * The other headers serve both:
 *
 *   backup_dir.h     the names in a directory of daily backups
 *   backup_order.h   which of those backups has the newest data, and which have expired
 *   backup_remote.h  such a directory at another site
 *   backup_plan.h    the settings for daily backups
 *   kept_backups.h   the directories that a host has used before
 *   age.h, rclone.h  run these two programs
 *
 * All functions block. Notices go to the caller's struct dialog. */
#ifndef RFS_BACKUP_BACKUP_H
#define RFS_BACKUP_BACKUP_H

#include "age.h"
#include "backup_dir.h"
#include "backup_input.h"
#include "backup_source.h"
#include "rclone.h"

#endif
