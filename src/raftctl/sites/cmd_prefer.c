/* The command 'raftctl prefer': shows and sets the nodes that are preferred as the leader. */
#include "../../base/log.h"
#include "../admin/admin.h"
#include "../core/output.h"
#include "../core/survey.h"

#define GRACE_MS 500u

static void print_preferred(const struct ctl *ctl, const struct survey *s,
                            const struct wire_admin *preferred)
{
	json_t *list = json_array();
	SCOPED(buf_free) struct buf text = {0};

	buf_printf(&text, preferred->n_members > 0 ? "preferred as the leader: "
	                                           : "no node is preferred as the leader");
	survey_put_nodes(&text, s, preferred->members, preferred->n_members);
	buf_printf(&text, "\n");
	for (size_t i = 0; i < preferred->n_members; i++) {
		const raft_id id = preferred->members[i];

		(void)json_array_append_new(list, ctl_json_id(id));
		if (standbys_include(s, id))
			buf_printf(&text,
			           "node %llu is a standby, so it cannot lead until it becomes a "
			           "voter\n",
			           ull(id));
	}
	if (ctl->args.json)
		ctl_json_print(json_pack("{s:O}", "preferred", list));
	else
		(void)fputs((const char *)text.data, stdout);
	json_decref(list);
}

static int set_preferred(struct ctl *ctl, const struct survey *s, struct wire_admin *ask)
{
	char text[WIRE_TEXT_MAX];
	struct rfs_err err = {0};
	raft_id id;
	int rc;

	for (size_t i = 0; i < ctl->args.n_operands; i++) {
		if (survey_find_node(s, ctl->args.operands[i], &id, &err) != 0)
			return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
		if (!wire_admin_names(ask, id))
			ask->members[ask->n_members++] = id;
	}
	rc = cluster_admin(ctl->cluster, NULL, ask, text);
	return rc == 0 ? CTL_DONE
	               : ctl_error(ctl, ctl_exit_of(rc), "cannot set the preferred leaders: %s",
	                           text[0] != '\0' ? text : rfs_strerror(rc));
}

static int prefer_run(struct ctl *ctl)
{
	struct wire_admin ask = {.kind = WIRE_ADMIN_PREFER};
	const bool is_cleared = ctl_has_option(ctl, OPT_NONE);
	const struct wire_status *st;
	struct rfs_err err = {0};
	const struct survey *s;
	int status = CTL_DONE;

	if (is_cleared && ctl->args.n_operands > 0)
		return ctl_usage_error(ctl, "specify either nodes or --none, not both", NULL);
	s = cluster_survey(ctl->cluster, ctl->cluster->timeout_ms, GRACE_MS);
	st = view_members(s);
	if (survey_refused(s, &err))
		return ctl_error(ctl, CTL_REFUSED, "%s", err.msg);
	if (st == NULL)
		return ctl_error(ctl, CTL_NO_ANSWER, "no node responds. See 'raftctl status'");
	if (is_cleared || ctl->args.n_operands > 0)
		status = set_preferred(ctl, s, &ask);
	else
		for (size_t i = 0; i < st->n_members; i++)
			if (st->members[i].is_preferred)
				ask.members[ask.n_members++] = st->members[i].id;
	if (status == CTL_DONE)
		print_preferred(ctl, s, &ask);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_NONE, "clear the list of preferred nodes"),
        {0},
};

static const char details[] =
        "  raftctl prefer alpha beta\n"
        "  raftctl prefer                shows the preferred nodes\n"
        "  raftctl prefer --none\n"
        "\n"
        "Sets the nodes that should lead, such as those near the writers. NODE is an id, a host\n"
        "name or an address. The new list replaces the old one.\n"
        "\n"
        "Any voter can still win an election, but it then transfers the leadership to a preferred\n"
        "voter that has been healthy for 10 seconds. So a 'raftctl transfer' to another node is\n"
        "temporary. The delay of 10 seconds doubles, up to 85 minutes, each time a preferred\n"
        "leader fails within 10 minutes of its election.\n"
        "\n"
        "Exit codes: 0 done; 1 no such node, or it is a witness; 2 wrong usage or configuration;\n"
        "3 no response from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_prefer = {
        .name = "prefer",
        .operands = "[NODE...]",
        .summary = "show or set the preferred leaders",
        .details = details,
        .operands_max = WIRE_MEMBERS_MAX,
        .options = options,
        .run = prefer_run,
};
