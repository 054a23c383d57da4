/* Asks the cluster about its members, and changes them, with the certificate of this host. Each
 * request has a new client, because the node may have renewed the certificate in between. */
#include "host_cluster.h"

#include <errno.h>

#include "../../base/check.h"
#include "../../base/log.h"
#include "../../cluster/admin.h"

#define GRACE_MS 2000u /* a node that answers this much later than the first one counts as down */

/* ---- the answers of this host's node, and those of its original ---- */

static bool is_answer_of(const struct survey_node *n, raft_id id)
{
	return n->reachable && n->at.id == id;
}

/* Whether the node of this host runs, and may be connected to other nodes. */
static bool may_be_connected(const struct host *h)
{
	const struct datadir_lock_state node = h->machine->probe_node(h);

	return node.is_held && node.failure.code == 0;
}

static const struct wire_status *find_own_answer(const struct host *h, const struct survey *s)
{
	const struct wire_status *own = NULL;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (is_answer_of(n, h->id) &&
		    (n->at.is_local || h->machine->probe_address(n->at.host) != -EADDRNOTAVAIL))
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

const struct survey *host_survey(struct cluster *c)
{
	return cluster_survey(c, c->timeout_ms, GRACE_MS);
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
	view->cluster_version = st->protocol_version;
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
	struct cluster *c = host_connect(h, err);
	const struct survey_node *node, *leading;
	const struct wire_status *members;
	struct survey_leader leader;
	const struct survey *s;

	*view = (struct host_view){0};
	if (c == NULL)
		return err->code;
	s = host_survey(c);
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
	view->node_version_max = node != NULL ? node->status.protocol_version_max : 0;
	view->progress = catch_up_of(s, id);
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && n->at.id != id)
			view->others.at[view->others.n++] = n->at;
	if (members != NULL)
		summarize_members(members, id, view);
	host_disconnect(h, c);
	return machine_check_interrupt(h, err);
}

bool host_is_standby(const struct host *h)
{
	struct host_view view;

	return host_has_data(h) && host_view_node(h, h->id, &view, &(struct rfs_err){0}) == 0 &&
	       view.stays_learner;
}

int host_find_node(const struct host *h, const char *text, raft_id *id, struct rfs_err *err)
{
	struct cluster *c = host_connect(h, err);
	int rc;

	if (c == NULL)
		return err->code;
	rc = survey_find_node(host_survey(c), text, id, err);
	host_disconnect(h, c);
	return rc;
}

int host_check_refusal(const struct host *h, refusal_fn *refusal, struct rfs_err *err)
{
	struct cluster *c = host_connect(h, err);
	int rc;

	if (c == NULL)
		return err->code;
	rc = cluster_check_refusal(c, refusal, h->id, HOST_SETTLE_MS, err);
	host_disconnect(h, c);
	return rc;
}

int host_admin(const struct host *h, struct wire_admin what, struct rfs_err *err)
{
	struct cluster *c = host_connect(h, err);
	char text[WIRE_TEXT_MAX];
	int rc;

	if (c == NULL)
		return err->code;
	if (h->contacts != NULL)
		client_list_nodes(c->client, h->contacts->at, h->contacts->n);
	rc = cluster_admin(c, NULL, &what, text);
	host_disconnect(h, c);
	if (rc == 0 || (rc == -ENOENT && what.kind == WIRE_ADMIN_REMOVE))
		return 0;
	return rfs_err_set(err, rc, "cannot %s node %llu: %s",
	                   what.kind == WIRE_ADMIN_ADD ? "add" : "remove", ull(what.member),
	                   text[0] != '\0' ? text : rfs_strerror(rc));
}

int host_remove_node(const struct host *h, raft_id id, struct rfs_err *err)
{
	return host_admin(h, (struct wire_admin){.kind = WIRE_ADMIN_REMOVE, .member = id}, err);
}

int host_add_node(const struct host *h, bool stays_learner, struct rfs_err *err)
{
	struct wire_admin add = {.kind = WIRE_ADMIN_ADD,
	                         .member = h->id,
	                         .learner = stays_learner,
	                         .is_witness = h->is_witness && h->has_no_roster};

	rfs_check(host_has_node(h));
	(void)snprintf(add.address, sizeof(add.address), "%.*s", (int)sizeof(add.address) - 1,
	               h->address);
	return host_admin(h, add, err);
}

int host_refuse_listed_node(const struct host *h, const char *contact, struct rfs_err *err)
{
	return rfs_err_set(err, -EEXIST,
	                   "nothing was changed, because the cluster at %s still lists the old node "
	                   "of this host. Run '%s' there, create a new "
	                   "token, and repeat the command",
	                   contact, SHELL_LINE("raftctl", "member", "remove", shell_number(h->id).text).text);
}
