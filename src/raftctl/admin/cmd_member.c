/* The command 'raftctl member': lists, adds, promotes and removes nodes of the cluster. */
#include <inttypes.h>
#include <string.h>
#include "../core/output.h"
#include "../core/survey.h"
#include "admin.h"
#include "cmd_cert.h"

#define LIST_GRACE_MS 500u

/* ---- list ---- */

static const char *role_of(const struct survey *s, uint64_t id)
{
	for (size_t i = 0; i < s->n; i++)
		if (s->nodes[i].reachable && s->nodes[i].status.node_id == id)
			return s->nodes[i].status.role;
	return "unreachable";
}

static void print_member(const struct survey *s, const struct wire_member *m, json_t *list)
{
	const char *kind = m->learner ? "learner" : "voter", *role = role_of(s, m->id);

	if (list == NULL)
		text_print(stdout, "%" PRIu64 " %s %s %s\n", m->id, m->address, kind, role);
	else
		(void)json_array_append_new(list, json_pack("{s:I, s:s, s:s, s:s, s:b}", "id",
		                                            (json_int_t)m->id, "address",
		                                            m->address, "kind", kind, "role", role,
		                                            "promote", m->promote));
}

static int list_members(struct ctl *ctl)
{
	struct survey *s = ctl_survey(ctl, ctl->timeout_ms, LIST_GRACE_MS);
	const struct wire_status *membership;
	struct survey_leader leader;
	json_t *members = ctl->args.json ? json_array() : NULL;
	struct rfs_err refusal = {0};

	if (survey_refused(s, &refusal))
		return ctl_error(ctl, CTL_REFUSED, "%s", refusal.msg);
	survey_get_leader(s, &leader);
	membership = survey_membership(s);
	if (membership == NULL)
		return ctl_error(ctl, CTL_NO_ANSWER,
		                 "no node answers\n'raftctl status' shows the reasons.");
	for (size_t i = 0; i < membership->n_members; i++)
		print_member(s, &membership->members[i], members);
	if (members != NULL)
		ctl_json_print(json_pack("{s:o, s:b, s:I, s:b}", "members", members, "confirmed",
		                         leader.known, "index", (json_int_t)membership->conf_index,
		                         "joint", membership->conf_joint));
	else if (!leader.known)
		(void)fputs("raftctl: there is no leader, so this list may be out of date\n",
		            stderr);
	return CTL_DONE;
}

/* ---- changes ---- */

static int remove_member(struct ctl *ctl, const struct wire_admin *what)
{
	struct roster after;
	int status;

	cert_foresee_removal(ctl, what->member, &after);
	status = ctl_admin(ctl, NULL, what);
	if (status == CTL_DONE)
		cert_warn_of_old(ctl, &after);
	roster_free(&after);
	return status;
}

static int change_members(struct ctl *ctl, enum wire_admin_kind kind)
{
	struct wire_admin what = {.kind = kind};
	size_t operands = kind == WIRE_ADMIN_ADD ? 3 : 2;
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;

	if (ctl->args.n_operands != operands)
		return ctl_usage_error(ctl,
		                       ctl->args.n_operands < operands ? "too few arguments"
		                                                       : "too many arguments",
		                       NULL);
	if (!ctl_parse_id(ctl->args.operands[1], &what.member))
		return ctl_usage_error(ctl, "the ID of the node must be a number above 0",
		                       ctl->args.operands[1]);
	if (kind == WIRE_ADMIN_ADD) {
		if (config_parse_endpoint(ctl->args.operands[2], host, &port) != 0 ||
		    !config_host_ok(host))
			return ctl_usage_error(ctl,
			                       "the address must be HOST:PORT, where the other "
			                       "nodes can reach the new one",
			                       ctl->args.operands[2]);
		config_format_endpoint(host, port, what.address, sizeof(what.address));
		what.learner = ctl_args_option(&ctl->args, "learner") != NULL;
	} else if (ctl_args_option(&ctl->args, "learner") != NULL) {
		return ctl_usage_error(ctl, "--learner can only be used with 'member add'", NULL);
	}
	return kind == WIRE_ADMIN_REMOVE ? remove_member(ctl, &what) : ctl_admin(ctl, NULL, &what);
}

static int member_run(struct ctl *ctl)
{
	const char *verb = ctl->args.operands[0];

	if (strcmp(verb, "list") == 0)
		return ctl->args.n_operands == 1 ? list_members(ctl)
		                                 : ctl_usage_error(ctl, "too many arguments", NULL);
	if (strcmp(verb, "add") == 0)
		return change_members(ctl, WIRE_ADMIN_ADD);
	if (strcmp(verb, "promote") == 0)
		return change_members(ctl, WIRE_ADMIN_PROMOTE);
	if (strcmp(verb, "remove") == 0)
		return change_members(ctl, WIRE_ADMIN_REMOVE);
	return ctl_usage_error(ctl, "the subcommand of member must be list, add, promote or remove",
	                       ctl->args.operands[0]);
}

static const char details[] =
        "  raftctl member list              ID HOST:PORT voter|learner ROLE\n"
        "  raftctl member remove 1\n"
        "\n"
        "To add a node, start it on the new machine, then add it:\n"
        "\n"
        "  raftd --join OLD:PORT --id 4 --listen HOST:PORT --data-dir DIR\n"
        "  raftctl member add 4 HOST:PORT\n"
        "\n"
        "Clients can continue meanwhile. A new node starts as a learner, without a vote, and\n"
        "receives the data. It becomes a voter as soon as it has caught up. With --learner it\n"
        "stays a learner until 'raftctl member promote ID'. A leader that is removed first\n"
        "transfers its leadership.\n"
        "\n"
        "The cluster makes one change at a time. Repeating a command is safe. If a node has\n"
        "lost its disk, remove it and add it again; 'raftd --rebuild' does both.\n"
        "\n"
        "Exit codes: 0 done and committed; 1 refused (no such member, address in use, last\n"
        "voter); 2 wrong usage or configuration; 3 no answer from a majority in time; 4\n"
        "permission denied.\n";

static const struct ctl_option options[] = {
        {"learner", NULL, "with add: the node stays a learner until 'member promote'"},
        {NULL, NULL, NULL},
};

const struct ctl_command cmd_member = {
        .name = "member",
        .operands = "list | add ID HOST:PORT | promote ID | remove ID",
        .summary = "list, add, promote and remove members",
        .details = details,
        .operands_min = 1,
        .operands_max = 3,
        .options = options,
        .run = member_run,
};
