/* cert create: creates a directory with a key, a certificate and a cluster file, with which a service or a user can
 * connect. The files are first created empty, so that most errors occur before anything has changed in the cluster. */
#include "../../base/files.h"
#include "../core/offer.h"
#include "cmd_cert.h"

#include <errno.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../client/uv/enroll.h"
#include "../../host/setup/host_tokens.h"
#include "../../model/access.h"
#include "../../roster/callers.h"
#include "../../tls/authority.h"
#include "../../tls/host_files.h"
#include "../../tls/issue.h"
#include "../../tls/service_dir.h"
#include "../keys/calls/modes.h"
#include "admin.h"
#include "cmd_token.h"

/* The new key is enrolled with a temporary token. That token stays valid for --timeout plus this time. */
#define TOKEN_EXTRA_MS    60000u
#define CA_FILE_BYTES_MAX (1u << 20)

struct creation {
	struct ctl *ctl;
	struct config cfg; /* the cluster file that this command uses */
	struct cert_name who;
	char groups[ROSTER_GROUPS_BYTES];
	bool has_access;            /* through its role or its groups */
	char path[CONFIG_PATH_MAX]; /* the absolute path of `dir` */
	struct service_dir *dir;
	char key_pem[ROSTER_PEM_BYTES], key[ROSTER_KEY_BYTES], cert[ROSTER_PEM_BYTES];
	/* The text of three files to be written to `dir`: the CA's certificate, cluster.toml, and the roster, which
	 * lists who may connect. */
	struct buf authority, cluster_file, roster;
	/* The address at which local programs reach this host's node. It is set only if the node announces a different
	 * address to other hosts, as it does behind NAT. Otherwise it is "". */
	char local_node[CONFIG_ENDPOINT_BYTES];
};

/* ---- the files ---- */

/* Parse USER[:GROUP]. The default group is the user's login group. */
static int parse_owner(const char *text, struct service_owner *owner, struct rfs_err *err)
{
	/* NOLINTBEGIN(concurrency-mt-unsafe): only this thread looks up users */
	const char *colon = strchr(text, ':');
	const struct passwd *user;
	char name[256];

	(void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(text, ":"), text);
	if (!ctl_find_user(name, &owner->uid))
		return rfs_err_set(err, -EINVAL, "--owner: no such user: '%s'", name);
	user = getpwnam(name);
	if (user == NULL)
		user = getpwuid(owner->uid);
	owner->gid = user != NULL ? user->pw_gid : owner->uid;
	if (colon != NULL && !ctl_find_group(colon + 1, &owner->gid))
		return rfs_err_set(err, -EINVAL, "--owner: no such group: '%s'", colon + 1);
	return 0;
	/* NOLINTEND(concurrency-mt-unsafe) */
}

static int create_empty_files(struct creation *c, const struct service_owner *owner,
                              bool has_roster, struct rfs_err *err)
{
	c->dir = service_dir_open(c->path, owner, err);
	if (c->dir == NULL || service_dir_create(c->dir, HOST_KEY_FILE, err) != 0 ||
	    service_dir_create(c->dir, HOST_CERT_FILE, err) != 0 ||
	    service_dir_create(c->dir, HOST_CA_FILE, err) != 0 ||
	    service_dir_create(c->dir, CERT_CLUSTER_FILE, err) != 0 ||
	    (has_roster && service_dir_create(c->dir, HOST_ROSTER_FILE, err) != 0) ||
	    (c->local_node[0] != '\0' && service_dir_create(c->dir, HOST_CONTACTS_FILE, err) != 0))
		return err->code;
	return authority_create_key(c->key_pem, c->key, err);
}

static int write_files(struct creation *c)
{
	struct service_dir *d = c->dir;
	struct rfs_err err = {0};

	if (service_dir_write(d, HOST_KEY_FILE, c->key_pem, strlen(c->key_pem), &err) != 0 ||
	    service_dir_write(d, HOST_CERT_FILE, c->cert, strlen(c->cert), &err) != 0 ||
	    service_dir_write(d, HOST_CA_FILE, c->authority.data, c->authority.len, &err) != 0 ||
	    (c->roster.len > 0 &&
	     service_dir_write(d, HOST_ROSTER_FILE, c->roster.data, c->roster.len, &err) != 0) ||
	    (c->local_node[0] != '\0' && service_dir_write(d, HOST_CONTACTS_FILE, c->local_node,
	                                                   strlen(c->local_node), &err) != 0) ||
	    service_dir_write(d, CERT_CLUSTER_FILE, c->cluster_file.data, c->cluster_file.len,
	                      &err) != 0)
		return cert_report_error(c->ctl, &err);
	return CTL_DONE;
}

static void begin_cluster_file(struct creation *c, uint32_t session_timeout_ms)
{
	buf_printf(&c->cluster_file,
	           "# For raftctl and raftfs with the certificate %s. Paths are relative to this "
	           "file.\n"
	           "[cluster]\nname = \"%s\"\n",
	           c->who.name, c->who.cluster);
	if (session_timeout_ms != 0)
		buf_printf(&c->cluster_file, "\n[client]\nsession_timeout_ms = %u\n",
		           session_timeout_ms);
}

/* ---- clusters set up by `raftctl init`: the leader signs the certificate ---- */

static int enroll_service(struct creation *c, const struct token *token)
{
	char text[TOKEN_TEXT_BYTES];
	struct client_info info;
	struct rfs_err err = {0};
	struct roster r;
	struct enroll_opts opts = {.contact = info.leader_address,
	                           .token = text,
	                           .name = c->who.name,
	                           .timeout_ms = c->ctl->cluster->timeout_ms};

	client_get_info(c->ctl->cluster->client, &info);
	if (c->local_node[0] != '\0' && info.leader == c->cfg.own_id)
		opts.contact = c->local_node;
	token_format(token, text);
	if (enroll_key(&opts, c->key_pem, c->cert, &r, &err) != 0)
		return cert_report_error(c->ctl, &err);
	buf_printf(&c->authority, "%s", r.authority);
	host_files_encode_roster(&r, &c->roster);
	roster_free(&r);
	if (c->cert[0] == '\0')
		return ctl_error(c->ctl, CTL_NO,
		                 "the leader could not sign the certificate; see its log");
	buf_printf(&c->cluster_file,
	           "\n[tls]\nmanaged = \".\" # the file roster lists the nodes\n");
	return write_files(c);
}

/* Remove the new key from the cluster's roster of certificates. The caller must have revoked the token first, or a
 * delayed request could add the key again. */
static bool remove_service(const struct creation *c)
{
	struct wire_admin what = {.kind = WIRE_ADMIN_ROSTER};
	char text[WIRE_TEXT_MAX];
	struct roster r;
	bool is_listed;

	if (ctl_admin_roster(c->ctl, &what, &r) != CTL_DONE)
		return false;
	is_listed = roster_find_key(&r, c->key) != NULL;
	roster_free(&r);
	what.kind = WIRE_ADMIN_CERT_REVOKE;
	memcpy(what.name, c->who.name, sizeof(c->who.name));
	return !is_listed || cluster_admin(c->ctl->cluster, NULL, &what, text) == 0;
}

/* Create a temporary token, use it to have the leader sign the certificate, and then revoke the token. A failure to
 * revoke is harmless, because the token's secret never leaves this process. */
static int create_with_token(struct creation *c)
{
	struct wire_admin what = {.role = c->who.role,
	                          .period_ms = c->ctl->cluster->timeout_ms + TOKEN_EXTRA_MS};
	struct roster_token listed;
	struct token token;
	struct failure f = {0};
	bool is_withdrawn;
	int status;

	memcpy(what.groups, c->groups, sizeof(what.groups));
	memcpy(what.service, c->who.name, sizeof(what.service));
	if (host_token_add(c->ctl->cluster, &what, &token, &listed, &f) != 0)
		return ctl_report(c->ctl, &f);
	status = interrupts_pending() ? ctl_error(c->ctl, CTL_NO, "interrupted")
	                              : enroll_service(c, &token);
	is_withdrawn = host_token_withdraw(c->ctl->cluster, &listed) == 0;
	if (status != CTL_DONE && !(is_withdrawn && remove_service(c)))
		(void)ctl_offer_on_cluster(
		        c->ctl, CTL_NO,
		        SHELL_LINE("raftctl", "cert", "revoke", shell_before_name(c->who.name),
		                   c->who.name),
		        "the new key was deleted, but the cluster may still list its name. "
		        "To free the name");
	return status;
}

/* ---- clusters set up by hand: the CA's key on this host signs the certificate ---- */

static int read_authorities(struct creation *c, const char *path, struct rfs_err *err)
{
	const size_t size = CA_FILE_BYTES_MAX + 1;
	const ssize_t n = files_read_start(path, (char *)buf_reserve(&c->authority, size), size);

	if (n < 0)
		return rfs_err_set(err, (int)n, "%s: %s", path, rfs_strerror((int)n));
	c->authority.len = (size_t)n;
	return 0;
}

static void list_files_and_nodes(struct creation *c)
{
	buf_printf(&c->cluster_file,
	           "\n[tls]\nca = \"" HOST_CA_FILE "\"\nclient_cert = \"" HOST_CERT_FILE
	           "\"\nclient_key = \"" HOST_KEY_FILE "\"\n");
	for (const struct config_node *n = c->cfg.nodes; n < c->cfg.nodes + c->cfg.n_nodes; n++)
		buf_printf(&c->cluster_file,
		           "\n[[node]]\nid = %" PRIu64 "\nhost = \"%s\"\nport = %u\n", n->id,
		           n->host, n->port);
}

/* Add the certificate `who` to each of the comma-separated `groups`. */
static int join_groups(struct ctl *ctl, const struct cert_name *who, const char *groups)
{
	struct access_change c = {ACCESS_JOIN,
	                          {cert_caller(who, "").id, .name = fs_str_of(who->name)}};
	struct fs_op op = {.kind = FS_OP_GROUPS_SET};
	SCOPED(buf_free) struct buf changes = {0};

	if (tls_context_name(ctl->connection->tls)->role < CERT_ADMIN)
		return ctl_error(ctl, CTL_REFUSED,
		                 "cert create: permission denied: this needs an admin certificate "
		                 "(--cert FILE --key FILE)");
	for (const char *at = groups; *at != '\0'; at += strspn(at, ",")) {
		c.member.group = (struct fs_str){at, (uint32_t)strcspn(at, ",")};
		at += c.member.group.len;
		access_change_put(&changes, &c);
	}
	op.groups.changes = changes.data;
	op.groups.changes_len = (uint32_t)changes.len;
	return cert_call(ctl, &op, NULL);
}

static int create_by_hand(struct creation *c, const char *authority, int days)
{
	char copy[TLS_PATH_MAX], groups[ROSTER_GROUPS_BYTES + sizeof(ACCESS_OUTSIDERS)];
	struct rfs_err err = {0};
	int status;

	c->who.is_service = c->who.role < CERT_ADMIN &&
	                    client_protocol_version(c->ctl->cluster->client) >= FS_VERSION_2_0;
	if (read_authorities(c, c->cfg.tls.ca, &err) != 0 ||
	    issue_check_trusted(authority, c->cfg.tls.ca, &err) != 0 ||
	    issue_for_key(authority, &c->who, days, c->key_pem, c->cert, copy, &err) != 0)
		return cert_report_error(c->ctl, &err);
	list_files_and_nodes(c);
	(void)snprintf(groups, sizeof(groups), "%s%s",
	               c->who.is_service ? ACCESS_OUTSIDERS "," : "", c->groups);
	status = groups[0] != '\0' ? join_groups(c->ctl, &c->who, groups) : CTL_DONE;
	if (status == CTL_DONE)
		status = write_files(c);
	if (status != CTL_DONE)
		(void)unlink(copy);
	return status;
}

/* ---- the command ---- */

static void print_files(const struct creation *c)
{
	static const char *const files[][2] = {{"cluster_file", CERT_CLUSTER_FILE},
	                                       {"ca", HOST_CA_FILE},
	                                       {"cert", HOST_CERT_FILE},
	                                       {"key", HOST_KEY_FILE}};
	const struct shown_date date = shown_date(authority_expiry_s(c->cert));
	char path[CONFIG_PATH_MAX + 16];
	json_t *object;

	if (!c->ctl->args.json) {
		text_print(stdout,
		           "created the certificate %s: role %s, %s%s, valid until %.10s\n"
		           "for raftctl and raftfs:\n  --cluster %s/" CERT_CLUSTER_FILE "\n"
		           "for clients of etcd's API:\n  cacert: %s/" HOST_CA_FILE "\n"
		           "  cert:   %s/" HOST_CERT_FILE "\n  key:    %s/" HOST_KEY_FILE "\n",
		           c->who.name, cert_role_name(c->who.role),
		           c->groups[0] != '\0' ? "groups " : "no groups", c->groups, date.text,
		           c->path, c->path, c->path, c->path);
		(void)snprintf(path, sizeof(path), "cert:%s", c->who.name);
		if (!c->has_access)
			ctl_offer_grant(c->ctl, stdout, path, c->groups, c->who.role);
		return;
	}
	object = json_pack("{s:s, s:s, s:o, s:s}", "name", c->who.name, "role",
	                   cert_role_name(c->who.role), "groups", ctl_json_groups(c->groups),
	                   "expires", date.text);
	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
		(void)snprintf(path, sizeof(path), "%s/%s", c->path, files[i][1]);
		ctl_json_set_bytes(object, files[i][0], path, strlen(path));
	}
	ctl_json_print(object);
}

static int parse_request(struct creation *c, const char *name, struct rfs_err *err)
{
	const char *role = ctl_args_option(&c->ctl->args, OPT_ROLE);
	const char *out = ctl_args_option(&c->ctl->args, OPT_OUT);

	c->who.role = CERT_CLIENT;
	if (cert_word_check(name, "name for a certificate", err) != 0)
		return err->code;
	if (strcmp(name, "everyone") == 0)
		return rfs_err_set(
		        err, -EINVAL,
		        "the name 'everyone' is reserved: it stands for all certificates");
	if (role != NULL && (!cert_role_parse(role, &c->who.role) || c->who.role == CERT_NODE))
		return rfs_err_set(err, -EINVAL, "--role must be client, reader or admin, not %s",
		                   role);
	if (out == NULL || out[0] == '\0')
		return rfs_err_set(err, -EINVAL,
		                   "cert create needs --out DIR, the directory for the new files");
	if (config_absolute(out, c->path, err) != 0)
		return err->code;
	for (size_t n = strlen(c->path); n > 1 && c->path[n - 1] == '/'; n--)
		c->path[n - 1] = '\0';
	(void)snprintf(c->who.name, sizeof(c->who.name), "%s", name);
	return 0;
}

static int load_cluster_file(struct creation *c, struct rfs_err *err)
{
	const struct config_node *own;
	char path[CONFIG_PATH_MAX];

	if (config_find(c->ctl->args.target.file, path, err) != 0)
		return err->code = RFS_ECONFIG;
	if (config_load(&c->cfg, path, err) != 0)
		return err->code;
	if (!c->cfg.tls.on)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s has no [tls] section, so the cluster does not use "
		                   "certificates. See 'cert init' in 'raftctl cert --help'",
		                   path);
	(void)snprintf(c->who.cluster, sizeof(c->who.cluster), "%s", c->cfg.name);
	begin_cluster_file(c, c->cfg.session_timeout_ms);
	own = config_node_by_id(&c->cfg, c->cfg.own_id);
	if (own != NULL && own->is_local)
		config_format_endpoint(config_local_host(own->listen_host), own->listen_port,
		                       c->local_node, sizeof(c->local_node));
	return 0;
}

static int create_service(struct creation *c, const char *name, int days)
{
	const char *owner_text = ctl_args_option(&c->ctl->args, OPT_OWNER);
	char authority[CONFIG_PATH_MAX];
	struct service_owner owner;
	struct rfs_err err = {0};
	bool has_roster;
	int status;

	if (ctl_get_groups(c->ctl, c->groups) != CTL_DONE)
		return CTL_USAGE;
	if (parse_request(c, name, &err) != 0 ||
	    (owner_text != NULL && parse_owner(owner_text, &owner, &err) != 0) ||
	    load_cluster_file(c, &err) != 0)
		return cert_report_error(c->ctl, &err);
	ctl_warn_of_unlimited_role(c->ctl, c->who.role, c->groups);
	has_roster = c->cfg.tls.managed[0] != '\0';
	if ((has_roster ? cert_check_managed_options(c->ctl)
	                : cert_find_authority(c->ctl, &c->cfg, authority)) != CTL_DONE)
		return CTL_USAGE;
	c->has_access = c->who.role >= CERT_ADMIN;
	if ((has_roster || c->groups[0] != '\0' || !c->has_access) &&
	    c->ctl->cluster->client == NULL && ctl_open(c->ctl, &err) != 0)
		return cert_report_error(c->ctl, &err);
	if (!c->has_access &&
	    (status = ctl_check_new_outsider(c->ctl, c->groups, &c->has_access)) != CTL_DONE)
		return status;
	if (create_empty_files(c, owner_text != NULL ? &owner : NULL, has_roster, &err) != 0)
		return cert_report_error(c->ctl, &err);
	return has_roster ? create_with_token(c) : create_by_hand(c, authority, days);
}

int cert_create_run(struct ctl *ctl, const char *name, int days)
{
	struct creation *c = mem_zalloc(sizeof(*c));
	/* Catch Ctrl-C, so that an interrupted command can clean up its files and its token. */
	bool must_release = interrupts_catch();
	int status;

	c->ctl = ctl;
	status = create_service(c, name, days);
	if (c->dir != NULL)
		service_dir_close(c->dir, status == CTL_DONE);
	if (status == CTL_DONE)
		print_files(c);
	if (must_release)
		interrupts_release();
	buf_free(&c->authority);
	buf_free(&c->cluster_file);
	buf_free(&c->roster);
	explicit_bzero(c->key_pem, sizeof(c->key_pem));
	free(c);
	return status;
}
