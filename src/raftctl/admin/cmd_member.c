/* The command 'raftctl member': lists, adds, promotes and removes nodes of the cluster. */

#include <inttypes.h>
#include <time.h>
#include "../../host/procedures/membership.h"
#include "../../status/verdict.h"
#include "../core/catch_up.h"
#include "../core/output.h"
#include "../core/survey.h"
#include "admin.h"
#include "cmd_cert.h"

#define LIST_GRACE_MS 500u
#define POLL_MS       200u

static void warn_of_two_voters(const struct ctl *ctl, const struct survey *s)
{
	if (!ctl->args.json && verdict_has_two_voters(s))
		(void)fprintf(stderr, "raftctl: warning: %s\n", warnings_of_two_voters(s, 0));
}

/* ---- list ---- */

static void print_member(const struct survey *s, const struct wire_member *m, json_t *list)
{
	const struct survey_node *n = survey_answer_of(s, m->id);
	const char *kind = wire_member_kind(m), *role = n != NULL ? n->status.role : "unreachable";
	json_t *o;

	if (list == NULL) {
		text_print(stdout, "%" PRIu64 " %s %s %s\n", m->id, m->address, kind, role);
		return;
	}
	o = json_pack("{s:I, s:s, s:s, s:s, s:b}", "id", (json_int_t)m->id, "address", m->address,
	              "kind", kind, "role", role, "promote", m->promote);
	if (o != NULL) {
		const struct fact_output out = ctl_fact_output(o);

		ctl_json_set_text(o, "name", survey_name_of(s, m->id));
		facts_of_site(&out, s, m->id);
	}
	(void)json_array_append_new(list, o);
}

static int list_members(struct ctl *ctl)
{
	struct survey *s = cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, LIST_GRACE_MS);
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
		                 "no node responds\n'raftctl status' shows the reasons.");
	for (size_t i = 0; i < membership->n_members; i++)
		print_member(s, &membership->members[i], members);
	if (members != NULL)
		ctl_json_print(json_pack("{s:o, s:b, s:I, s:b}", "members", members, "confirmed",
		                         leader.known, "index", (json_int_t)membership->conf_index,
		                         "joint", membership->conf_joint));
	else if (!leader.known)
		(void)fputs("raftctl: there is no leader, so this list may be out of date\n",
		            stderr);
	warn_of_two_voters(ctl, s);
	return CTL_DONE;
}

/* ---- changes ---- */

static int remove_member(struct ctl *ctl, const struct wire_admin *what)
{
	struct roster after = {0};
	struct failure f = {0};
	int status;

	if (membership_await_others(ctl->cluster, what->member, &f) != 0 ||
	    membership_confirm_removal(ctl->cluster, &ctl->dialog, what->member, time(NULL), &after,
	                               &f) != 0)
		status = ctl_report(ctl, &f);
	else
		status = ctl_admin(ctl, NULL, what);
	if (status == CTL_DONE &&
	    membership_finish_removal(ctl->cluster, &after, what->member, &f) != 0)
		status = ctl_report(ctl, &f);
	if (status == CTL_DONE)
		cert_warn_of_old(ctl, &after);
	roster_free(&after);
	return status;
}

static int wait_for_node(struct ctl *ctl, const struct wire_admin *added)
{
	struct failure f = {0};

	if (membership_await_catch_up(ctl->cluster, added, &f, ctl_show_catch_up, ctl) != 0)
		return ctl_report(ctl, &f);
	if (!ctl->args.json && added->kind == WIRE_ADMIN_ADD)
		(void)printf("node %" PRIu64 " has caught up\n", added->member);
	return CTL_DONE;
}

static int promote_member(struct ctl *ctl, const struct wire_admin *what)
{
	struct failure f = {0};
	int status;

	if (membership_await_learner(ctl->cluster, what->member, &f) != 0)
		return ctl_report(ctl, &f);
	status = ctl_admin(ctl, NULL, what);
	(void)fflush(stdout);
	return status == CTL_DONE ? wait_for_node(ctl, what) : status;
}

static int add_member(struct ctl *ctl, struct wire_admin *what)
{
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;
	int status;

	if (!ctl_parse_id(ctl->args.operands[1], &what->member))
		return ctl_usage_error(ctl, "the ID of the node must be a number above 0",
		                       ctl->args.operands[1]);
	if (config_parse_endpoint(ctl->args.operands[2], host, &port) != 0 || !config_host_ok(host))
		return ctl_usage_error(ctl,
		                       "the address must be HOST:PORT, where the other "
		                       "nodes can reach the new one",
		                       ctl->args.operands[2]);
	config_format_endpoint(host, port, what->address, sizeof(what->address));
	what->learner = ctl_has_option(ctl, OPT_LEARNER);
	what->is_witness = ctl_has_option(ctl, OPT_WITNESS);
	status = ctl_admin(ctl, NULL, what);
	(void)fflush(stdout);
	return status == CTL_DONE && ctl_has_option(ctl, OPT_WAIT) ? wait_for_node(ctl, what)
	                                                         : status;
}

static int change_member(struct ctl *ctl, struct wire_admin *what)
{
	int status;

	if (ctl_has_option(ctl, OPT_LEARNER))
		return ctl_usage_error(ctl, "--learner can only be used with 'member add'", NULL);
	if (ctl_has_option(ctl, OPT_WITNESS))
		return ctl_usage_error(ctl, "--witness can only be used with 'member add'", NULL);
	if (ctl_has_option(ctl, OPT_WAIT))
		return ctl_usage_error(ctl, "--wait can only be used with 'member add'", NULL);
	status = ctl_parse_node(ctl, ctl->args.operands[1], &what->member);
	if (status != CTL_DONE)
		return status;
	return what->kind == WIRE_ADMIN_REMOVE ? remove_member(ctl, what)
	                                       : promote_member(ctl, what);
}

static int change_members(struct ctl *ctl)
{
	const enum wire_admin_kind kind =
	        (enum wire_admin_kind)ctl_find_subcommand(&ctl->args)->variant;
	struct wire_admin what = {.kind = kind};
	int status;

	status = kind == WIRE_ADMIN_ADD ? add_member(ctl, &what) : change_member(ctl, &what);
	if (status == CTL_DONE)
		warn_of_two_voters(ctl, cluster_survey(ctl->cluster, LIST_GRACE_MS, POLL_MS));
	return status;
}

static const struct ctl_subcommand rows[] = {
        {"list", list_members, .operands_max = 0},
        {"add", change_members, 2, 2, .variant = WIRE_ADMIN_ADD},
        {"promote", change_members, 1, 1, {OPERAND_NODE}, .variant = WIRE_ADMIN_PROMOTE},
        {"remove", change_members, 1, 1, {OPERAND_NODE}, .variant = WIRE_ADMIN_REMOVE},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the subcommand of member must be list, add, promote or remove",
};

static const char details[] =
        "  raftctl member list              ID HOST:PORT voter|learner|witness ROLE\n"
        "  raftctl member remove 1\n"
        "  raftctl member remove beta       NODE is an id, the name of a host, or an address\n"
        "\n"
        "To add a node, start it on the new machine, then add it:\n"
        "\n"
        "  raftd --join OLD:PORT --id 4 --listen HOST:PORT --data-dir DIR\n"
        "  raftctl member add 4 HOST:PORT --wait\n"
        "\n"
        "Clients are not interrupted. A new node starts as a learner, without a vote, and\n"
        "receives the data. It becomes a voter as soon as it has caught up. With --learner it\n"
        "is a standby: it stays a learner until 'raftctl member promote NODE', which returns\n"
        "once the node is a voter. A leader that is removed first transfers its leadership.\n"
        "\n"
        "In a cluster created with 'raftctl init', remove also locks out the node's host.\n"
        "Removing a node with data invalidates all tokens. In a cluster that was created with\n"
        "'raftctl init', remove needs confirmation.\n"
        "\n"
        "The cluster makes one change at a time. Repeating a command is safe. If a node has\n"
        "lost its disk, remove it and add it again. 'raftctl rebuild' does both; in a cluster\n"
        "that was set up by hand, use 'raftd --rebuild'.\n"
        "\n"
        "Exit codes: 0 done and committed; 1 refused (no such member, address in use, last\n"
        "voter); 2 wrong usage or configuration; 3 no response from a majority in time;\n"
        "4 permission denied.\n";

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_LEARNER, "with add: the node stays a learner until 'member promote'"),
        OPTION_FLAG(OPT_WITNESS, "with add: the node is a witness, started with 'raftd --witness'"),
        OPTION_FLAG(OPT_WAIT, "with add: show the progress until the node has caught up"),
        CTL_OPTION_YES,
        {0},
};

const struct ctl_command cmd_member = {
        .name = "member",
        .operands = "list | add ID HOST:PORT | promote NODE | remove NODE",
        .summary = "list, add and remove nodes, or promote a learner to a voter",
        .details = details,
        .operands_min = 1,
        .operands_max = 3,
        .options = options,
        .subcommands = &subcommands,
};
