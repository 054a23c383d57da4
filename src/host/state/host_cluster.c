/* Asks the cluster about its members, and changes them, with the certificate of this host. Each
 * request has a new client, because the node may have renewed the certificate in between. */
#include "host_cluster.h"

#include <errno.h>
#include <unistd.h>
#include "../../base/network/listen.h"
#include "../../datadir/lock.h"
#include "../../tls/host_files.h"
#include "../../raftctl/admin/admin.h"
#include "../../status/verdict.h"
#include "../../raftctl/core/survey.h"

#define GRACE_MS 2000u /* a node that answers this much later than the first one counts as down */
#define SETTLE_MS 2000u /* after a start, a node connects to the others within this time */

/* ---- the answers of this host's node, and those of its original ---- */

int host_node_failure(const struct host *h, bool *is_running)
{
	struct datadir_lock_state lock;
	char dir[PATH_MAX];

	(void)datadir_probe_lock(host_node_path(h, dir), &lock);
	if (is_running != NULL)
		*is_running = lock.is_held;
	return lock.failure.code;
}

static bool is_answer_of(const struct survey_node *n, raft_id id)
{
	return n->reachable && n->at.id == id;
}

/* Whether the node of this host runs, and may be connected to other nodes. */
static bool may_be_connected(const struct host *h)
{
	bool is_running;

	return host_node_failure(h, &is_running) == 0 && is_running;
}

static const struct wire_status *find_own_answer(const struct host *h, const struct survey *s)
{
	const struct wire_status *own = NULL;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (is_answer_of(n, h->id) &&
		    (n->at.is_local || listen_probe(n->at.host) != -EADDRNOTAVAIL))
			own = &n->status;
	return own;
}

bool host_is_original(const struct host *h, const struct survey *s)
{
	const struct wire_status *own = find_own_answer(h, s);

	if (own == NULL || host_find_original(h, s) != HOST_ORIGINAL_NONE)
		return false;
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_member *m = survey_member_of(&n->status, h->id);

		if (n->at.id != h->id && m != NULL && m->run != 0 && m->run == own->run)
			return true;
	}
	return own->leader_id != 0;
}

enum host_original host_find_original(const struct host *h, const struct survey *s)
{
	const struct wire_status *own = find_own_answer(h, s);
	bool is_heard = false;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_member *m = survey_member_of(&n->status, h->id);

		if (is_answer_of(n, h->id) && (own == NULL || own->run != n->status.run))
			return HOST_ORIGINAL_ANSWERS;
		is_heard |= m != NULL && m->run != 0 && (own == NULL || own->run != m->run);
	}
	/* A node that has lost its address does not answer there, but still connects to the others. */
	return is_heard && (own != NULL || !may_be_connected(h)) ? HOST_ORIGINAL_HEARD
	                                                         : HOST_ORIGINAL_NONE;
}

/* ---- the members ---- */

bool host_is_revoked(const struct host *h)
{
	char proof[PATH_MAX];

	return access(host_data_path(h, HOST_TLS_DIR "/" HOST_REVOKED_FILE, proof), F_OK) == 0;
}

struct ctl *host_connect_ctl(const struct host *h, struct rfs_err *err)
{
	static char file[PATH_MAX];
	struct ctl *client = ctl_new_second(h->ctl);

	client->args.command = h->ctl->args.command;
	client->args.target.file = host_config_path(h, HOST_CLUSTER_FILE, file);
	client->cluster->timeout_ms = h->ctl->cluster->timeout_ms;
	if (ctl_open(client, err != NULL ? err : &(struct rfs_err){0}) == 0)
		return client;
	ctl_free_second(h->ctl, client);
	return NULL;
}

const struct survey *host_survey_ctl(struct ctl *client)
{
	return cluster_survey(client->cluster, client->cluster->timeout_ms, GRACE_MS);
}

static bool is_refused_by_others(const struct survey *s, raft_id id)
{
	bool is_refused = false;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (n->at.id == id)
			continue;
		if (n->reachable)
			return false;
		is_refused |= n->err.code == RFS_EIDENTITY;
	}
	return is_refused;
}

static void summarize_members(const struct wire_status *st, raft_id id,
                         struct host_view *view)
{
	view->is_settled = !st->conf_joint && st->conf_index <= st->commit;
	view->leader_commit = st->commit;
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++) {
		if (m->id == id) {
			view->is_member = true;
			view->is_voter = !m->learner;
			view->stays_learner = m->learner && !m->promote;
		} else if (!m->learner) {
			view->other_voters++;
		}
	}
}

int host_view_node(const struct host *h, raft_id id, struct host_view *view, struct rfs_err *err)
{
	struct ctl *client = host_connect_ctl(h, err);
	const struct survey_node *node, *leading;
	const struct wire_status *members;
	struct survey_leader leader;
	const struct survey *s;

	*view = (struct host_view){0};
	if (client == NULL)
		return err->code;
	s = host_survey_ctl(client);
	survey_get_leader(s, &leader);
	node = survey_answer_of(s, id);
	leading = leader.known ? survey_answer_of(s, leader.id) : NULL;
	members = leading != NULL ? &leading->status : survey_membership(s);
	view->has_leader = leader.known;
	view->is_refused = is_refused_by_others(s, id);
	view->answers = node != NULL;
	view->runs = view_node_runs(s, id);
	view->is_clone =
	        id != 0 && id == h->id && host_find_original(h, s) == HOST_ORIGINAL_ANSWERS;
	view->applied = node != NULL ? node->status.applied : 0;
	view->progress = catch_up_of(s, id);
	if (members != NULL)
		summarize_members(members, id, view);
	ctl_free_second(h->ctl, client);
	return host_check_interrupt(err);
}

bool host_is_standby(const struct host *h)
{
	struct host_view view;

	return host_has_data(h) && host_view_node(h, h->id, &view, &(struct rfs_err){0}) == 0 &&
	       view.stays_learner;
}

int host_find_node(const struct host *h, const char *text, raft_id *id, struct rfs_err *err)
{
	struct ctl *client = host_connect_ctl(h, err);
	int rc;

	if (client == NULL)
		return err->code;
	rc = survey_find_node(host_survey_ctl(client), text, id, err);
	ctl_free_second(h->ctl, client);
	return rc;
}

static int find_broken_links(const struct survey *s, raft_id id, struct rfs_err *err)
{
	const struct tolerance t = tolerance_of_survey(s);

	(void)id;
	return t.is_healthy || t.working < t.voters ? 0 : rfs_err_set(err, -EAGAIN, "a link is broken");
}

void host_print_verdict(const struct host *h)
{
	struct ctl *client = host_connect_ctl(h, NULL);
	struct verdict v;

	if (client == NULL)
		return;
	/* A node that has just joined may still be connecting to the followers. */
	(void)cluster_check_refusal(client->cluster, find_broken_links, h->id, SETTLE_MS, &(struct rfs_err){0});
	verdict_begin(&v, host_survey_ctl(client));
	verdict_print(&v);
	verdict_end(&v);
	ctl_free_second(h->ctl, client);
}

int host_check_refusal(const struct host *h, refusal_fn *refusal, struct rfs_err *err)
{
	struct ctl *client = host_connect_ctl(h, err);
	int rc;

	if (client == NULL)
		return err->code;
	rc = cluster_check_refusal(client->cluster, refusal, h->id, SETTLE_MS, err);
	ctl_free_second(h->ctl, client);
	return rc;
}

static int change_member(const struct host *h, enum wire_admin_kind kind, raft_id id,
                         bool stays_learner, struct rfs_err *err)
{
	struct wire_admin what = {.kind = kind, .member = id, .learner = stays_learner};
	struct ctl *client = host_connect_ctl(h, err);
	char text[WIRE_TEXT_MAX];
	int rc;

	if (client == NULL)
		return err->code;
	if (kind == WIRE_ADMIN_ADD)
		(void)snprintf(what.address, sizeof(what.address), "%.*s",
		               (int)sizeof(what.address) - 1, h->address);
	rc = cluster_admin(client->cluster, NULL, &what, text);
	ctl_free_second(h->ctl, client);
	if (rc == 0 || (rc == -ENOENT && kind == WIRE_ADMIN_REMOVE))
		return 0;
	return rfs_err_set(err, rc, "cannot %s node %llu: %s",
	                   kind == WIRE_ADMIN_ADD ? "add" : "remove", (unsigned long long)id,
	                   text[0] != '\0' ? text : rfs_strerror(rc));
}

int host_admin(const struct host *h, enum wire_admin_kind kind, raft_id id, struct rfs_err *err)
{
	return change_member(h, kind, id, false, err);
}

int host_add_node(const struct host *h, bool stays_learner, struct rfs_err *err)
{
	return change_member(h, WIRE_ADMIN_ADD, h->id, stays_learner, err);
}

/* ---- the top directory ---- */

#define NO_RESULT 1 /* fs_result.err is never positive */

static void keep_result(void *ctx, const struct fs_result *res)
{
	*(struct fs_result *)ctx = *res;
}

static int run_operation(struct ctl *client, const struct fs_op *op, struct fs_result *res)
{
	res->err = NO_RESULT;
	uv_update_time(client->connection->loop);
	client_set_uid(client_submit(client->cluster->client, op, client->cluster->timeout_ms, keep_result, res),
	               getuid());
	while (res->err == NO_RESULT)
		cluster_turn(client->cluster, client->cluster->timeout_ms);
	return res->err;
}

int host_take_top_directory(const struct host *h, struct rfs_err *err)
{
	const struct fs_op op = {
	        .kind = FS_OP_SETATTR,
	        .ino = FS_ROOT_INO,
	        .attr = {.valid = FS_SET_UID | FS_SET_GID, .uid = geteuid(), .gid = getegid()}};
	struct ctl *client = host_connect_ctl(h, err);
	struct fs_result top;
	int rc;

	if (client == NULL)
		return err->code;
	rc = run_operation(client, &(struct fs_op){.kind = FS_OP_GETATTR, .ino = FS_ROOT_INO},
	                   &top);
	if (rc == 0 && top.attr.uid == 0 && top.attr.gid == 0)
		rc = run_operation(client, &op, &top);
	ctl_free_second(h->ctl, client);
	return rc == 0 ? 0
	               : rfs_err_set(err, rc, "cannot give the top directory to user %u: %s",
	                             op.attr.uid, rfs_strerror(rc));
}

struct cluster *host_connect(const struct host *h, struct rfs_err *err)
{
	static char file[PATH_MAX];
	const struct connection_target to = {.file = host_config_path(h, HOST_CLUSTER_FILE, file)};
	struct connection *c = connection_new(h->timeout_ms, h->dialog);

	if (connection_open(c, &to, err != NULL ? err : &(struct rfs_err){0}) == 0)
		return &c->cluster;
	connection_free(c);
	return NULL;
}

void host_disconnect(const struct host *h, struct cluster *c)
{
	(void)h;
	connection_free(connection_of(c));
}

const struct survey *host_survey(struct cluster *c)
{
	return cluster_survey(c, c->timeout_ms, GRACE_MS);
}
