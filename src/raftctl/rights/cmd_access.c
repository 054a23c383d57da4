/* The command 'raftctl access': controls who may read and write which directories. */
#include <string.h>
#include "../core/confirm.h"
#include "../core/failed.h"
#include "../../cluster/dirs.h"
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

static const struct {
	const char *name, *operands;
	size_t operands_min, operands_max;
	bool is_change;
	int (*run)(struct rights *r);
} subcommands[] = {
        {"grant", "WHO read|write DIR", 3, 3, true, access_run_grant},
        {"revoke", "[--recursive] WHO DIR", 2, 2, true, access_run_revoke},
        {"reset", "DIR", 1, 1, true, access_run_reset},
        {"list", "[DIR]", 0, 1, false, access_run_list},
        {"check", "NAME KEY [read|write]", 2, 3, false, access_run_check},
};

static int access_run(struct ctl *ctl)
{
	const char *verb = ctl->args.operands[0];
	const size_t n = ctl->args.n_operands - 1;

	for (size_t i = 0; i < sizeof(subcommands) / sizeof(subcommands[0]); i++) {
		if (strcmp(verb, subcommands[i].name) != 0)
			continue;
		if (n < subcommands[i].operands_min || n > subcommands[i].operands_max)
			return ctl_error(ctl, CTL_USAGE, "usage: raftctl access %s %s", verb,
			                 subcommands[i].operands);
		if (ctl_has_option(ctl, OPT_RECURSIVE) && strcmp(verb, "revoke") != 0)
			return ctl_usage_error(ctl, "--recursive only works with 'access revoke'",
			                       NULL);
		if (subcommands[i].is_change && cluster_is_limited(ctl->cluster))
			return ctl_refuse_role(ctl, "access", CERT_ADMIN);
		return rights_run(ctl, subcommands[i].run);
	}
	return ctl_usage_error(
	        ctl, "the subcommand of access must be grant, revoke, reset, list or check", verb);
}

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
        "write /. So other rules take effect only after a command such as\n"
        "'raftctl access revoke everyone /'. For each WHO, the nearest rule at or above a key\n"
        "applies. A certificate gets the highest access granted to it, its groups or everyone.\n"
        "A reader can never write. Rules do not apply to admins and nodes.\n"
        "\n"
        "WHO is everyone, a group, or the name of a certificate. An ambiguous name means the\n"
        "group, and an unknown name a new group. To be explicit, use group:NAME or cert:NAME.\n"
        "\n"
        "grant and revoke create DIR if it is missing, and need TLS on all nodes. Only admins\n"
        "can rename or remove a directory with rules, and files cannot be renamed or linked into\n"
        "or out of it (EXDEV). After reset, DIR inherits its parent's rules.\n"
        "\n"
        "Three changes warn first, and prompt on a terminal: a reset that widens access, a grant\n"
        "that deletes rules in subdirectories, and a revoke that creates DIR. 'reset /' lets\n"
        "everyone write / again. Symbolic links are rejected.\n"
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
        .run = access_run,
        .leaves_session_empty = true,
};
