/* The command 'raftctl join': adds this host to a cluster. */
#include <errno.h>
#include <string.h>
#include "../../base/fsdir.h"
#include "../../base/log.h"
#include "../../client/health/tolerance.h"
#include "../../client/uv/enroll.h"
#include "../../tls/authority.h"
#include "../../tls/host_files.h"
#include "../../tls/managed.h"
#include "../../tls/token.h"
#include "../admin/cert_removal.h"
#include "../core/confirm.h"
#include "../core/survey.h"
#include "../../host/addresses/host_address.h"
#include "../../host/backups/host_backups.h"
#include "../core/backup_options.h"
#include "../../host/state/host_cluster.h"
#include "../../host/programs/host_command.h"
#include "../../host/addresses/host_nat.h"
#include "../../host/state/host_offer.h"
#include "../../host/programs/host_options.h"
#include "../../host/setup/host_setup.h"
#include "../../host/state/host_wait.h"

#define TOKEN_LINE_BYTES   4096
#define UNATTENDED_WAIT_MS (600 * 1000ull)
#define FIRST_NOTICE_MS    2000u
#define NOTICE_EVERY_MS    60000u
#define ASK_MS             2000u

struct joining {
	char contact[CONNECTION_ADDRESS_BYTES], tls_dir[PATH_MAX], line[TOKEN_LINE_BYTES];
	struct enroll_opts enroll;
	struct config_node seen_at; /* see enroll_opts */
	const char *token;    /* "-": it was not read yet */
	const char *replaced; /* the argument of --replace, or NULL */
	const char *token_file; /* NULL: an unread token comes from standard input */
	uint64_t wait_ms, notice_at_ms;
	bool is_added; /* the node is a member */
	char key_pem[ROSTER_PEM_BYTES]; /* the token is already bound to this key; or "" */
};

/* Read up to the byte `end`, or to the end of the file. A token is ASCII, so all other bytes are dropped. That decodes
 * UTF-16, which PowerShell writes, and removes a byte order mark. */
static void read_ascii(FILE *f, int end, char text[TOKEN_LINE_BYTES])
{
	size_t n = 0;
	int c;

	for (size_t i = 1; i < TOKEN_LINE_BYTES && (c = getc(f)) != EOF && c != end; i++)
		if (c != 0 && c < 0x80)
			text[n++] = (char)c;
	text[n] = '\0';
}

static int read_token(struct joining *j, struct rfs_err *err)
{
	const char *source = j->token_file != NULL ? j->token_file : "standard input";
	char *found = NULL, *rest;
	FILE *f;
	int rc = 0;

	if (strcmp(j->token, "-") != 0)
		return 0;
	f = j->token_file != NULL ? fopen(j->token_file, "re") : stdin;
	if (f != NULL && j->token_file == NULL) {
		read_ascii(f, '\n', j->line);
		found = j->line;
	} else if (f != NULL) { /* the file may have the whole command of `raftctl token` */
		read_ascii(f, EOF, j->line);
		found = strstr(j->line, "raftfs1-");
	}
	if (f == NULL || ferror(f))
		rc = rfs_err_set(err, RFS_ECONFIG, "cannot read the token from %s: %s", source,
		                 rfs_strerror(-errno));
	if (f != NULL && f != stdin)
		(void)fclose(f);
	if (rc != 0)
		return rc;
	if (found == NULL || (found = strtok_r(found, " \t\r\n\"'", &rest)) == NULL)
		return rfs_err_set(err, RFS_ECONFIG, "%s contains no token", source);
	j->token = found;
	return 0;
}

/* Get the name of a given option that asks for something that only a node has; NULL: there is none. */
static const char *find_node_option(const struct host *h)
{
	static const struct {
		enum option_id id;
		const char *off; /* a value that asks for nothing, or NULL */
	} of_node[] = {{OPT_LISTEN, NULL},      {OPT_ID, NULL},         {OPT_REPLACE, NULL},
	               {OPT_API_PORT, "0"},     {OPT_METRICS, "off"},   {OPT_BACKUP_DIR, NULL},
	               {OPT_BACKUP_KEEP, NULL}, {OPT_ENCRYPT_TO, NULL}, {OPT_ADVERTISE, NULL}};

	for (size_t i = 0; i < sizeof(of_node) / sizeof(of_node[0]); i++) {
		const char *value = host_option(h, of_node[i].id);

		if (value != NULL && (of_node[i].off == NULL || strcmp(value, of_node[i].off) != 0))
			return option_name(of_node[i].id);
	}
	return NULL;
}

/* An option that a witness cannot follow suggests that the user took the wrong token. It is not an error, because
 * scripts may give all hosts the same options. */
static int confirm_witness(const struct host *h, struct rfs_err *err)
{
	const char *api_port = host_option(h, OPT_API_PORT);
	const bool has_mount = host_option(h, OPT_MOUNT) != NULL;
	const bool has_api = api_port != NULL && strcmp(api_port, "0") != 0;

	if (!has_mount && !has_api)
		return 0;
	return host_check_consent(
	        ctl_confirm_if_typed(h->ctl,
	                             "warning: the token is for a witness, which has no files and "
	                             "ignores %s%s%s. "
	                             "For a full node, use a token from 'raftctl token create'",
	                             has_mount ? "--mount" : "",
	                             has_mount && has_api ? " and " : "",
	                             has_api ? "--api-port" : ""),
	        err);
}

/* With an option for a node, the host asks for a node, and the cluster refuses that. */
static int follow_token(struct host *h, const struct host *saved, void *ctx, struct rfs_err *err)
{
	const bool has_node = saved != NULL && host_has_node(saved);
	struct joining *j = ctx;

	if (saved != NULL && j->token_file != NULL) { /* the file may be deleted after the join */
		h->is_mount_only = !has_node && find_node_option(h) == NULL;
		return 0;
	}
	if (!has_node && read_token(j, err) != 0)
		return err->code;
	h->is_mount_only = token_is_mount_only(j->token) && find_node_option(h) == NULL;
	h->is_witness = token_is_for_witness(j->token);
	if (h->is_witness && backup_choices_have_settings((struct backup_choices[]){ctl_backup_choices(h->ctl)}))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "the token is for a witness, which has no data to back up");
	if (saved != NULL && h->is_witness && !saved->is_witness)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "the token is for a witness, but this host is set up otherwise. "
		                   "First run: raftctl leave");
	if (h->is_mount_only && has_node)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "the token is for a host without a node, but this host has one. "
		                   "To start over, first run: raftctl leave");
	if (h->is_mount_only)
		host_print_step("the token allows no node, so this host only mounts");
	return h->is_witness && saved == NULL ? confirm_witness(h, err) : 0;
}

/* After `raftctl recover`, the contact may refuse a host that starts with its first command. */
static bool may_be_own_token(const struct host *h, const struct joining *j, const struct token *t,
                             const struct roster *r)
{
	char own[ROSTER_HASH_BYTES];

	authority_fingerprint(r->authority, own);
	if (strcmp(t->fingerprint, own) == 0)
		return true;
	return h->first_authority[0] != '\0' ? strcmp(t->fingerprint, h->first_authority) == 0
	                                     : strcmp(h->origin + strlen("join "), j->contact) == 0;
}

/* A token of this cluster may name an earlier or a later authority. So only the contact can show that the
 * token is for another cluster. If it does not answer, the host starts, because others may need it. */
static bool is_for_other_cluster(const struct host *h, struct joining *j, bool *is_silent)
{
	struct ctl *client = ctl_new_second(h->ctl);
	struct config_node *contact = &client->args.target.endpoints[client->args.target.n_endpoints++];
	struct rfs_err why = {0};
	char file[PATH_MAX];
	struct token t;
	bool is_other;

	client->args.target.file = host_config_path(h, HOST_CLUSTER_FILE, file);
	is_other = (j->token_file == NULL || read_token(j, &why) == 0) &&
	           token_parse(&t, j->token, &why) == 0 && !host_is_revoked(h) &&
	           config_parse_endpoint(j->contact, contact->host, &contact->port) == 0 &&
	           ctl_open(client, &why) == 0 && tls_managed_roster(client->connection->tls) != NULL &&
	           !may_be_own_token(h, j, &t, tls_managed_roster(client->connection->tls));
	if (is_other) {
		const struct survey *s = cluster_survey(client->cluster, ASK_MS, 0);
		const bool is_refused = survey_refused(s, &why);

		*is_silent = !is_refused && !s->answered;
		is_other = is_refused && why.code == RFS_EIDENTITY;
	}
	ctl_free_second(h->ctl, client);
	return is_other;
}

static int check_same_cluster(const struct host *h, void *ctx, struct rfs_err *err)
{
	const struct joining *j = ctx;
	bool is_silent = false;

	if (!is_for_other_cluster(h, ctx, &is_silent)) {
		if (is_silent)
			host_print_step("warning: %s does not respond, so the token was not used, "
			                "and this host stays in its old cluster",
			                j->contact);
		return 0;
	}
	(void)rfs_err_set(err, RFS_ECONFIG,
	                  "the token and %s belong to another cluster than this host, or to a "
	                  "restored one. To join it, first run:",
	                  j->contact);
	return host_offer_leave(h, h, NULL, err);
}

static int explain_refusal(const struct host *h, const struct joining *j, struct rfs_err *err)
{
	const char *option = find_node_option(h);

	if (err->code != -EACCES || option == NULL || !host_has_node(h) ||
	    !token_is_mount_only(j->token))
		return err->code;
	return rfs_err_prefix(
	        err, "--%s needs a token for a node; without this option, the host only mounts",
	        option);
}

static int join_on_retry(void *ctx, uint64_t waited_ms, const char *why, struct rfs_err *err)
{
	struct joining *j = ctx;

	if (waited_ms >= j->notice_at_ms) {
		host_print_step("waiting up to %g s for the cluster: %s", (double)j->wait_ms / 1000,
		                why);
		j->notice_at_ms = waited_ms + NOTICE_EVERY_MS;
	}
	return host_check_interrupt(err);
}

static bool does_cluster_answer(const struct host *h)
{
	struct ctl *client = host_connect_ctl(h, NULL);
	const bool answers = client == NULL || cluster_survey(client->cluster, ASK_MS, 0)->answered;

	ctl_free_second(h->ctl, client);
	return answers;
}

/* The token is used before anything is changed, because the saved copy may be all that the host has. */
static int change_cluster(struct host *h, const struct host *saved, void *ctx, struct rfs_err *err)
{
	char key[ROSTER_KEY_BYTES], cert[ROSTER_PEM_BYTES];
	struct joining *j = ctx;
	struct roster r;

	if (read_token(j, &(struct rfs_err){0}) != 0 || find_node_option(h) != NULL ||
	    !(h->is_mount_only || token_is_mount_only(j->token)) ||
	    !is_for_other_cluster(saved, j, &(bool){false}) || does_cluster_answer(saved))
		return 0;
	if (host_option(h, OPT_NAME) == NULL)
		memcpy(h->name, saved->name, sizeof(h->name));
	j->enroll = (struct enroll_opts){.contact = j->contact,
	                                 .token = j->token,
	                                 .name = h->name,
	                                 .timeout_ms = j->wait_ms,
	                                 .on_retry = join_on_retry,
	                                 .ctx = j};
	if (authority_create_key(j->key_pem, key, err) != 0 ||
	    enroll_key(&j->enroll, j->key_pem, cert, &r, err) != 0)
		return err->code;
	roster_free(&r);
	return 1;
}

static int request_certificate(struct host *h, void *ctx, struct rfs_err *err)
{
	struct joining *j = ctx;
	struct cert_name me;
	struct token t;
	raft_id id;

	if (read_token(j, err) != 0)
		return err->code;
	j->enroll = (struct enroll_opts){
	        .dir = host_data_path(h, HOST_TLS_DIR, j->tls_dir),
	        .contact = j->contact,
	        .token = j->token,
	        .name = h->name,
	        .address = host_has_node(h) ? h->address : NULL,
	        .node_id = h->id,
	        .replaces = j->replaced,
	        .seen_at = &j->seen_at,
	        .timeout_ms = j->wait_ms,
	        .on_retry = join_on_retry,
	        .ctx = j,
	};
	if (j->replaced != NULL && h->is_witness) {
		(void)rfs_err_set(err, RFS_ECONFIG,
		                  "a witness may not remove other nodes. Omit --replace, and first "
		                  "run this on a host with data:");
		return host_offer(h, SHELL_LINE("raftctl", "member", "remove", j->replaced), err);
	}
	if (j->replaced != NULL && ctl_parse_id(j->replaced, &id) && id == h->id)
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "the new node needs another id than the node that it replaces. Omit --id");
	if (j->key_pem[0] != '\0' &&
	    (fsdir_make(j->tls_dir, err) != 0 ||
	     host_files_write(j->tls_dir, HOST_KEY_FILE, j->key_pem, err) != 0))
		return err->code;
	if (enroll_join(&j->enroll, &me, err) != 0)
		return explain_refusal(h, j, err);
	h->id = host_has_node(h) ? me.node_id : 0;
	h->is_witness = me.is_witness;
	if (token_parse(&t, j->token, NULL) == 0)
		memcpy(h->first_authority, t.fingerprint, sizeof(h->first_authority));
	memcpy(h->name, me.name, sizeof(h->name));
	memcpy(h->cluster, me.cluster, sizeof(h->cluster));
	host_print_step("received a certificate for %s from cluster %s", h->name, h->cluster);
	return 0;
}

static int return_certificate(const struct host *h, void *ctx, struct rfs_err *err)
{
	const struct joining *j = ctx;
	struct enroll_opts undo = j->enroll;

	undo.timeout_ms = h->ctl->cluster->timeout_ms;
	undo.on_retry = NULL; /* this also runs after Ctrl-C */
	return enroll_undo(&undo, err);
}

static int remove_and_lock_out(const struct host *h, raft_id id, struct rfs_err *err)
{
	struct ctl *client = host_connect_ctl(h, err);
	struct roster r;
	int rc;

	if (client == NULL)
		return err->code;
	cert_foresee_removal(client, id, &r);
	rc = host_check_consent(cert_confirm_removal(h->ctl, &r, id), err);
	if (rc == 0)
		rc = host_admin(h, WIRE_ADMIN_REMOVE, id, err);
	/* A failure is printed with its next step, and is no reason to undo the join. */
	if (rc == 0)
		(void)cert_finish_removal(client, &r, id);
	ctl_free_second(h->ctl, client);
	roster_free(&r);
	return rc;
}

static int remove_dead_node(const struct host *h, const char *text, struct rfs_err *err)
{
	struct host_view view;
	raft_id id;

	if (host_view_node(h, h->id, &view, err) != 0)
		return err->code;
	if (view.is_member) /* an earlier run has come further, and `text` may now name this node */
		return 0;
	if (host_find_node(h, text, &id, err) != 0)
		return rfs_err_prefix(err, "--replace");
	if (host_view_node(h, id, &view, err) != 0)
		return err->code;
	if (view.runs)
		return rfs_err_set(err, -EBUSY,
		                   "node %llu still runs, so it is not replaced. Join without "
		                   "--replace, and then run 'raftctl leave' on the old host",
		                   ull(id));
	if (remove_and_lock_out(h, id, err) != 0)
		return err->code;
	host_print_step("removed node %llu from the cluster", ull(id));
	return 0;
}

/* If this host has asked for the name of the host that it replaces, it has that name now. */
static int take_over_name(struct host *h, struct rfs_err *err)
{
	struct ctl *client = host_connect_ctl(h, err);
	const struct wire_member *m;
	bool is_renamed;

	if (client == NULL)
		return err->code;
	m = survey_member_of(view_members(host_survey_ctl(client)), h->id);
	is_renamed = m != NULL && cert_word_ok(m->name) && strcmp(m->name, h->name) != 0;
	if (is_renamed)
		(void)snprintf(h->name, sizeof(h->name), "%s", m->name);
	ctl_free_second(h->ctl, client);
	if (!is_renamed)
		return 0;
	host_print_step("this host now has the name %s", h->name);
	/* The nodes name the author of changes when a mount connects. */
	return host_control(h, RUNNER_STOP, HOST_MOUNT, err) != 0 ? err->code
	                                                          : host_start(h, HOST_MOUNT, err);
}

static int explain_used_address(const struct host *h, struct rfs_err *err)
{
	struct host_view view;
	raft_id id;

	if (host_find_node(h, h->address, &id, err) == 0 &&
	    host_view_node(h, id, &view, err) == 0 && view.runs)
		return rfs_err_set(err, -EADDRINUSE,
		                   "%s is the address of node %llu, which runs. Choose another "
		                   "address, or first run 'raftctl move' on that node's host",
		                   h->address, ull(id));
	return rfs_err_set(err, -EADDRINUSE,
	                   "%s is the address of another node. If this host takes its place, add "
	                   "--replace %s",
	                   h->address, SHELL_LINE(h->address).text);
}

static int add_node(struct host *h, void *ctx, struct rfs_err *err)
{
	struct joining *j = ctx;
	int rc;

	if (j->replaced != NULL && remove_dead_node(h, j->replaced, err) != 0)
		return err->code;
	rc = host_admin(h, WIRE_ADMIN_ADD, h->id, err);
	if (rc == -EADDRINUSE)
		return explain_used_address(h, err);
	if (rc != 0)
		return rc;
	j->is_added = true;
	host_print_step("added node %llu to the cluster%s", ull(h->id),
	                h->is_witness ? " as its witness" : "; it now receives the data");
	return j->replaced != NULL ? take_over_name(h, err) : 0;
}

static bool does_other_node_answer(const struct host *h)
{
	struct ctl *client = host_connect_ctl(h, NULL);
	const struct survey *s = client != NULL ? cluster_survey(client->cluster, ASK_MS, ASK_MS) : NULL;
	bool answers = s == NULL;

	for (size_t i = 0; s != NULL && i < s->n; i++)
		answers |= s->nodes[i].reachable && s->nodes[i].at.id != h->id;
	ctl_free_second(h->ctl, client);
	return answers;
}

static void explain_failure(const struct host *h, void *ctx, struct rfs_err *err)
{
	const struct config_node node = host_get_node(h);
	const struct joining *j = ctx;

	if (err->code != RFS_ENOQUORUM)
		return;
	if (!does_other_node_answer(h))
		host_nat_explain_contact(h, j->contact, err);
	else if (j->is_added)
		host_nat_explain_silence(h, &node, &j->seen_at, err);
}

static int parse_token_and_wait(const struct host *h, struct joining *j, struct rfs_err *err)
{
	const struct ctl_args *args = &h->ctl->args;

	j->token_file = host_option(h, OPT_TOKEN_FILE);
	j->token = j->token_file != NULL ? "-" : args->operands[1];
	j->wait_ms = j->token_file != NULL && args->target.timeout_ms == 0 ? UNATTENDED_WAIT_MS
	                                                            : h->ctl->cluster->timeout_ms;
	return ctl_args_number(args, OPT_WAIT, &j->wait_ms, err);
}

static int join_host(struct host *h, struct rfs_err *err)
{
	const char *replace = host_option(h, OPT_REPLACE), *api_port = host_option(h, OPT_API_PORT);
	struct joining j = {.replaced = replace, .notice_at_ms = FIRST_NOTICE_MS};
	const struct host_setup setup = {
	        .contact = j.contact,
	        .follow_token = follow_token,
	        .change_cluster = change_cluster,
	        .check_cluster = check_same_cluster,
	        .create_keys = request_certificate,
	        .withdraw = return_certificate,
	        .add_node = add_node,
	        .explain_failure = explain_failure,
	        .ctx = &j,
	};

	if (host_option(h, OPT_MOUNT_ONLY) != NULL &&
	    (replace != NULL || host_option(h, OPT_ID) != NULL || host_option(h, OPT_LISTEN) != NULL ||
	     host_option(h, OPT_ADVERTISE) != NULL))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--mount-only runs no node, so it cannot be used with --listen, "
		                   "--advertise, --id or --replace");
	if (host_option(h, OPT_MOUNT_ONLY) != NULL && api_port != NULL && strcmp(api_port, "0") != 0)
		host_print_step(
		        "warning: --api-port has no effect, because only a node serves etcd's API");
	if (replace != NULL && replace[0] == '\0')
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--replace needs the id, host name or address of a node");
	if (parse_token_and_wait(h, &j, err) != 0 ||
	    host_parse_address(h->ctl->args.operands[0], j.contact, err) != 0)
		return err->code;
	(void)snprintf(h->origin, sizeof(h->origin), "join %s", j.contact);
	return host_set_up(h, &setup, err);
}

static int join_run(struct ctl *ctl)
{
	const bool has_file = ctl_has_option(ctl, OPT_TOKEN_FILE);

	if (!has_file && ctl->args.n_operands < 2)
		return ctl_usage_error(ctl, "too few arguments: give TOKEN or --token-file", NULL);
	if (has_file && ctl->args.n_operands == 2)
		return ctl_usage_error(ctl, "give TOKEN or --token-file, but not both", NULL);
	return host_run_command(ctl, join_host);
}

static const struct ctl_option options[] = {
        HOST_SETUP_OPTIONS,
        OPTION_FLAG(OPT_MOUNT_ONLY, "mount the directory, but run no node"),
        OPTION_OF(OPERAND_NODE, OPT_REPLACE, "NODE", "first remove this dead node: its id, host name or address"),
        OPTION_PATH(OPT_TOKEN_FILE, "FILE", "read the token from this file"),
        OPTION_TIME(OPT_WAIT, "TIME", 1, OPTION_DAY_MS, "how long to wait for a cluster that is not up yet, such as 1h"),
        CTL_OPTION_YES,
        {0},
};

static const char details[] =
        "  raftctl join 10.0.0.1 TOKEN\n"
        "  raftctl join 10.0.0.1 --token-file /run/raftfs-token\n"
        "  raftctl join 10.0.0.1 TOKEN --advertise 192.0.2.7\n"
        "\n"
        "ADDRESS is any node with data; the default port is 7001. 'raftctl token' on that\n"
        "node's host prints the whole command. Other users of this host can see command-line\n"
        "arguments. To hide the token, give - and pass it on standard input.\n"
        "\n"
        "Without --wait, the command waits for the cluster for up to --timeout. With\n"
        "--token-file and neither of these options, it waits for 10 minutes.\n"
        "\n"
        "Gets a certificate, and starts a node and a mount as systemd services. Returns when\n"
        "the node is a voter and the mount responds. The node listens on the address from\n"
        "which this host reaches ADDRESS. The data is in " HOST_DEFAULT_DATA_DIR ".\n"
        "'raftctl init --help' explains the options that both commands have.\n"
        "\n"
        "With a token of the role client, reader or admin, the host only mounts, as with\n"
        "--mount-only. Options for a node, such as --listen, are then refused. With the role\n"
        "witness, the host only votes: it gets no data, and mounts nothing. With the role\n"
        "standby, the node gets all data, but never votes.\n"
        "\n"
        "--replace removes the dead node before it adds the new one. This removal is never\n"
        "undone, and invalidates all tokens, so the command asks first when run interactively.\n"
        "It fails if the node is unknown or still runs. The new host may have the name and the\n"
        "address of the old one.\n"
        "\n"
        "If a step fails, the steps before it are undone. Repeating the command is safe: on a\n"
        "host that is set up, it only starts the node and the mount. But a host without a node\n"
        "switches to the token's cluster if its own cluster does not respond, for example after\n"
        "a restore.\n"
        "\n"
        "Exit codes: 0 done; 1 failed; 2 wrong usage; 3 no response in time; 4 the token was\n"
        "refused, or permission denied.\n";

const struct ctl_command cmd_join = {
        .name = "join",
        .operands = "ADDRESS [TOKEN|-]",
        .summary = "add this host to a cluster",
        .details = details,
        .ignores = CTL_OPTIONS_NOT_FOR_HOST,
        .operands_min = 1,
        .operands_max = 2,
        .options = options,
        .offline = true,
        .run = join_run,
        .has_no_dash_operands = true,
};
