/* The command 'raftctl delete': removes a key, or a directory with everything in it. */
#include <errno.h>
#include "../../cluster/cluster.h"
#include "../../cluster/dirs.h"
#include "../../cluster/own_rights.h"
#include "../core/confirm.h"
#include "calls/condition.h"
#include "calls/take_key.h"

/* Returns how many keys stay. */
static size_t mention_table_keys(struct ctl *ctl, const char *key)
{
	SCOPED(dir_list_free) struct dir_list left = {0};
	struct fs_attr table;

	key += key[0] == '/';
	if (cluster_list_table(ctl->cluster, key, &table, &left) == 0 && left.n > 0)
		ctl_warn(ctl,
		        "%s: %zu keys of etcd's API at or below this path stay, because they "
		        "are in " KEY_TABLE_NAME ". The first is " KEY_TABLE_NAME "/%s",
		        key, left.n, left.at[0].name);
	return left.n;
}

/* Say which rules a recursive delete removes. If the rules are not known, the delete itself fails. */
static int confirm_rules(struct ctl *ctl, const char *key)
{
	const struct access_dir *top, *first = NULL;
	struct own_rights r;
	int status = CTL_DONE;
	bool is_exact;
	size_t n = 0;

	if (cluster_is_limited(ctl->cluster) || own_rights_get(ctl->cluster, &r) != 0)
		return CTL_DONE;
	top = access_find_path(r.table, fs_str_of(key), &is_exact);
	for (const struct access_dir *d = top; is_exact && d < r.table->dirs + r.table->n_dirs; d++)
		if (d->n_rules > 0 && (d == top || access_path_is_below(d->path, top->path)) &&
		    n++ == 0)
			first = d;
	if (first != NULL && top->parent != NULL)
		status = ctl_confirm(
		        ctl,
		        "this also removes the rules of %.*s%s. A new directory with "
		        "the same name has only the rules from above",
		        (int)first->path.len, first->path.p,
		        n > 1 ? " and of other directories" : "");
	own_rights_free(&r);
	return status;
}

static int delete_run(struct ctl *ctl)
{
	const char *key = ctl->args.operands[0];
	struct fs_op op = {.kind = FS_OP_DELETE};
	struct cluster_condition only_if;
	struct fs_result result;
	int rc = ctl_take_key(ctl, &key, CTL_KEY_EXISTING), status;

	op.path = fs_str_of(key);
	if (rc == 0)
		rc = ctl_check_key(ctl, key);
	if (rc == 0)
		rc = ctl_condition_take(ctl, key, &only_if);
	if (rc != 0)
		return rc;
	if (ctl_has_option(ctl, OPT_RECURSIVE) || ctl_has_option(ctl, OPT_R))
		op.flags |= FS_F_RECURSIVE;
	if (op.flags != 0 && (status = confirm_rules(ctl, key)) != CTL_DONE)
		return status;
	if (op.flags != 0 && mention_table_keys(ctl, key) > 0 && !ctl_user_agrees(ctl, "Continue?"))
		return ctl_error(ctl, CTL_NO, "nothing was changed");
	rc = cluster_change(ctl->cluster, op, &only_if, &result);
	status = ctl_finish_change(ctl, key, rc == -ENOTDIR ? -ENOENT : rc, &result, &only_if);
	if (op.flags == 0 && (rc == -ENOENT || rc == -ENOTDIR))
		(void)mention_table_keys(ctl, key);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_RECURSIVE, "delete a directory and everything in it, in one step"),
        OPTION_FLAG(OPT_R, "the same as --recursive"),
        OPTION_NUMBER(OPT_IF_VERSION, "N", 0, UINT64_MAX, "only delete KEY if its version is N ('raftctl get --json' shows it)"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl delete color\n"
        "  raftctl delete --recursive app\n"
        "\n"
        "The command returns when a majority of the nodes has the change on disk. KEY may be\n"
        "an empty directory. An admin can delete directories with access rules ('raftctl\n"
        "access'). That needs confirmation, because their rules are removed too. Access to their\n"
        "history stays restricted.\n"
        "\n"
        "Exit codes: 0 deleted; 1 no such key, version mismatch, or the directory is not empty\n"
        "or has rules that must stay; 2 wrong usage; 3 no response from a majority in time, and\n"
        "the message says whether the key may have been deleted; 4 permission denied.\n";

const struct ctl_command cmd_delete = {
        .name = "delete",
        .operands = "KEY",
        .summary = "remove a key",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .run = delete_run,
        .leaves_session_empty = true,
        .kinds = {OPERAND_KEY},
};
