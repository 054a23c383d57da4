/* What the user has chosen for the daily backups, as it was typed. All zero: nothing. */
#ifndef RFS_HOST_BACKUPS_HOST_BACKUP_CHOICES_H
#define RFS_HOST_BACKUPS_HOST_BACKUP_CHOICES_H

#include "../../backup/age.h"

#define BACKUP_KEEP_MAX 100000

struct backup_choices {
	const char *dir, *keep;
	struct age_values encrypt_to;

	/* Only for `raftctl backups on`: */
	bool no_encryption, with_history, no_history, for_cluster, follow_cluster;
	const char *copy_to, *rclone_config;
	bool copy_unencrypted, write_once, no_copy;
	bool is_sure; /* continue even if another host cannot encrypt */

	/* Only for init and join: */
	bool no_backups, mount_only;
	bool becomes_supervisor; /* this process will start the nightly backup */
	bool has_identity;       /* the user has a private key for the restored backup */
};

/* Whether the user has chosen a directory, a retention or keys. */
static inline bool backup_choices_have_settings(const struct backup_choices *c)
{
	return c->dir != NULL || c->keep != NULL || c->encrypt_to.n > 0;
}

#endif
