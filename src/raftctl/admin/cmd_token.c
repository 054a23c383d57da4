/* token create|list|revoke: the tokens with which hosts join the cluster */
#include "cmd_token.h"

#include <string.h>
#include <time.h>
#include "../../cluster/own_rights.h"
#include "../../host/setup/host_tokens.h"
#include "../../model/when.h"
#include "../core/failed.h"
#include "../core/offer.h"
#include "admin.h"

#define TTL_S_DEFAULT 86400u
#define TTL_S_MAX     (365u * 86400u)

/* Add the fields that create and list share to `object`, and return it. */
static json_t *add_uses(json_t *object, const struct roster_token *t)
{
	(void)json_object_set_new(object, "uses", json_integer(t->uses != 0 ? t->uses : 1));
	(void)json_object_set_new(object, "uses_left", json_integer(roster_uses_left(t)));
	(void)json_object_set_new(object, "ephemeral_seconds",
	                          t->ephemeral_s != 0 ? json_integer(t->ephemeral_s) : json_null());
	return object;
}

/* ---- create ---- */

static void format_join_command(const struct cluster *c, const struct token *token,
                                const struct roster_token *listed,
                                char command[CTL_JOIN_COMMAND_BYTES])
{
	struct shell_line join = SHELL_LINE("raftctl", "join");
	char text[TOKEN_TEXT_BYTES];
	struct client_info info;

	client_get_info(c->client, &info);
	token_format(token, text);
	SHELL_ADD(&join, info.leader_address, text,
	          listed->role == CERT_NODE ? NULL : "--mount-only");
	if (listed->uses != 0 && !listed->is_standby)
		SHELL_ADD(&join, "--wait", "10m");
	(void)snprintf(command, CTL_JOIN_COMMAND_BYTES, "%.*s", (int)CTL_JOIN_COMMAND_BYTES - 1,
	               join.text);
}

static bool awaits_host_for(const struct roster *r, const struct roster_token *listed)
{
	for (size_t i = 0; r != NULL && listed->role == CERT_NODE && i < r->split.n_nodes; i++)
		if (r->split.nodes[i].is_awaited &&
		    (r->split.nodes[i].role == SPLIT_WITNESS) == listed->is_witness)
			return true;
	return false;
}

/* Scripts run the standard output, so that has only the command for a new host. */
static void print_new_token(struct ctl *ctl, const struct token *token,
                            const struct roster_token *listed)
{
	char text[TOKEN_TEXT_BYTES], command[CTL_JOIN_COMMAND_BYTES];
	struct client_info info;

	client_get_info(ctl->cluster->client, &info);
	token_format(token, text);
	format_join_command(ctl->cluster, token, listed, command);
	if (ctl->args.json)
		ctl_json_print(
		        add_uses(json_pack("{s:s#, s:s, s:s, s:s, s:s, s:s, s:o}", "id",
		                           listed->hash, ROSTER_TOKEN_ID_CHARS, "token", text,
		                           "role", roster_token_role(listed), "expires",
		                           shown_date(listed->expires_s).text, "address",
		                           info.leader_address, "command", command, "groups",
		                           ctl_json_groups(listed->groups)),
		                 listed));
	else
		(void)puts(command);
	(void)fflush(stdout);
	if (!ctl->args.json && awaits_host_for(cluster_own_roster(ctl->cluster), listed))
		offer_print(stderr, SHELL_LINE("raftctl", "rejoin", info.leader_address, text).text,
		            "On a host that a takeover or recovery has left out, run instead");
}

int ctl_get_groups(const struct ctl *ctl, char groups[ROSTER_GROUPS_BYTES])
{
	struct rfs_err err = {0};
	const char *list;
	size_t n = 0;

	groups[0] = '\0';
	for (size_t i = 0; (list = ctl_args_repeated(&ctl->args, OPT_GROUP, i)) != NULL; i++) {
		if (list[0] == '\0')
			return ctl_error(ctl, CTL_USAGE, "--group is empty, but must name a group");
		n += (size_t)snprintf(groups + n, ROSTER_GROUPS_BYTES - n, "%s%s", i > 0 ? "," : "",
		                      list);
		if (n >= ROSTER_GROUPS_BYTES)
			return ctl_error(
			        ctl, CTL_USAGE,
			        "--group: the names have more than %u characters in all. Add "
			        "the other groups later with 'raftctl group add'",
			        ROSTER_GROUPS_BYTES - 1);
	}
	return roster_check_groups(groups, &err) == 0
	               ? CTL_DONE
	               : ctl_error(ctl, CTL_USAGE, "--group: %s", err.msg);
}

void ctl_warn_of_unlimited_role(const struct ctl *ctl, enum cert_role role, const char *groups)
{
	if (role >= CERT_ADMIN && groups[0] != '\0')
		ctl_warn(ctl,
		        "warning: access rules do not apply to the role %s. It may read and change "
		        "all data, whatever access the group %s has. For a limited role, omit "
		        "--role",
		        cert_role_name(role), groups);
}

void ctl_put_groups(const struct access_table *rights, const struct roster_host *h, struct buf *out)
{
	size_t n = 0;
	const struct access_member *m =
	        rights != NULL ? access_find_groups(rights, access_id_of_key(h->key), &n) : NULL;

	for (size_t i = 0; i < n; i++)
		buf_printf(out, "%s%.*s", i > 0 ? "," : "", (int)m[i].group.len, m[i].group.p);
	buf_put(out, "", 1);
}

json_t *ctl_json_groups(const char *groups)
{
	json_t *list = json_array();

	for (const char *at = groups; *at != '\0'; at += strspn(at, ",")) {
		size_t n = strcspn(at, ",");

		(void)json_array_append_new(list, json_stringn(at, n));
		at += n;
	}
	return list;
}

static bool has_any_access(const struct access_table *t, struct fs_str name)
{
	for (const struct access_rule *rule = t->rules; rule < t->rules + t->n_rules; rule++)
		if (rule->subject == access_id_of_name(name) && rule->level != ACCESS_NONE)
			return true;
	return false;
}

int ctl_check_new_outsider(struct ctl *ctl, const char *groups, bool *has_grant)
{
	struct own_rights rights;
	const int rc = own_rights_get(ctl->cluster, &rights);
	bool is_open;

	if (rc != 0)
		return ctl_failed(ctl, "access rules", rc, false);
	*has_grant = false;
	for (const char *at = groups; *at != '\0'; at += strspn(at, ",")) {
		const struct fs_str group = {at, (uint32_t)strcspn(at, ",")};

		*has_grant |= has_any_access(rights.table, group);
		at += group.len;
	}
	is_open = has_any_access(rights.table, FS_STR(ACCESS_EVERYONE));
	own_rights_free(&rights);
	if (!is_open || client_protocol_version(ctl->cluster->client) >= FS_VERSION_2_0)
		return CTL_DONE;
	return ctl_error(ctl, CTL_NO,
	                 "with protocol version %u, the new certificate would get the access of "
	                 "everyone. First finish the upgrade, or revoke that access",
	                 client_protocol_version(ctl->cluster->client));
}

void ctl_offer_grant(const struct ctl *ctl, FILE *to, const char *subject, const char *groups,
                     enum cert_role role)
{
	const struct shell_arg who = groups[0] != '\0'
	                                      ? shell_format("%.*s", (int)strcspn(groups, ","), groups)
	                                      : shell_format("%s", subject);
	const struct shell_line grant =
	        SHELL_LINE("raftctl", "access", "grant", shell_before_name(who.text), who.text,
	                   role == CERT_READER ? "read" : "write", "DIRECTORY");

	offer_print(to, ctl_on_same_cluster(ctl, grant).text,
	            "The certificate has no access yet. To give it a directory");
}

static int create_token(struct ctl *ctl, struct wire_admin *what)
{
	struct roster_token listed = {0};
	struct token token;
	struct failure f = {0};
	bool has_grant = true;
	int status;

	if (what->role < CERT_ADMIN && what->groups[0] != '\0' &&
	    (status = ctl_check_new_outsider(ctl, what->groups, &has_grant)) != CTL_DONE)
		return status;
	if (host_token_add(ctl->cluster, what, &token, &listed, &f) != 0)
		return ctl_report(ctl, &f);
	print_new_token(ctl, &token, &listed);
	if (!has_grant && !ctl->args.json)
		ctl_offer_grant(ctl, stderr, NULL, what->groups, (enum cert_role)what->role);
	return CTL_DONE;
}

int ctl_create_join_command(const struct ctl *ctl, struct cluster *c,
                            char command[CTL_JOIN_COMMAND_BYTES])
{
	struct wire_admin what = {.role = CERT_NODE, .period_ms = TTL_S_DEFAULT * 1000};
	struct roster_token listed = {0};
	struct failure f = {0};
	struct token token;

	if (host_token_add(c, &what, &token, &listed, &f) == 0)
		format_join_command(c, &token, &listed, command);
	return ctl_report(ctl, &f);
}

static int copy_groups(struct ctl *ctl, const struct roster_host *h, char out[ROSTER_GROUPS_BYTES])
{
	const uint64_t id = access_id_of_key(h->key);
	struct own_rights rights;
	SCOPED(buf_free) struct buf groups = {0};
	bool is_closed;
	size_t len;
	int rc = own_rights_get(ctl->cluster, &rights);

	if (rc != 0)
		return ctl_error(ctl, ctl_exit_of(rc), "cannot get the groups of %s: %s", h->name,
		                 rfs_strerror(rc));
	ctl_put_groups(rights.table, h, &groups);
	len = (size_t)snprintf(out, ROSTER_GROUPS_BYTES, "%s", (const char *)groups.data);
	for (size_t i = 0; i < rights.table->n_rules; i++) {
		const struct access_rule *rule = &rights.table->rules[i];

		if (rule->subject == id)
			ctl_warn(ctl,
			        "warning: a token cannot carry the rule of cert:%s for /%.*s "
			        "(%s). Set it again with 'raftctl access' after the join",
			        h->name, (int)rule->path.len, rule->path.p,
			        access_level_name(rule->level));
	}
	is_closed = len == 0 && access_is_outsider(rights.table, id);
	own_rights_free(&rights);
	if (is_closed)
		return ctl_error(ctl, CTL_NO,
		                 "%s is in no group, and a token without groups would get the access of "
		                 "everyone. Use --group",
		                 h->name);
	return len < ROSTER_GROUPS_BYTES
	               ? CTL_DONE
	               : ctl_error(ctl, CTL_NO, "%s has too many groups for a token", h->name);
}

/* Give the token the role and the groups of the host `name`. */
static int copy_host(struct ctl *ctl, const char *name, struct wire_admin *what)
{
	const struct roster_host *h;
	struct roster r;
	int status;

	if (ctl_has_option(ctl, OPT_ROLE) || what->groups[0] != '\0')
		return ctl_usage_error(ctl, "--like cannot be used with --role or --group", NULL);
	status = ctl_admin_roster(ctl, &(struct wire_admin){.kind = WIRE_ADMIN_ROSTER}, &r);
	if (status != CTL_DONE)
		return status;
	h = roster_find_name(&r, name);
	if (h != NULL) {
		what->role = h->role;
		what->is_witness = h->is_witness;
		what->learner = h->is_standby;
		status = copy_groups(ctl, h, what->groups);
	} else {
		status =
		        ctl_error(ctl, CTL_NO,
		                  "--like %s: 'raftctl cert list' has no such host. Use --role and "
		                  "--group",
		                  name);
	}
	roster_free(&r);
	return status;
}

static int parse_fleet_options(struct ctl *ctl, struct wire_admin *what)
{
	uint64_t n = ctl_has_option(ctl, OPT_EPHEMERAL) ? 1 : 0, seconds = 0;

	if (ctl_take_number(ctl, OPT_USES, &n) != CTL_DONE ||
	    ctl_take_number(ctl, OPT_EPHEMERAL, &seconds) != CTL_DONE)
		return CTL_USAGE;
	what->uses = (uint32_t)n;
	what->ephemeral_s = (uint32_t)seconds;
	return CTL_DONE;
}

static int create_run(struct ctl *ctl)
{
	const char *role_name = ctl_args_option(&ctl->args, OPT_ROLE);
	enum cert_role role = ctl_has_option(ctl, OPT_GROUP) ? CERT_CLIENT : CERT_NODE;
	uint64_t ttl_s = TTL_S_DEFAULT;
	const char *like = ctl_args_option(&ctl->args, OPT_LIKE);
	struct wire_admin what = {0};
	int status;

	if (parse_fleet_options(ctl, &what) != CTL_DONE)
		return CTL_USAGE;
	if (what.uses != 0)
		role = CERT_CLIENT;
	what.is_witness = role_name != NULL && strcmp(role_name, "witness") == 0;
	what.learner = role_name != NULL && strcmp(role_name, "standby") == 0;
	if (role_name != NULL &&
	    !cert_role_parse(what.is_witness || what.learner ? "node" : role_name, &role))
		return ctl_usage_error(
		        ctl, "--role must be node, standby, witness, admin, client or reader",
		        role_name);
	if (what.is_witness && ctl_has_option(ctl, OPT_GROUP))
		return ctl_usage_error(
		        ctl, "a witness has no access to files, so it cannot join a group", NULL);
	if (ctl_take_number(ctl, OPT_TTL, &ttl_s) != CTL_DONE)
		return CTL_USAGE;
	if (ctl_get_groups(ctl, what.groups) != CTL_DONE)
		return CTL_USAGE;
	ctl_warn_of_unlimited_role(ctl, role, what.groups);
	what.role = role;
	what.period_ms = ttl_s * 1000;
	status = like != NULL ? copy_host(ctl, like, &what) : CTL_DONE;
	if (status == CTL_DONE && what.uses != 0 && what.role > CERT_CLIENT &&
	    (!what.learner || what.ephemeral_s != 0))
		return ctl_usage_error(
		        ctl, "--uses and --ephemeral allow only the roles client and reader",
		        cert_role_name((enum cert_role)what.role));
	return status == CTL_DONE ? create_token(ctl, &what) : status;
}

/* ---- list and revoke ---- */

static int list_tokens(struct ctl *ctl)
{
	const struct wire_admin what = {.kind = WIRE_ADMIN_ROSTER};
	struct buf cells = {0};
	json_t *list;
	struct roster r;
	int status = ctl_admin_roster(ctl, &what, &r);

	if (status != CTL_DONE)
		return status;
	list = json_array();
	buf_printf(&cells, "id\trole\texpires\tused by\tgroups\tuses left\tephemeral\n");
	for (size_t i = 0; i < r.n_tokens; i++) {
		const struct roster_token *t = &r.tokens[i];
		const struct roster_host *h = roster_find_key(&r, t->key);
		char absence[WHEN_TEXT_BYTES];
		json_t *item;

		if (t->expires_s <= (int64_t)time(NULL))
			continue;
		buf_printf(&cells, "%.*s\t%s\t%s\t%s\t%s\t%u\t%s\n", ROSTER_TOKEN_ID_CHARS, t->hash,
		           roster_token_role(t), shown_date(t->expires_s).text,
		           h != NULL ? h->name : "-", t->groups[0] != '\0' ? t->groups : "-",
		           roster_uses_left(t),
		           t->ephemeral_s != 0 ? when_format_duration(t->ephemeral_s, absence)
		                               : "-");
		item = json_pack("{s:s#, s:s, s:s, s:s?, s:o}", "id", t->hash,
		                 ROSTER_TOKEN_ID_CHARS, "role", roster_token_role(t), "expires",
		                 shown_date(t->expires_s).text, "used_by",
		                 h != NULL ? h->name : NULL, "groups", ctl_json_groups(t->groups));
		(void)json_array_append_new(list, add_uses(item, t));
	}
	ctl_print_table(ctl, json_pack("{s:o}", "tokens", list), &cells);
	roster_free(&r);
	return CTL_DONE;
}

static void warn_of_used_token(struct ctl *ctl, struct roster *r, const char *id)
{
	const struct roster_token *t = roster_find_token(r, id);
	const struct roster_host *h = t != NULL ? roster_find_key(r, t->key) : NULL;

	if (h != NULL)
		(void)ctl_offer_on_cluster(
		        ctl, CTL_DONE,
		        h->role == CERT_NODE ? SHELL_LINE("raftctl", "member", "remove",
		                                          shell_before_name(h->name), h->name)
		                             : SHELL_LINE("raftctl", "cert", "revoke",
		                                          shell_before_name(h->name), h->name),
		        "warning: host %s has already joined with this token, and stays in the "
		        "cluster. To remove it",
		        h->name);
	else if (t != NULL && t->used > 0)
		ctl_warn(ctl,
		         "warning: the hosts that joined with this token stay in the "
		         "cluster. See 'raftctl cert list' and 'raftctl cert revoke'");
}

static int revoke_token(struct ctl *ctl)
{
	const char *id = ctl->args.operands[1];
	char hash[ROSTER_HASH_BYTES];
	struct token token;
	struct roster before;
	int status;

	if (token_parse(&token, id, NULL) == 0) {
		token_hash_secret(token.secret, hash);
		hash[ROSTER_TOKEN_ID_CHARS] = '\0';
		id = hash;
	}
	if (!cert_word_ok(id))
		return ctl_usage_error(ctl, "give a whole token, or an id from 'token list'", NULL);
	status = ctl_admin_roster(ctl, &(struct wire_admin){.kind = WIRE_ADMIN_ROSTER}, &before);
	if (status != CTL_DONE)
		return status;
	status = ctl_revoke(ctl, WIRE_ADMIN_TOKEN_REVOKE, id);
	if (status == CTL_DONE)
		warn_of_used_token(ctl, &before, id);
	roster_free(&before);
	return status;
}

static int print_mistake(const struct ctl *ctl, enum ctl_mistake, enum option_id)
{
	return ctl_usage_error(ctl, "the subcommand must be create, list or revoke ID", NULL);
}

static const struct ctl_subcommand rows[] = {
        {"create", create_run, .operands_max = 0},
        {"list", list_tokens, .operands_max = 0},
        {"revoke", revoke_token, 1, 1, .kinds = {OPERAND_TOKEN_ID}},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .print_mistake = print_mistake,
};

static const struct ctl_option options[] = {
        OPTION_SECONDS(OPT_EPHEMERAL, "TIME", ROSTER_EPHEMERAL_S_MIN, TTL_S_MAX,
                       "create: remove a host after it has been offline this long, such as 1h"),
        OPTION_OF(OPERAND_GROUP, OPT_GROUP, "GROUP",
                  "create: the host joins this group; may be repeated"),
        OPTION_TEXT(OPT_LIKE, "NAME", "create: copy the role and the groups of this host"),
        OPTION_OF(OPERAND_ROLE, OPT_ROLE, "ROLE",
                  "create: node (default), standby, witness, admin, client or reader"),
        OPTION_SECONDS(OPT_TTL, "TIME", 1, TTL_S_MAX,
                       "create: how long the token is valid, such as 15m (default: 1d)"),
        OPTION_NUMBER(OPT_USES, "N", 1, ROSTER_USES_MAX,
                      "create: let N hosts join, as clients, readers or standbys"),
        {0},
};

static const char details[] =
        "  raftctl token create                 prints the command for the next host\n"
        "  raftctl token create --role reader   for a host that mounts and only reads\n"
        "  raftctl token create --role witness  for a host that only votes, and gets no data\n"
        "  raftctl token create --role standby  for a host that gets all data, and never votes\n"
        "  raftctl token create --group web     for a host that mounts, in the group web\n"
        "  raftctl token create --uses 50       for 50 hosts that only mount\n"
        "  raftctl token list\n"
        "  raftctl token revoke 3fa9c01b\n"
        "\n"
        "A token lets one host join a cluster created with 'raftctl init'. Keep it secret until\n"
        "it is used. The cluster stores only a hash, so it cannot print a token again, and list\n"
        "shows no secrets. All tokens become invalid when a node with data is removed.\n"
        "A host that is already set up uses a token with 'raftctl rejoin'.\n"
        "\n"
        "A host with a node has all data, and access rules do not apply to nodes or admins. So\n"
        "--group implies the role client. With admin, client and reader, the host only mounts.\n"
        "\n"
        "--uses and --ephemeral also imply the role client, and allow only client and reader.\n"
        "--uses also allows standby. Each host gets its own certificate. If a name is already\n"
        "in use, a number is appended. An ephemeral host that was removed must run 'raftctl\n"
        "leave' before it joins again.\n"
        "\n"
        "Revoking a token does not remove a host that has already used it. For that, use\n"
        "'raftctl cert revoke NAME' or 'raftctl member remove ID'.\n"
        "\n"
        "Exit codes: 0 done; 1 no such token, or the cluster has no tokens; 2 wrong usage or\n"
        "configuration; 3 no response from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_token = {
        .name = "token",
        .operands = "[create | list | revoke ID]",
        .summary = "create, list and revoke the tokens with which hosts join",
        .details = details,
        .operands_max = 2,
        .options = options,
        .subcommands = &subcommands,
        .run = create_run,
};
