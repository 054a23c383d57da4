/* The command 'raftctl group': puts certificates into groups, so that one access rule can cover all of them. */
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../admin/admin.h"
#include "../core/failed.h"
#include "../core/offer.h"
#include "../core/output.h"
#include "subject.h"

static bool is_in_group(const struct access_member *m, const char *group)
{
	return fs_str_cmp(m->group, fs_str_of(group)) == 0;
}

/* ---- list ---- */

static int by_group_and_name(const void *left, const void *right)
{
	const struct access_member *a = left, *b = right;
	int order = fs_str_cmp(a->group, b->group);

	return order != 0 ? order : fs_str_cmp(a->name, b->name);
}

/* Get the members of all groups, sorted. For each group that an access rule names, a placeholder with an empty name is
 * added, so that groups without members are listed too. */
static struct access_member *sort_members(const struct rights *r, size_t *n)
{
	const struct access_table *t = r->own.table;
	struct access_member *all = mem_calloc(t->n_members + t->n_rules + 1, sizeof(*all));

	memcpy(all, t->members, t->n_members * sizeof(*all));
	*n = t->n_members;
	for (const struct access_rule *rule = t->rules; rule < t->rules + t->n_rules; rule++)
		if (r->has_roster && !access_id_is_key(rule->subject) &&
		    !subject_is_everyone(rule->subject))
			all[(*n)++] =
			        (struct access_member){.name = FS_STR(""), .group = rule->name};
	qsort(all, *n, sizeof(*all), by_group_and_name);
	return all;
}

/* Append the names of the `n` members of one group to `text`, and return them as a JSON array. */
static json_t *list_names(const struct access_member *members, size_t n, struct buf *text)
{
	json_t *names = json_array();

	for (const struct access_member *m = members; m < members + n; m++) {
		if (m->name.len == 0)
			continue;
		buf_printf(text, "%s", json_array_size(names) > 0 ? " " : "");
		text_put_escaped(text, m->name.p, m->name.len);
		(void)json_array_append_new(names, json_stringn(m->name.p, m->name.len));
	}
	buf_printf(text, "%s\n", json_array_size(names) > 0 ? "" : "-");
	return names;
}

/* Append a table row for each group to `cells`, and return the groups as a JSON array. If `only` is not NULL, list just
 * that group, even if it has no members. */
static json_t *list_groups(const struct rights *r, const char *only, struct buf *cells)
{
	json_t *list = json_array();
	size_t n, end;
	struct access_member *all = sort_members(r, &n);

	buf_printf(cells, "group\tmembers\n");
	for (size_t i = 0; i < n; i = end) {
		const struct fs_str group = all[i].group;

		for (end = i; end < n && fs_str_cmp(all[end].group, group) == 0;)
			end++;
		if (only != NULL && !is_in_group(&all[i], only))
			continue;
		text_put_escaped(cells, group.p, group.len);
		buf_put_u8(cells, '\t');
		(void)json_array_append_new(list, json_pack("{s:s%, s:o}", "name", group.p,
		                                            (size_t)group.len, "members",
		                                            list_names(&all[i], end - i, cells)));
	}
	if (only != NULL && json_array_size(list) == 0) {
		buf_printf(cells, "%s\t-\n", only);
		(void)json_array_append_new(list,
		                            json_pack("{s:s, s:[]}", "name", only, "members"));
	}
	free(all);
	return list;
}

static int take_group(const struct rights *r, bool must_exist, struct subject *group)
{
	int status = rights_find_group(r, r->ctl->args.operands[1], group);

	if (status != CTL_DONE)
		return status;
	if (subject_is_everyone(group->id))
		return ctl_error(r->ctl, CTL_USAGE,
		                 "the name everyone means all certificates, and is not a group. "
		                 "Choose another name");
	if (must_exist && group->is_unknown && cluster_is_limited(r->ctl->cluster))
		return ctl_refuse_role(r->ctl, group->name, CERT_ADMIN);
	if (must_exist && group->is_unknown)
		return ctl_error(r->ctl, CTL_NO,
		                 "there is no group %s. 'raftctl group list' shows the groups",
		                 group->name);
	return CTL_DONE;
}

static int list_run(struct rights *r)
{
	const bool is_one = r->ctl->args.n_operands > 1;
	struct buf cells = {0};
	struct subject group;
	int status = is_one ? take_group(r, true, &group) : CTL_DONE;

	if (status == CTL_DONE)
		ctl_print_table(r->ctl,
		                json_pack("{s:o}", "groups",
		                          list_groups(r, is_one ? group.name : NULL, &cells)),
		                &cells);
	return status;
}

/* ---- add and remove ---- */

/* Send the encoded membership changes in `changes`, and print the resulting group. `is_gone` says that they remove the
 * whole group. */
static int change_group(struct rights *r, const char *group, const struct buf *changes,
                        bool is_gone)
{
	const struct fs_op op = {.kind = FS_OP_GROUPS_SET,
	                         .groups = {changes->data, (uint32_t)changes->len}};
	SCOPED(buf_free) struct buf cells = {0};
	bool changed = false;
	int status = rights_change(r, &op, group, &changed);
	json_t *list;

	if (status != CTL_DONE)
		return status;
	if (!changed)
		rights_warn(r, "nothing changed: %s",
		            is_gone ? "the group had no members and no rules"
		                    : "all these certificates were already members");
	list = list_groups(r, group, &cells);
	if (r->ctl->args.json) {
		(void)json_object_set_new(json_array_get(list, 0), "changed",
		                          json_boolean(changed));
		rights_print_json(r, json_incref(json_array_get(list, 0)));
	} else if (is_gone) {
		(void)printf("the group %s no longer has any members or rules\n", group);
	} else {
		ctl_print_table(r->ctl, NULL, &cells);
	}
	json_decref(list);
	return CTL_DONE;
}

static int add_run(struct rights *r)
{
	const struct ctl_args *args = &r->ctl->args;
	struct subject group, cert;
	SCOPED(buf_free) struct buf changes = {0};
	int status = take_group(r, false, &group);

	for (size_t i = 2; status == CTL_DONE && i < args->n_operands; i++) {
		if ((status = rights_find_cert(r, args->operands[i], &cert)) != CTL_DONE)
			break;
		if (cert.role >= CERT_ADMIN)
			rights_warn(r, "%s has the role %s, to which access rules do not apply",
			            cert.name, cert_role_name(cert.role));
		access_change_put(&changes,
		                  &(struct access_change){ACCESS_JOIN,
		                                          {cert.id, fs_str_of(cert.name),
		                                           .group = fs_str_of(group.name)}});
	}
	if (status == CTL_DONE)
		status = change_group(r, group.name, &changes, false);
	return status;
}

/* Append to `changes` the removal of the member `name` from the group, or of all members if `name` is NULL. Returns
 * whether any member matched. */
static bool put_leaving(const struct access_table *t, const char *group, const char *name,
                        struct buf *changes)
{
	const size_t before = changes->len;

	if (name != NULL && strncmp(name, "cert:", 5) == 0)
		name += 5;
	for (const struct access_member *m = t->members; m < t->members + t->n_members; m++)
		if (is_in_group(m, group) &&
		    (name == NULL || fs_str_cmp(m->name, fs_str_of(name)) == 0))
			access_change_put(changes, &(struct access_change){ACCESS_LEAVE, *m});
	return changes->len > before;
}

static int remove_run(struct rights *r)
{
	const struct ctl_args *args = &r->ctl->args;
	const bool is_whole = args->n_operands == 2;
	SCOPED(buf_free) struct buf changes = {0};
	struct subject group;
	int status = take_group(r, true, &group);

	if (status != CTL_DONE)
		return status;
	for (size_t i = 2; status == CTL_DONE && i < args->n_operands; i++)
		if (!put_leaving(r->own.table, group.name, args->operands[i], &changes))
			status = ctl_error(r->ctl, CTL_NO,
			                   "nothing was changed: the group %s has no member %s. "
			                   "'raftctl group list' shows the members",
			                   group.name, args->operands[i]);
	/* When the whole group is removed, remove its rules too. But refuse if the group has no members and the cluster
	 * has no roster (list of certificates). The name may then belong to a certificate, which must keep its
	 * rules. */
	if (is_whole && (put_leaving(r->own.table, group.name, NULL, &changes) || r->has_roster))
		access_change_put(&changes,
		                  &(struct access_change){ACCESS_FORGET, {.id = group.id}});
	else if (is_whole)
		status = ctl_offer_on_cluster(
		        r->ctl, CTL_NO,
		        SHELL_LINE("raftctl", "access", "revoke", "--recursive",
		                   shell_before_name(group.name), group.name, "/"),
		        "the group %s has no members. To remove the rules for this name",
		        group.name);
	if (is_whole && rights_token_names_group(r, group.name))
		rights_warn(
		        r,
		        "an unused join token still refers to the group. See 'raftctl token list'");
	if (status == CTL_DONE && is_whole)
		status = ctl_confirm_lost_rules(r->ctl, r->own.table, group.id,
		                                "removing the group", group.name);
	if (status == CTL_DONE)
		status = change_group(r, group.name, &changes, is_whole);
	return status;
}

/* ---- the command ---- */

static int add_members(struct ctl *ctl)
{
	return rights_run_change(ctl, add_run);
}

static int remove_members(struct ctl *ctl)
{
	return rights_run_change(ctl, remove_run);
}

/* The row does not limit the operands, so that a word such as -y after GROUP is no option. */
static int list_members(struct ctl *ctl)
{
	if (ctl->args.n_operands > 2)
		return ctl_error(ctl, CTL_USAGE, "usage: raftctl group list [GROUP]");
	return rights_run(ctl, list_run);
}

static const struct ctl_subcommand rows[] = {
        {"add",
         add_members,
         2,
         CTL_OPERANDS_MAX,
         {OPERAND_GROUP, OPERAND_CERT, OPERAND_MORE},
         .usage = "raftctl group add GROUP NAME..."},
        {"remove",
         remove_members,
         1,
         CTL_OPERANDS_MAX,
         {OPERAND_GROUP, OPERAND_CERT, OPERAND_MORE},
         .usage = "raftctl group remove GROUP [NAME...]"},
        {"list", list_members, 0, CTL_OPERANDS_MAX, .kinds = {OPERAND_GROUP}},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .unknown = "the subcommand of group must be add, remove or list",
};

static const struct ctl_option options[] = {
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl group add web web1 web2\n"
        "  raftctl group remove web web2\n"
        "  raftctl group remove web                  the whole group, and its rules\n"
        "  raftctl group list [GROUP]\n"
        "\n"
        "The members of a group have the access that 'raftctl access' grants to the group. NAME\n"
        "is the name of a certificate, as shown by 'raftctl cert list' or 'raftctl whoami'.\n"
        "Groups are created on first use, and cannot be nested. A host also becomes a member by\n"
        "joining with a token from 'raftctl token create --group GROUP'.\n"
        "\n"
        "Removing a whole group that has rules lists them, and needs confirmation. Only admins\n"
        "may change groups. Other certificates see only their own membership.\n"
        "\n"
        "Exit codes: 0 done; 1 no such group, certificate or member; 2 wrong usage; 3 no\n"
        "majority responded in time; 4 permission denied.\n";

const struct ctl_command cmd_group = {
        .name = "group",
        .operands = "add|remove|list [GROUP [NAME...]]",
        .summary = "put certificates into groups",
        .details = details,
        .operands_min = 1,
        .operands_max = CTL_OPERANDS_MAX,
        .options = options,
        .offers_commands = true,
        .kinds = {OPERAND_OTHER, OPERAND_GROUP, OPERAND_CERT, OPERAND_MORE},
        .subcommands = &subcommands,
        .leaves_session_empty = true,
};
