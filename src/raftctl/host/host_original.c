/* Tells the answers of this host's node from those of its original. */
#include "host_original.h"

#include <errno.h>
#include "../../base/listen.h"
#include "../../datadir/lock.h"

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
		if (is_answer_of(n, h->id) && listen_probe(n->at.host) != -EADDRNOTAVAIL)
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
