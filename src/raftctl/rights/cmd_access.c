/* The command 'raftctl access': controls who may read and write which directories. */
#include <string.h>
#include "../../cluster/dirs.h"
#include "../core/failed.h"
#include "../keys/calls/take_key.h"
#include "access_priv.h"

/* Refuse a path that contains a symbolic link. The rules of the link's target are the ones that apply, so the command's
 * output for this path would mislead. */
static int refuse_links(struct ctl *ctl, const char *path)
{
	char target[FS_PATH_BYTES_MAX + 1];
	size_t n = strlen(path);
	const int rc = cluster_find_link(ctl->cluster, path, &n, target);

	if (rc != 0)
		return cluster_is_unanswered(rc) ? ctl_failed(ctl, path, rc, false) : CTL_DONE;
	return ctl_error(ctl, CTL_NO,
	                 "/%.*s is a symbolic link to %s, and access rules do not follow links. "
	                 "Specify the link's target instead",
	                 (int)n, path, target);
}

int access_take_path(struct ctl *ctl, size_t operand, char path[FS_PATH_BYTES_MAX + 1])
{
	int status;

	/* Refuse an empty path instead of treating it as the top directory. An unset variable in a script must not
	 * change the access rules of the whole cluster. */
	if (ctl->args.n_operands > operand && ctl->args.operands[operand][0] == '\0')
		return ctl_usage_error(ctl, "the path is empty. The top directory is /", NULL);
	status = ctl_take_folder(ctl, operand, path);
	return status == CTL_DONE && path[0] != '\0' ? refuse_links(ctl, path) : status;
}

int access_take_level(const struct ctl *ctl, size_t operand, enum access_level *level)
{
	const char *word = ctl->args.operands[operand];

	for (*level = ACCESS_READ; *level <= ACCESS_WRITE; (*level)++)
		if (strcmp(word, access_level_name(*level)) == 0)
			return CTL_DONE;
	return ctl_usage_error(ctl, "the access level must be read or write", word);
}

static int grant_run(struct ctl *ctl)
{
	return rights_run_change(ctl, access_run_grant);
}

static int revoke_run(struct ctl *ctl)
{
	return rights_run_change(ctl, access_run_revoke);
}

static int reset_run(struct ctl *ctl)
{
	return rights_run_change(ctl, access_run_reset);
}

static int list_run(struct ctl *ctl)
{
	return rights_run(ctl, access_run_list);
}

static int check_run(struct ctl *ctl)
{
	return rights_run(ctl, access_run_check);
}

static const struct ctl_subcommand rows[] = {
        {"grant",
         grant_run,
         3,
         3,
         {OPERAND_WHO, OPERAND_RIGHT, OPERAND_KEY},
         .usage = "raftctl access grant WHO read|write DIR"},
        {"revoke",
         revoke_run,
         2,
         2,
         {OPERAND_WHO, OPERAND_KEY},
         .options = CTL_OPTION_LIST(OPT_RECURSIVE),
         .usage = "raftctl access revoke [--recursive] WHO DIR"},
        {"reset", reset_run, 1, 1, {OPERAND_KEY}, .usage = "raftctl access reset DIR"},
        {"list", list_run, 0, 1, {OPERAND_KEY}, .usage = "raftctl access list [DIR]"},
        {"check",
         check_run,
         2,
         3,
         {OPERAND_WHO, OPERAND_KEY, OPERAND_RIGHT},
         .usage = "raftctl access check NAME KEY [read|write]"},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the subcommand of access must be grant, revoke, reset, list or check",
        .foreign_option = "--recursive only works with 'access revoke'",
        .checks_options_last = true,
};

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_RECURSIVE, "revoke: also remove the rules for WHO below DIR"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl access grant WHO read|write DIR   write includes read\n"
        "  raftctl access revoke WHO DIR\n"
        "  raftctl access reset DIR                  remove all rules for DIR\n"
        "  raftctl access list [DIR]                 the rules that apply in and below DIR\n"
        "  raftctl access check NAME KEY [read|write]\n"
        "\n"
        "A rule sets the access to a directory tree. A new cluster has one rule: everyone may\n"
        "write /. That rule does not apply to a certificate from 'cert create', or to a host "
        "whose\n"
        "token named a group. For each WHO, the nearest rule at or above a key applies. A\n"
        "certificate gets the highest access of all rules that apply to it.\n"
        "A reader can never write. Rules do not apply to admins and nodes.\n"
        "\n"
        "WHO is everyone, a group, or the name of a certificate. An ambiguous name means the\n"
        "group, and an unknown name a new group. To be explicit, use group:NAME or cert:NAME.\n"
        "\n"
        "grant and revoke create DIR if it is missing, and need TLS on all nodes. Only admins\n"
        "can rename or remove a directory with rules, and files cannot be renamed or linked into\n"
        "or out of it (EXDEV). After reset, DIR inherits its parent's rules.\n"
        "\n"
        "Two changes need confirmation: a reset that widens access, and a grant that deletes\n"
        "rules in subdirectories. A revoke that creates DIR prints a warning. 'reset /' lets\n"
        "everyone write / again. Symbolic links are rejected.\n"
        "\n"
        "revoke fails if WHO still has access through another rule. A grant opens no old version\n"
        "that was gone by then.\n"
        "\n"
        "check prints the access that NAME has to KEY, and the rule that grants it. Only admins\n"
        "may change rules, or see those of other certificates.\n"
        "\n"
        "Exit codes: 0 done, or nothing to change; 1 not possible; 2 wrong usage; 3 no majority\n"
        "responded in time; 4 permission denied, or a node does not require TLS.\n"
        "check: 0 NAME has the access (default: read); 1 it does not, or there is no such NAME.\n";

const struct ctl_command cmd_access = {
        .name = "access",
        .operands = "grant|revoke|reset|list|check ...",
        .summary = "control who may read and write which directories",
        .details = details,
        .operands_min = 1,
        .operands_max = 4,
        .options = options,
        .offers_commands = true,
        .kinds = {OPERAND_OTHER, OPERAND_KEY},
        .subcommands = &subcommands,
        .leaves_session_empty = true,
};
