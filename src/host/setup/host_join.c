/* The steps in which `raftctl join` differs from `raftctl init`: it follows a token, and gets its certificate from the
 * cluster. */
#include <errno.h>
#include <string.h>
#include "../../base/fsdir.h"
#include "../../client/uv/enroll.h"
#include "../../tls/authority.h"
#include "../../tls/host_files.h"
#include "../../tls/token.h"
#include "../addresses/host_address.h"
#include "../addresses/host_nat.h"
#include "../backups/host_backups.h"
#include "../programs/host_data.h"
#include "../state/host_cluster.h"
#include "../state/host_offer.h"
#include "../state/host_origin.h"
#include "host_setup.h"

#define FIRST_NOTICE_MS 2000u
#define NOTICE_EVERY_MS 60000u
#define ASK_MS          2000u

struct joining {
	struct join_request *request;
	const struct dialog *dialog;
	char tls_dir[PATH_MAX];
	struct enroll_opts enroll;
	struct config_node seen_at; /* see enroll_opts */
	uint64_t notice_at_ms;
	char key_pem[ROSTER_PEM_BYTES]; /* the token is already bound to this key; or "" */
};

static int read_token(const struct joining *j, struct rfs_err *err)
{
	return j->request->read_token(j->request, err);
}

/* An option that a witness cannot follow suggests that the user took the wrong token. It is not an error, because
 * scripts may give all hosts the same options. */
static void warn_of_ignored_options(const struct host *h)
{
	const char *api_port = h->choices.api_port;
	const bool has_mount = h->choices.mount != NULL;
	const bool has_api = api_port != NULL && strcmp(api_port, "0") != 0;

	if (has_mount || has_api)
		dialog_warn(h->dialog,
		            "warning: the token is for a witness, which has no files and ignores "
		            "%s%s%s. For a full node, use a token from 'raftctl token create'",
		            has_mount ? "--mount" : "", has_mount && has_api ? " and " : "",
		            has_api ? "--api-port" : "");
}

/* With an option for a node, the host asks for a node, and the cluster refuses that. */
static int follow_token(struct host *h, const struct host *saved, void *ctx, struct rfs_err *err)
{
	const bool has_node = saved != NULL && host_has_node(saved);
	struct joining *j = ctx;

	if (saved != NULL &&
	    j->request->is_token_in_file) { /* the file may be deleted after the join */
		h->is_mount_only = !has_node && j->request->node_option == NULL;
		return 0;
	}
	if (!has_node && read_token(j, err) != 0)
		return err->code;
	h->is_mount_only =
	        token_is_mount_only(j->request->token) && j->request->node_option == NULL;
	h->is_witness = token_is_for_witness(j->request->token);
	if (h->is_witness && backup_choices_have_settings(h->choices.backups))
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
		dialog_report(h->dialog, "the token allows no node, so this host only mounts");
	if (h->is_witness && saved == NULL)
		warn_of_ignored_options(h);
	return 0;
}

/* After `raftctl recover`, the contact may refuse a host that starts with its first command. */
static bool may_be_own_token(const struct host *h, const struct joining *j, const struct token *t,
                             const struct roster *r)
{
	char own[ROSTER_HASH_BYTES];

	authority_fingerprint(r->authority, own);
	if (strcmp(t->fingerprint, own) == 0)
		return true;
	return h->first_authority[0] != '\0'
	               ? strcmp(t->fingerprint, h->first_authority) == 0
	               : strcmp(host_origin_of(h).operand, j->request->contact) == 0;
}

/* A token of this cluster may name an earlier or a later authority. So only the contact can show that the
 * token is for another cluster. If it does not answer, the host starts, because others may need it. */
static bool is_for_other_cluster(const struct host *h, struct joining *j, bool *is_silent)
{
	char file[PATH_MAX];
	struct connection_target to = {.file = host_config_path(h, HOST_CLUSTER_FILE, file),
	                               .n_endpoints = 1};
	const struct roster *roster = NULL;
	struct connection *contact;
	struct rfs_err why = {0};
	bool is_other = false;
	struct token t;

	if ((j->request->is_token_in_file && read_token(j, &why) != 0) ||
	    token_parse(&t, j->request->token, &why) != 0 || host_is_revoked(h) ||
	    config_parse_endpoint(j->request->contact, to.endpoints[0].host,
	                          &to.endpoints[0].port) != 0)
		return false;
	contact = connection_new(0, h->dialog);
	if (connection_open(contact, &to, &why) == 0)
		roster = cluster_own_roster(&contact->cluster);
	if (roster != NULL && !may_be_own_token(h, j, &t, roster)) {
		const struct survey *s = cluster_survey(&contact->cluster, ASK_MS, 0);
		const bool is_refused = survey_refused(s, &why);

		*is_silent = !is_refused && !s->answered;
		is_other = is_refused && why.code == RFS_EIDENTITY;
	}
	connection_free(contact);
	return is_other;
}

static int check_same_cluster(const struct host *h, void *ctx, struct rfs_err *err)
{
	const struct joining *j = ctx;
	bool is_silent = false;

	if (!is_for_other_cluster(h, ctx, &is_silent)) {
		if (is_silent)
			dialog_report(h->dialog,
			              "warning: %s does not respond, so the token was not used, "
			              "and this host stays in its old cluster",
			              j->request->contact);
		return 0;
	}
	(void)rfs_err_set(err, RFS_ECONFIG,
	                  "the token and %s belong to another cluster than this host, or to a "
	                  "restored one. To return to a restored cluster, use 'raftctl rejoin'. To "
	                  "join another one, first run:",
	                  j->request->contact);
	return host_offer_leave(h, h, NULL, err);
}

static int explain_refusal(const struct host *h, const struct joining *j, struct rfs_err *err)
{
	const char *option = j->request->node_option;

	if (err->code != -EACCES || option == NULL || !host_has_node(h) ||
	    !token_is_mount_only(j->request->token))
		return err->code;
	return rfs_err_prefix(
	        err, "--%s needs a token for a node; without this option, the host only mounts",
	        option);
}

static int join_on_retry(void *ctx, uint64_t waited_ms, const char *why, struct rfs_err *err)
{
	struct joining *j = ctx;

	if (waited_ms >= j->notice_at_ms) {
		dialog_report(j->dialog, "waiting up to %g s for the cluster: %s",
		              (double)j->request->wait_ms / 1000, why);
		j->notice_at_ms = waited_ms + NOTICE_EVERY_MS;
	}
	return host_check_interrupt(err);
}

static bool does_cluster_answer(const struct host *h)
{
	struct cluster *c = host_connect(h, NULL);
	const bool answers = c == NULL || cluster_survey(c, ASK_MS, 0)->answered;

	host_disconnect(h, c);
	return answers;
}

/* The token is used before anything is changed, because the saved copy may be all that the host has. */
static int change_cluster(struct host *h, const struct host *saved, void *ctx, struct rfs_err *err)
{
	char key[ROSTER_KEY_BYTES], cert[ROSTER_PEM_BYTES];
	struct joining *j = ctx;
	struct roster r;

	if (read_token(j, &(struct rfs_err){0}) != 0 || j->request->node_option != NULL ||
	    !(h->is_mount_only || token_is_mount_only(j->request->token)) ||
	    !is_for_other_cluster(saved, j, &(bool){false}) || does_cluster_answer(saved))
		return 0;
	if (h->choices.name == NULL)
		memcpy(h->name, saved->name, sizeof(h->name));
	j->enroll = (struct enroll_opts){.contact = j->request->contact,
	                                 .token = j->request->token,
	                                 .name = h->name,
	                                 .timeout_ms = j->request->wait_ms,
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
	        .contact = j->request->contact,
	        .token = j->request->token,
	        .name = h->name,
	        .address = host_has_node(h) ? h->address : NULL,
	        .node_id = h->id,
	        .replaces = j->request->replaced,
	        .seen_at = &j->seen_at,
	        .timeout_ms = j->request->wait_ms,
	        .on_retry = join_on_retry,
	        .ctx = j,
	};
	if (j->request->replaced != NULL && h->is_witness) {
		(void)rfs_err_set(err, RFS_ECONFIG,
		                  "a witness may not remove other nodes. Omit --replace, and first "
		                  "run this on a host with data:");
		return host_offer(
		        h, SHELL_LINE("raftctl", "member", "remove", j->request->replaced), err);
	}
	if (j->request->replaced != NULL && text_to_number(j->request->replaced, &id) && id != 0 &&
	    id == h->id)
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
	if (token_parse(&t, j->request->token, NULL) == 0)
		memcpy(h->first_authority, t.fingerprint, sizeof(h->first_authority));
	memcpy(h->name, me.name, sizeof(h->name));
	memcpy(h->cluster, me.cluster, sizeof(h->cluster));
	dialog_report(h->dialog, "received a certificate for %s from cluster %s", h->name,
	              h->cluster);
	return 0;
}

static int return_certificate(const struct host *h, void *ctx, struct rfs_err *err)
{
	const struct joining *j = ctx;
	struct enroll_opts undo = j->enroll;
	int rc;

	undo.timeout_ms = h->timeout_ms;
	undo.on_retry = NULL; /* this also runs after Ctrl-C */
	rc = host_begin_node_user(h, err);
	if (rc == 0)
		rc = enroll_undo(&undo, err);
	host_end_node_user();
	return rc;
}

static bool does_other_node_answer(const struct host *h)
{
	struct cluster *c = host_connect(h, NULL);
	const struct survey *s = c != NULL ? cluster_survey(c, ASK_MS, ASK_MS) : NULL;
	bool answers = s == NULL;

	for (size_t i = 0; s != NULL && i < s->n; i++)
		answers |= s->nodes[i].reachable && s->nodes[i].at.id != h->id;
	host_disconnect(h, c);
	return answers;
}

static void explain_failure(const struct host *h, bool is_added, void *ctx, struct rfs_err *err)
{
	const struct config_node node = host_get_node(h);
	const struct joining *j = ctx;

	if (err->code != RFS_ENOQUORUM)
		return;
	if (!does_other_node_answer(h))
		host_nat_explain_contact(h, j->request->contact, err);
	else if (is_added)
		host_nat_explain_silence(h, &node, &j->seen_at, err);
}

int host_join(struct host *h, struct join_request *r, struct rfs_err *err)
{
	struct joining j = {.request = r, .dialog = h->dialog, .notice_at_ms = FIRST_NOTICE_MS};
	const struct host_setup setup = {
	        .contact = r->contact,
	        .replaced = r->replaced,
	        .follow_token = follow_token,
	        .change_cluster = change_cluster,
	        .check_cluster = check_same_cluster,
	        .create_keys = request_certificate,
	        .withdraw = return_certificate,
	        .explain_failure = explain_failure,
	        .ctx = &j,
	};

	(void)snprintf(h->origin, sizeof(h->origin), "join %s", r->contact);
	return host_set_up(h, &setup, err);
}
