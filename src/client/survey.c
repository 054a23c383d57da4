/* Finds the members and the leader in the answers of a survey. */
#include "survey.h"

#include <errno.h>
#include <string.h>

const struct wire_member *survey_member_of(const struct wire_status *st, raft_id id)
{
	for (size_t i = 0; st != NULL && i < st->n_members; i++)
		if (st->members[i].id == id)
			return &st->members[i];
	return NULL;
}

/* Whether status `a` contains a newer list of members than status `b`. A committed list is
 * preferred, because an uncommitted one may still be removed from the log. The list of a diverged
 * node, or of one that has stopped in a split, comes last. */
static bool is_newer(const struct wire_status *a, const struct wire_status *b)
{
	bool a_committed = a->conf_index <= a->commit, b_committed = b->conf_index <= b->commit;

	if (a->split.has_stopped != b->split.has_stopped)
		return b->split.has_stopped;
	if (a->is_diverged != b->is_diverged)
		return b->is_diverged;
	return a_committed != b_committed ? a_committed : a->conf_index > b->conf_index;
}

const struct wire_status *survey_membership(const struct survey *s)
{
	const struct wire_status *newest = NULL;

	for (size_t i = 0; i < s->n; i++) {
		const struct survey_node *n = &s->nodes[i];

		if (n->reachable && n->status.n_members > 0 &&
		    (newest == NULL || is_newer(&n->status, newest)))
			newest = &n->status;
	}
	return newest;
}

/* If the survey contains a node at several addresses, only the one with the highest rank is shown:
 * 2 if the node has answered at this address, 1 if the list of members contains it, otherwise 0. */
static int rank_of(const struct survey_node *n, const struct wire_member *m)
{
	return n->reachable ? 2 : m != NULL && strcmp(m->address, n->address) == 0;
}

void survey_choose_shown(struct survey *s)
{
	const struct wire_status *membership = survey_membership(s);

	for (size_t i = 0; i < s->n; i++) {
		struct survey_node *n = &s->nodes[i];
		const struct wire_member *m = survey_member_of(membership, n->at.id);
		int rank = rank_of(n, m);

		n->hidden = !n->reachable && (n->at.is_contact ||
		                              (n->at.id != 0 && membership != NULL && m == NULL));
		for (size_t k = 0; k < s->n && n->at.id != 0; k++) {
			int other = k != i && s->nodes[k].at.id == n->at.id
			                    ? rank_of(&s->nodes[k], m)
			                    : -1;

			n->hidden |= other > rank || (other == rank && k < i);
		}
	}
}

const struct survey_node *survey_answer_of(const struct survey *s, raft_id id)
{
	for (size_t i = 0; i < s->n; i++)
		if (s->nodes[i].at.id == id && s->nodes[i].reachable)
			return &s->nodes[i];
	return NULL;
}

const char *survey_name_of(const struct survey *s, raft_id id)
{
	const struct survey_node *own = survey_answer_of(s, id);

	for (size_t i = 0; i < s->n; i++) { /* a node that has just joined may not know the names yet */
		const struct wire_member *m = survey_member_of(&s->nodes[i].status, id);

		if (m != NULL && m->name[0] != '\0')
			return m->name;
	}
	return own != NULL ? own->status.hostname : "";
}

enum survey_sign survey_sign_of(const struct survey_node *n)
{
	const int code = n->err.code;

	if (n->reachable)
		return SIGN_ANSWERS;
	if (code == RFS_EIDENTITY || code == RFS_EVERSION || code == RFS_EBUSYLIMIT)
		return SIGN_REJECTS;
	if (n->has_accepted)
		return code == -ETIMEDOUT ? SIGN_STALLS : SIGN_HANGS_UP;
	return code == -ECONNREFUSED ? SIGN_PORT_CLOSED : SIGN_NONE;
}

const char *survey_sign_text(enum survey_sign sign)
{
	switch (sign) {
	case SIGN_ANSWERS: return "answers";
	case SIGN_REJECTS: return "runs, but cannot be asked";
	case SIGN_STALLS: return "accepts the connection, and then does not answer";
	case SIGN_HANGS_UP: return "accepts the connection, and then ends it";
	case SIGN_PORT_CLOSED: return "refuses the connection";
	case SIGN_NONE: break;
	}
	return "cannot be reached, so it may be off or only cut off";
}

bool survey_refused(const struct survey *s, struct rfs_err *err)
{
	const struct survey_node *refusing = NULL;

	for (size_t i = 0; i < s->n; i++) {
		const struct survey_node *n = &s->nodes[i];

		if (n->reachable)
			return false;
		if (n->err.code == RFS_EIDENTITY || n->err.code == RFS_EVERSION)
			refusing = n;
	}
	if (refusing != NULL)
		*err = refusing->err;
	return refusing != NULL;
}

/* Whether the node is a voter. While the members are unknown, every node counts as a voter. */
static bool has_vote(const struct survey_node *n, const struct wire_status *membership)
{
	const struct wire_member *m = survey_member_of(membership, n->at.id);

	return !n->hidden && (membership == NULL || (m != NULL && !m->learner));
}

static size_t count_voters(const struct survey *s, const struct wire_status *membership)
{
	size_t count = 0;

	if (membership == NULL)
		return s->n;
	for (size_t i = 0; i < membership->n_members; i++)
		count += !membership->members[i].learner;
	return count;
}

void survey_get_leader(const struct survey *s, struct survey_leader *leader)
{
	const struct wire_status *membership = survey_membership(s);
	size_t agree = 0;

	*leader = (struct survey_leader){0};
	for (size_t i = 0; i < s->n; i++) {
		const struct wire_status *st = &s->nodes[i].status;
		const bool claims = st->node_id == st->leader_id;

		if (!s->nodes[i].reachable || s->nodes[i].hidden || st->leader_id == 0 ||
		    st->term < leader->term)
			continue;
		/* The two sides of a split brain can have different leaders in the same term. */
		if (st->term > leader->term || (claims && !leader->claims))
			*leader = (struct survey_leader){
			        .id = st->leader_id, .term = st->term, .claims = claims};
		if (leader->address[0] == '\0' && st->leader_id == leader->id)
			memcpy(leader->address, st->leader_address, sizeof(leader->address));
	}
	for (size_t i = 0; i < s->n; i++) {
		const struct survey_node *n = &s->nodes[i];

		agree += n->reachable && has_vote(n, membership) &&
		         n->status.term == leader->term && n->status.leader_id == leader->id;
	}
	leader->confirmed = leader->id != 0 && agree > count_voters(s, membership) / 2;
	leader->known = leader->confirmed || leader->claims;
}
