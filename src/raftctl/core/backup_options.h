/* The options that commands share for reading and for making backups. */
#ifndef RFS_RAFTCTL_CORE_BACKUP_OPTIONS_H
#define RFS_RAFTCTL_CORE_BACKUP_OPTIONS_H

#include "../../backup/backup.h"
#include "../../host/backups/host_backup_choices.h"
#include "ctl.h"

// clang-format off
#define AGE_OPTION_ENCRYPT_TO \
	OPTION_TEXT(OPT_ENCRYPT_TO, "RECIPIENT", "encrypt to this age public key, or to the keys in this file")
#define RCLONE_OPTION_CONFIG \
	OPTION_PATH(OPT_RCLONE_CONFIG, "FILE", "the file that defines the remote (default: rclone's own)")
#define BACKUP_INPUT_OPTIONS \
	OPTION_PATH(OPT_IDENTITY, "FILE", "the private key for an encrypted backup"), \
	RCLONE_OPTION_CONFIG
// clang-format on

/* The paragraph of --help that explains the operand BACKUP. */
#define BACKUP_INPUT_HELP                                                                          \
	"BACKUP is a file, a directory of daily backups, or the word \"latest\" for this host's\n" \
	"directory. In a directory, the backup with the newest data is used, whatever its date.\n" \
	"An encrypted backup needs --identity. NAME:PATH is a path on an rclone remote.\n"

/* Both results borrow the command line. */
struct backup_request ctl_backup_request(struct ctl *ctl, const char *name,
                                         enum backup_purpose purpose);
struct backup_choices ctl_backup_choices(const struct ctl *ctl);

enum backups_subcommand { BACKUPS_ON, BACKUPS_OFF, BACKUPS_NOW }; /* of `raftctl backups` */

#endif
