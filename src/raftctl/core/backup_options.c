/* Turns the options for backups into plain arguments. */
#include "backup_options.h"

#include "confirm.h"

static_assert(AGE_VALUES_MAX >= CTL_GIVEN_MAX, "each --encrypt-to fits");

static bool ask_for_cluster(void *ctl, size_t number, bool is_last)
{
	char question[96];

	(void)snprintf(question, sizeof(question), "Restore cluster %zu?%s", number,
	               is_last ? "" : " Type n for the next one.");
	return !interrupts_pending() && ctl_user_agrees(ctl, question);
}

struct backup_request ctl_backup_request(struct ctl *ctl, const char *name,
                                         enum backup_purpose purpose)
{
	const struct ctl_args *args = &ctl->args;
	const bool can_ask = !ctl_has_option(ctl, OPT_YES) && ctl_can_ask(ctl);

	return (struct backup_request){
	        .name = name,
	        .purpose = purpose,
	        .identity = ctl_args_option(args, OPT_IDENTITY),
	        .rclone_config = ctl_args_option(args, OPT_RCLONE_CONFIG),
	        .cluster_file = args->target.file,
	        .data_dir = args->target.data_dir,
	        .backup_dir = ctl_args_option(args, OPT_BACKUP_DIR),
	        .is_foreground = ctl_has_option(ctl, OPT_FOREGROUND),
	        .dialog = &ctl->dialog,
	        .wants_cluster = can_ask ? ask_for_cluster : NULL,
	        .ctx = ctl,
	};
}

struct backup_choices ctl_backup_choices(const struct ctl *ctl)
{
	const struct ctl_args *args = &ctl->args;
	struct backup_choices c = {
	        .dir = ctl_args_option(args, OPT_BACKUP_DIR),
	        .keep = ctl_args_option(args, OPT_BACKUP_KEEP),
	        .no_encryption = ctl_has_option(ctl, OPT_NO_ENCRYPTION),
	        .with_history = ctl_has_option(ctl, OPT_WITH_HISTORY),
	        .no_history = ctl_has_option(ctl, OPT_NO_HISTORY),
	        .for_cluster = ctl_has_option(ctl, OPT_FOR_CLUSTER),
	        .follow_cluster = ctl_has_option(ctl, OPT_FOLLOW_CLUSTER),
	        .copy_to = ctl_args_option(args, OPT_COPY_TO),
	        .rclone_config = ctl_args_option(args, OPT_RCLONE_CONFIG),
	        .copy_unencrypted = ctl_has_option(ctl, OPT_COPY_UNENCRYPTED),
	        .write_once = ctl_has_option(ctl, OPT_WRITE_ONCE),
	        .no_copy = ctl_has_option(ctl, OPT_NO_COPY),
	        .is_sure = ctl_has_option(ctl, OPT_YES),
	        .no_backups = ctl_has_option(ctl, OPT_NO_BACKUPS),
	        .mount_only = ctl_has_option(ctl, OPT_MOUNT_ONLY),
	        .becomes_supervisor = ctl_has_option(ctl, OPT_FOREGROUND),
	        .has_identity = ctl_has_option(ctl, OPT_IDENTITY),
	};
	const char *value;

	while ((value = ctl_args_repeated(args, OPT_ENCRYPT_TO, c.encrypt_to.n)) != NULL)
		c.encrypt_to.at[c.encrypt_to.n++] = value;
	return c;
}
