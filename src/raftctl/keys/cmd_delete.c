/* The command 'raftctl delete': removes a key, or a directory with everything in it. */
#include <errno.h>
#include "call.h"
#include "condition.h"
#include "table_keys.h"
#include "take_key.h"

static void mention_table_keys(struct ctl *ctl, const char *key)
{
	struct ctl_dir left = {0};
	struct fs_attr table;

	key += key[0] == '/';
	if (ctl_list_table(ctl, key, &table, &left) == 0 && left.n > 0)
		(void)ctl_error(
		        ctl, CTL_DONE,
		        "%s: %zu keys of etcd's API at or below this path stay, because they "
		        "are in " KEY_TABLE_NAME ". The first is " KEY_TABLE_NAME "/%s",
		        key, left.n, left.at[0].name);
	ctl_dir_free(&left);
}

static int delete_run(struct ctl *ctl)
{
	const char *key = ctl->args.operands[0];
	struct fs_op op = {.kind = FS_OP_DELETE};
	struct ctl_condition only_if;
	struct fs_result result;
	int rc = ctl_take_key(ctl, &key, CTL_KEY_EXISTING), status;

	op.path = fs_str_of(key);
	if (rc == 0)
		rc = ctl_check_key(ctl, key);
	if (rc == 0)
		rc = ctl_condition_take(ctl, key, &only_if);
	if (rc != 0)
		return rc;
	if (ctl_args_option(&ctl->args, "recursive") != NULL)
		op.flags |= FS_F_RECURSIVE;
	rc = ctl_change(ctl, op, &only_if, &result);
	status = ctl_finish_change(ctl, key, rc == -ENOTDIR ? -ENOENT : rc, &result, &only_if);
	if (rc == -ENOENT || rc == -ENOTDIR || (rc == 0 && op.flags != 0))
		mention_table_keys(ctl, key);
	return status;
}

static const struct ctl_option options[] = {
        {"recursive", NULL, "delete a directory and everything in it, in one step"},
        {"if-version", "N", "only delete KEY if its version is N ('raftctl get --json' shows it)"},
        {0},
};

static const char details[] =
        "  raftctl delete color\n"
        "  raftctl delete --recursive app\n"
        "\n"
        "The command returns when a majority of the nodes has the change on disk. KEY may be\n"
        "an empty directory.\n"
        "\n"
        "Exit codes: 0 deleted; 1 no such key, another version, or the directory is not\n"
        "empty or has rules ('raftctl access'); 2 wrong usage; 3 no answer from a majority in\n"
        "time, and the message says whether the key may have been deleted; 4 permission denied.\n";

const struct ctl_command cmd_delete = {
        .name = "delete",
        .operands = "KEY",
        .summary = "remove a key",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .run = delete_run,
};
