/* The command 'raftctl cert': creates, lists, renews, revokes and shows TLS certificates. */
#include "cmd_cert.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include "../../tls/issue.h"
#include "../core/output.h"

#define DAY_S     86400
#define WARN_DAYS 30
#define DAYS_MAX  36500

/* ---- issuing ---- */

static int issue_and_print(struct ctl *ctl, const char *dir, struct cert_name *who, int days)
{
	struct tls_files made = {0};
	struct issue_facts facts = {0};
	char text[CERT_URI_MAX];
	struct rfs_err err = {0};

	if (issue_cert(dir, who, days, &made, &err) != 0 ||
	    issue_show(made.cert, &facts, &err) != 0)
		return cert_report_error(ctl, &err);
	if (ctl->args.json) {
		json_t *o;

		cert_name_uri(who, text);
		o = json_pack("{s:s, s:s}", "uri", text, "role",
		              cert_role_label(who->role, who->is_witness));
		ctl_json_set_text(o, "cert", made.cert);
		ctl_json_set_text(o, "key", made.key);
		ctl_json_set_text(o, "expires", shown_date(facts.ends_s).text);
		ctl_json_print(o);
	} else {
		cert_name_describe(who, text);
		text_print(stdout, "%s: %s, until %.10s\n", made.cert, text,
		           shown_date(facts.ends_s).text);
	}
	return CTL_DONE;
}

/* Returns the value of --days, or -1 after printing an error. */
static int take_days(const struct ctl *ctl)
{
	uint64_t days = ISSUE_CERT_DAYS;

	return ctl_take_number(ctl, OPT_DAYS, &days) == CTL_DONE ? (int)days : -1;
}

static int issue_certificate(struct ctl *ctl, enum cert_role role, bool is_witness)
{
	const int days = take_days(ctl);
	const char *name = ctl->args.operands[2], *host = ctl_args_option(&ctl->args, OPT_HOST);
	struct cert_name who = {.role = role,
	                        .is_witness = is_witness};

	if (days < 0)
		return CTL_USAGE;
	if (role == CERT_NODE && !ctl_parse_id(name, &who.node_id))
		return ctl_error(ctl, CTL_USAGE,
		                 "cert node: ID must be a whole number above 0, not '%s'", name);
	if (role != CERT_NODE && !cert_word_ok(name))
		return ctl_error(ctl, CTL_USAGE,
		                 "'%s' is not a valid name. Use letters, digits, '.', '_' and '-', "
		                 "at most %u of them",
		                 name, CERT_WORD_MAX);
	if (host != NULL && (role != CERT_NODE || !config_host_ok(host)))
		return ctl_error(ctl, CTL_USAGE,
		                 "--host is only for 'cert node', and must be a valid host name "
		                 "or address");
	if (host != NULL)
		(void)snprintf(who.host, sizeof(who.host), "%s", host);
	if (role != CERT_NODE)
		(void)snprintf(who.name, sizeof(who.name), "%s", name);
	return issue_and_print(ctl, ctl->args.operands[1], &who, days);
}

/* ---- init ---- */

/* Make the path `dir` relative to the directory of the cluster file, if it is below that. */
static void path_for_file(const struct config *cfg, const char *dir, char out[CONFIG_PATH_MAX])
{
	const char *slash = strrchr(cfg->path, '/');
	size_t folder = slash != NULL ? (size_t)(slash - cfg->path) + 1 : 0;
	char *real = realpath(dir, NULL);
	const char *path = real != NULL ? real : dir;

	if (folder > 0 && strncmp(path, cfg->path, folder) == 0 && path[folder] != '\0')
		path += folder;
	(void)snprintf(out, CONFIG_PATH_MAX, "%s", path);
	free(real);
}

static void print_config_example(const struct config *cfg, const char *dir)
{
	char path[CONFIG_PATH_MAX];

	path_for_file(cfg, dir, path);
	text_print(stdout,
	           "The certificate authority of cluster %s is in %s. Its file ca.key can issue "
	           "certificates for\nall nodes and clients, so keep it on this machine only. "
	           "Add this to the cluster file:\n\n[tls]\nca = \"%s/ca.pem\"\ncert = "
	           "\"%s/node-{id}.pem\"\nkey "
	           "= \"%s/node-{id}.key\"\nclient_cert = \"%s/client-main.pem\"\nclient_key = "
	           "\"%s/client-main.key\"\n",
	           cfg->name, dir, path, path, path, path, path);
}

#define HOST_DIR "/etc/raftfs"

static void print_line(struct shell_line line)
{
	text_print(stdout, "  %s\n", line.text);
}

static void print_steps_of_host(const struct config *cfg, const struct config_node *n, const char *dir)
{
	const struct shell_arg host = strchr(n->host, ':') != NULL ? shell_format("[%s]", n->host)
	                                                            : shell_format("%s", n->host);
	const struct shell_digits id = shell_number(n->id);
	const struct shell_arg name = shell_format("node-%s", id.text);
	struct shell_line copy = SHELL_LINE("scp", "-p", shell_format("%s/ca.pem", dir).text,
	                                    shell_format("%s/%s.pem", dir, name.text).text,
	                                    shell_format("%s/%s.key", dir, name.text).text);

	if (!n->is_witness)
		SHELL_ADD(&copy, shell_format("%s/client-main.pem", dir).text,
		          shell_format("%s/client-main.key", dir).text);
	SHELL_ADD(&copy, shell_format("root@%s:" HOST_DIR "/tls/", host.text).text);
	text_print(stdout, "\nTo copy the files of node %s:\n", id.text);
	print_line(SHELL_LINE("ssh", shell_format("root@%s", n->host).text, "mkdir", "-p", HOST_DIR "/tls"));
	print_line(SHELL_LINE("scp", cfg->path, shell_format("root@%s:" HOST_DIR "/cluster.toml", host.text).text));
	print_line(copy);
	text_print(stdout, "Then, as root on %s:\n", n->host);
	print_line(SHELL_LINE("chown", "raftfs", shell_format(HOST_DIR "/tls/%s.key", name.text).text));
	print_line(SHELL_LINE("raftd", "--cluster", HOST_DIR "/cluster.toml", "--id", id.text, "--bootstrap"));
	print_line(SHELL_LINE("systemctl", "enable", "--now", "--no-block", shell_format("raftd@%s", id.text).text));
}

/* The cluster file finds the certificates in `dir` by itself. */
static void print_steps(const struct config *cfg, const char *dir)
{
	text_print(stdout, "The cluster file needs no change. Keep ca.key and admin-main.key on this machine only.\n");
	for (const struct config_node *n = cfg->nodes; n < cfg->nodes + cfg->n_nodes; n++)
		print_steps_of_host(cfg, n, dir);
}

/* Issue a certificate for each node, one for raftctl and mounts, and one for administrators. */
static int issue_all(struct ctl *ctl, const struct config *cfg, const char *dir, int days)
{
	struct cert_name others[] = {{.role = CERT_CLIENT, .name = "main"},
	                             {.role = CERT_ADMIN, .name = "main"}};
	int status = CTL_DONE;

	for (size_t i = 0; i < cfg->n_nodes + 2 && status == CTL_DONE; i++) {
		struct cert_name node = {.role = CERT_NODE};

		if (i < cfg->n_nodes) {
			node.node_id = cfg->nodes[i].id;
			node.is_witness = cfg->nodes[i].is_witness;
			(void)snprintf(node.host, sizeof(node.host), "%s", cfg->nodes[i].host);
		}
		status = issue_and_print(
		        ctl, dir, i < cfg->n_nodes ? &node : &others[i - cfg->n_nodes], days);
	}
	return status;
}

/* Get the name of the cluster from --name or from the cluster file. */
static int find_cluster(const struct ctl *ctl, struct config *cfg, struct rfs_err *err)
{
	const char *name = ctl_args_option(&ctl->args, OPT_NAME);
	char path[CONFIG_PATH_MAX];
	int rc;

	if (name != NULL && !cert_word_ok(name))
		return rfs_err_set(err, -EINVAL,
		                   "--name %s: must be 1 to %u letters, digits, '.', '_' or '-'",
		                   name, CERT_WORD_MAX);
	if (name != NULL) {
		(void)snprintf(cfg->name, sizeof(cfg->name), "%s", name);
		return 0;
	}
	rc = config_find(ctl->args.target.file, path, err);
	if (rc == 0)
		rc = config_load(cfg, path, err);
	if (rc == -ENOENT)
		return rfs_err_set(err, -EINVAL,
		                   "there is no cluster file here. Give --cluster FILE, or the "
		                   "name of the cluster with --name NAME");
	if (rc != 0)
		err->code = -EINVAL;
	return rc;
}

static int init_run(struct ctl *ctl)
{
	const int days = take_days(ctl);
	const char *dir = ctl->args.operands[1];
	const bool all = ctl_has_option(ctl, OPT_ALL) || dir == NULL;
	char default_dir[CONFIG_PATH_MAX];
	struct config cfg = {0};
	struct rfs_err err = {0};
	bool had_table;
	int status;

	if (days < 0)
		return CTL_USAGE;
	if (find_cluster(ctl, &cfg, &err) != 0)
		return cert_report_error(ctl, &err);
	if (dir == NULL && (cfg.path[0] == '\0' || !config_tls_default_dir(&cfg, default_dir)))
		return ctl_error(ctl, CTL_USAGE, "without a cluster file, cert init needs DIR");
	if (dir == NULL)
		dir = default_dir;
	if (issue_ca(dir, cfg.name, &err) != 0)
		return cert_report_error(ctl, &err);
	status = all ? issue_all(ctl, &cfg, dir, days) : CTL_DONE;
	if (ctl->args.json && !all)
		ctl_json_print(ctl_json_with_path("directory", dir,
		                                  json_pack("{s:s}", "cluster", cfg.name)));
	if (status != CTL_DONE || ctl->args.json)
		return status;
	had_table = cfg.tls.on || cfg.tls.is_off;
	if (all && !had_table && cfg.path[0] != '\0')
		config_tls_load_default(&cfg);
	if (cfg.tls.on && !had_table)
		print_steps(&cfg, dir);
	else
		print_config_example(&cfg, dir);
	return CTL_DONE;
}

/* ---- show ---- */

static void print_certificate_json(const struct issue_facts *f, const char *begins,
                                   const char *ends, int64_t left_s)
{
	const char *role = f->is_ca   ? "authority"
	                   : f->named ? cert_role_label(f->name.role, f->name.is_witness)
	                              : NULL;
	char uri[CERT_URI_MAX] = "";

	if (f->named && !f->is_ca)
		cert_name_uri(&f->name, uri);
	ctl_json_print(json_pack("{s:s, s:s, s:s, s:s?, s:s?, s:s?, s:s, s:s, s:I}", "subject",
	                         f->subject, "issuer", f->issuer, "serial", f->serial, "cluster",
	                         f->named ? f->name.cluster : NULL, "role", role, "uri",
	                         uri[0] != '\0' ? uri : NULL, "begins", begins, "expires", ends,
	                         "expires_in_days", (json_int_t)(left_s / DAY_S)));
}

static void print_certificate_text(const struct issue_facts *f, const char *begins,
                                   const char *ends, int64_t left_s)
{
	char text[CERT_URI_MAX] = "not a certificate for raftfs";

	if (f->named && f->is_ca)
		(void)snprintf(text, sizeof(text), "the certificate authority of cluster %s",
		               f->name.cluster);
	else if (f->named)
		cert_name_describe(&f->name, text);
	(void)printf(
	        "subject  %s\nissuer   %s\nserial   %s\nis       %s\nbegins   %s\nexpires  %s, ",
	        f->subject, f->issuer, f->serial, text, begins, ends);
	if (left_s <= 0)
		(void)printf("HAS EXPIRED\n");
	else
		(void)printf("in %" PRId64 " days%s\n", left_s / DAY_S,
		             left_s < WARN_DAYS * DAY_S ? ": RENEW IT" : "");
}

static int show_run(struct ctl *ctl)
{
	struct issue_facts facts;
	struct rfs_err err = {0};
	int64_t left_s;

	if (take_days(ctl) < 0)
		return CTL_USAGE;
	if (issue_show(ctl->args.operands[1], &facts, &err) != 0)
		return ctl_error(ctl, err.code == -EACCES ? CTL_REFUSED : CTL_NO, "%s", err.msg);
	left_s = facts.ends_s - (int64_t)time(NULL);
	(ctl->args.json ? print_certificate_json : print_certificate_text)(
	        &facts, shown_date(facts.begins_s).text, shown_date(facts.ends_s).text, left_s);
	return left_s > 0 ? CTL_DONE : CTL_NO;
}

/* ---- list and revoke, in a cluster that manages its certificates ---- */

/* List the hosts, or revoke the certificate of the host that an operand names. */
static int roster_run(struct ctl *ctl)
{
	const char *name = ctl->args.operands[1];
	struct rfs_err err = {0};

	if (take_days(ctl) < 0)
		return CTL_USAGE;
	if ((name != NULL && cert_word_check(name, "name for a host", &err) != 0) ||
	    ctl_open(ctl, &err) != 0)
		return cert_report_error(ctl, &err);
	return name != NULL ? cert_revoke_run(ctl, name) : cert_list_run(ctl);
}

/* ---- the command ---- */

static int create_run(struct ctl *ctl)
{
	const int days = take_days(ctl);

	return days < 0 ? CTL_USAGE : cert_create_run(ctl, ctl->args.operands[1], days);
}

static int renew_run(struct ctl *ctl)
{
	const int days = take_days(ctl);

	return days < 0 ? CTL_USAGE : cert_renew_run(ctl, ctl->args.operands[1], days);
}

static int issue_run(struct ctl *ctl)
{
	return issue_certificate(ctl, (enum cert_role)ctl_find_subcommand(&ctl->args)->variant,
	                         false);
}

static int witness_run(struct ctl *ctl)
{
	return issue_certificate(ctl, CERT_NODE, true);
}

static int print_mistake(const struct ctl *ctl, enum ctl_mistake mistake, enum option_id option)
{
	const char *name = ctl->args.operands[0];

	if (take_days(ctl) < 0)
		return CTL_USAGE;
	if (mistake == CTL_FOREIGN_OPTION)
		return ctl_error(ctl, CTL_USAGE, "--%s is for 'cert create', not for 'cert %s'",
		                 option_name(option), name);
	if (mistake == CTL_UNKNOWN_SUBCOMMAND)
		return ctl_error(
		        ctl, CTL_USAGE,
		        "cert %s: unknown subcommand. Use create, list, renew, revoke, init, "
		        "node, witness, client, reader, admin or show",
		        name);
	return CTL_DONE;
}

static const struct ctl_subcommand rows[] = {
        {"create", create_run, 1, 1, .usage = "cert create NAME --out DIR",
         .options = CTL_OPTION_LIST(OPT_GROUP, OPT_ROLE, OPT_OUT, OPT_OWNER, OPT_AUTHORITY)},
        {"list", roster_run, .usage = "cert list"},
        {"renew",
         renew_run,
         1,
         1,
         {OPERAND_FILE},
         .usage = "cert renew DIR",
         .options = CTL_OPTION_LIST(OPT_AUTHORITY)},
        {"revoke", roster_run, 1, 1, {OPERAND_CERT}, .usage = "cert revoke NAME"},
        {"show", show_run, 1, 1, {OPERAND_FILE}, .usage = "cert show FILE"},
        {"init", init_run, 0, 1, {OPERAND_FILE}, .usage = "cert init [DIR]"},
        {"reader",
         issue_run,
         2,
         2,
         {OPERAND_FILE},
         .is_unlisted = true,
         .variant = CERT_READER,
         .usage = "cert reader DIR NAME"},
        {"client",
         issue_run,
         2,
         2,
         {OPERAND_FILE},
         .is_unlisted = true,
         .variant = CERT_CLIENT,
         .usage = "cert client DIR NAME"},
        {"admin",
         issue_run,
         2,
         2,
         {OPERAND_FILE},
         .is_unlisted = true,
         .variant = CERT_ADMIN,
         .usage = "cert admin DIR NAME"},
        {"node",
         issue_run,
         2,
         2,
         {OPERAND_FILE},
         .is_unlisted = true,
         .variant = CERT_NODE,
         .usage = "cert node DIR ID"},
        {"witness", witness_run, 2, 2, .is_unlisted = true, .usage = "cert witness DIR ID"},
        {0},
};

static const struct ctl_subcommands subcommands = {
        .rows = rows,
        .print_mistake = print_mistake,
};

static const struct ctl_option options[] = {
        OPTION_PATH(OPT_OUT, "DIR", "create: the directory for the new files"),
        OPTION_OF(OPERAND_GROUP, OPT_GROUP, "GROUP",
                  "create: the certificate joins this group; may be repeated"),
        OPTION_OF(OPERAND_SERVICE_ROLE, OPT_ROLE, "ROLE",
                  "create: client (default), reader or admin"),
        OPTION_TEXT(OPT_OWNER, "USER[:GROUP]",
                    "create: the owner of the files (default: the owner of DIR)"),
        OPTION_PATH(OPT_AUTHORITY, "DIR",
                    "create, renew: where ca.key is, in a cluster set up by hand"),
        OPTION_FLAG(OPT_ALL,
                    "init: also issue certificates for all nodes, a client and an administrator"),
        OPTION_DAYS(OPT_DAYS, "N", 1, DAYS_MAX,
                    "validity of a manually issued certificate: days, or 6mo, 1y (default: 730)"),
        OPTION_TEXT(OPT_HOST, "HOST",
                    "node: the node's host name or address, as etcd clients use it"),
        OPTION_TEXT(OPT_NAME, "NAME", "init: the name of the cluster, if there is no cluster file"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl cert create patroni --group db --owner postgres --out /etc/patroni/raftfs\n"
        "  raftctl cert list                         the hosts and services that may connect\n"
        "  raftctl cert renew /etc/patroni/raftfs    as root or as the owner of the directory\n"
        "  raftctl cert revoke web1                  also closes the connections of web1\n"
        "\n"
        "create issues a certificate for a service or a user. It writes host.key, host.pem,\n"
        "ca.pem and cluster.toml into DIR, which can then be moved to any host. The owner of\n"
        "DIR uses it with 'raftctl --cluster DIR/cluster.toml' or 'raftfs --cluster', and both\n"
        "renew the certificate when it is due. renew does so immediately, even after expiry.\n"
        "A new client or reader has only the access that 'raftctl access grant' gives to it or to\n"
        "its groups. The rules for everyone do not apply to it.\n"
        "\n"
        "list and revoke are for clusters created with 'raftctl init'. revoke is for a service\n"
        "or a host without a node, and also removes its group memberships and access rules. If\n"
        "the certificate has rules of its own, revoke lists them, and needs confirmation.\n"
        "\n"
        "For a cluster that is set up by hand:\n"
        "\n"
        "  raftctl --cluster cluster.toml cert init  all certificates, in tls/ beside the file\n"
        "  raftctl cert node tls 4                   for raftd --id 4\n"
        "  raftctl cert witness tls 3                for a witness with the id 3\n"
        "  raftctl cert client tls web1              may read and change keys, and take locks\n"
        "  raftctl cert reader tls backup            may only read keys\n"
        "  raftctl cert admin tls alice              may also change members, quotas and so on\n"
        "  raftctl cert show tls/node-1.pem\n"
        "\n"
        "init creates a certificate authority in DIR: ca.pem, which every host needs, and\n"
        "ca.key, which issues certificates and must stay on this machine. Without DIR, init\n"
        "implies --all, and prints what to do on each host. node, client, reader and admin issue\n"
        "a certificate DIR/ROLE-NAME.pem with its key DIR/ROLE-NAME.key. Existing files are\n"
        "never overwritten. show prints a certificate's subject and expiry date.\n"
        "\n"
        "Exit codes: 0 done, and the shown certificate is valid; 1 the file exists, cannot be\n"
        "read or written, or the certificate has expired; 2 wrong usage or configuration; 3 no\n"
        "response from a majority; 4 permission denied. create: 1 the name is in use. revoke: 1\n"
        "there is no such name.\n";

const struct ctl_command cmd_cert = {
        .name = "cert",
        .operands = "create NAME|list|renew DIR|revoke NAME|show FILE|init [DIR]|ROLE DIR NAME",
        .summary = "create, list, renew, revoke and show TLS certificates",
        .details = details,
        .operands_min = 1,
        .operands_max = 3,
        .options = options,
        .offline = true,
        .subcommands = &subcommands,
        .kinds = {OPERAND_ROLE},
};
