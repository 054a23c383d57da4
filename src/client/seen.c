/* Remembers the newest state of the cluster that the client has seen, by its fingerprint (log position and digest).
 * Resets the client if the cluster has lost that state. */
#include "seen.h"

#include <errno.h>
#include <string.h>
#include "client_priv.h"

void seen_note_state(struct links *ls, const struct wire_fingerprint *state)
{
	struct wire_fingerprint *own = &ls->question.seen[WIRE_SEEN_OWN];

	if (state->pos.index > own->pos.index)
		*own = *state;
}

struct wire_fingerprint client_seen(const struct client *c)
{
	const struct wire_fingerprint *seen = c->links.question.seen;

	return seen[WIRE_SEEN_INHERITED].pos.index > seen[WIRE_SEEN_OWN].pos.index
	               ? seen[WIRE_SEEN_INHERITED]
	               : seen[WIRE_SEEN_OWN];
}

void client_add_seen(struct client *c, const struct wire_fingerprint *state)
{
	struct wire_fingerprint *known = &c->links.question.seen[WIRE_SEEN_ELSEWHERE];

	if (state->pos.index == 0 || memcmp(known, state, sizeof(*state)) == 0)
		return;
	*known = *state;
	for (size_t i = 0; i < c->links.n; i++)
		link_ask(c->links.nodes[i]);
}

void seen_inherit(struct client *c, const struct wire_fingerprint *newest,
                  const struct wire_fingerprint *elsewhere)
{
	c->links.question.seen[WIRE_SEEN_INHERITED] = *newest;
	if (elsewhere->pos.index != 0)
		c->links.question.seen[WIRE_SEEN_ELSEWHERE] = *elsewhere;
	if (newest->pos.index != 0 || elsewhere->pos.index != 0)
		leader_choose_again(&c->leader);
}

static bool names_inode(const struct fs_op *op)
{
	return (op->ino | op->entry.parent | op->entry.new_parent | op->entry.keep_ino |
	        op->create.parent | op->range.from_ino) > FS_ROOT_INO;
}

/* Whether `op` contains an inode number or a log index (a file's version, a lock's token, or a point in the history).
 * After the cluster has been rolled back to an older state, such a number may mean something else. */
static bool uses_old_numbers(const struct fs_op *op)
{
	return names_inode(op) || op->version != 0 || op->lock_token != 0 || op->at != 0;
}

void seen_go_back(struct client *c, const struct wire_fingerprint *state)
{
	struct client_req *r, *next;

	memset(c->links.question.seen, 0, sizeof(c->links.question.seen));
	seen_note_state(&c->links, state);
	c->leader.term = 0;
	c->nearest.index_seen = state->pos.index;
	local_cache_clear(&c->local_cache);
	session_give_up(&c->session);
	HASH_ITER (hh, c->requests.by_id, r, next) {
		if (r->owner == REQ_OF_CALLER && uses_old_numbers(r->op))
			req_end(r, -ESTALE);
	}
	watch_go_back(&c->watches, state->pos.index);
	if (c->core.opts.on_went_back != NULL)
		c->core.opts.on_went_back(c->core.opts.ctx, state->pos.index);
}
