/* Updates the record of a split (split.h) from a node's report (split_report.h). Also decides whether a report makes a
 * client switch to the other side of the split. */
#include "split_report.h"

#include <stdio.h>
#include <string.h>
#include "../base/mem.h"
#include "../base/minmax.h"

static_assert(SPLIT_KEY_BYTES == ROSTER_KEY_BYTES,
              "a split must store keys of the same size as the roster");

struct split_node split_describe_node(raft_id id, uint64_t incarnation, const char *address,
                                      const struct roster *roster)
{
	const struct roster_host *h = roster != NULL ? roster_find_node(roster, id) : NULL;
	struct split_node node = {.id = id, .incarnation = incarnation};

	(void)snprintf(node.address, sizeof(node.address), "%.*s", (int)sizeof(node.address) - 1,
	               address);
	if (h != NULL) {
		memcpy(node.key, h->key, sizeof(node.key));
		memcpy(node.name, h->name, sizeof(node.name));
		node.role = roster_role_of_node(h);
	}
	return node;
}

bool split_has_member(const struct split_side *side, const struct split_node *node)
{
	return split_find_node(side->members, side->n_members, node) != NULL;
}

/* Returns the i-th node that `s` lists, counting first s->members and then s->record.nodes. Returns NULL past the
 * end. */
static const struct split_node *named_node(const struct split_side *s, size_t i)
{
	if (i < s->n_members)
		return &s->members[i];
	return i - s->n_members < s->record.n_nodes ? &s->record.nodes[i - s->n_members] : NULL;
}

bool split_are_related(const struct split_side *a, const struct split_side *b)
{
	const struct split_node *x, *y;

	for (size_t i = 0; (x = named_node(a, i)) != NULL; i++)
		for (size_t k = 0; (y = named_node(b, k)) != NULL; k++)
			if (x->incarnation != 0 && x->incarnation == y->incarnation &&
			    x->id == y->id)
				return true;
	return false;
}

const struct split_epoch *split_report_find_copy(const struct split_report *r,
                                                 const struct split_side *side)
{
	for (const struct split_epoch *e = r->copies; e < r->copies + r->n_copies; e++)
		if (split_find_epoch(&side->record, e->index) != NULL)
			return e;
	return NULL;
}

void split_report_clear_winner(struct split_report *r)
{
	memset(&r->winner, 0, sizeof(r->winner));
	r->voucher[0] = r->save_error[0] = '\0';
	r->own = (struct split_changes){0};
	r->will_follow = r->has_yielded = r->is_saved = false;
	r->sender.state = SPLIT_SERVES;
	r->sender.serial++;
}

static bool is_recorded(const struct split_report *r, const struct split_changes *c)
{
	return c->node == 0 || c->epoch == r->winner.rank.epoch ||
	       split_knows_changes(&r->winner.record, c);
}

bool split_report_is_filed(const struct split_report *r)
{
	const struct split_record *record = &r->winner.record;
	const struct split_node *entry =
	        split_find_node(record->nodes, record->n_nodes, &r->sender);

	if (r->sender.state != SPLIT_STOPPED || !r->is_saved)
		return false;
	if (r->winner.n_members ==
	    0) /* an old release made the takeover, and kept no split record */
		return record->n_epochs > 0;
	for (size_t i = 0; i < r->n_pending; i++)
		if (!is_recorded(r, &r->pending[i]))
			return false;
	return entry != NULL && entry->state == SPLIT_STOPPED && is_recorded(r, &r->own);
}

/* ---- updating the split record ---- */

/* Add to `record` the nodes that the side `other` lists, so that the split is not closed until these nodes have stopped
 * too. The side `own` may not know these nodes, because they may have joined `other` after the split, or may come from
 * another split. */
static void add_named_nodes(struct split_record *record, const struct split_side *own,
                            const struct split_side *other, int64_t now_s)
{
	const raft_id founder = split_outranks(other->rank, own->rank)
	                                ? split_last_epoch(&other->record).founder
	                                : 0;
	const struct split_node *n;

	for (size_t i = 0; (n = named_node(other, i)) != NULL; i++)
		if (split_node_is_open(n) && (n->id == founder || !split_has_member(own, n)))
			(void)split_add_node(record, n, now_s);
	split_raise_rank(&record->rival, other->rank);
}

static void add_reported_changes(struct split_record *record, const struct split_side *own,
                                 const struct split_report *r)
{
	if (r->own.node != 0)
		split_add_changes(record, &r->own);
	for (size_t i = 0; i < r->n_pending; i++)
		if (r->pending[i].epoch != own->rank.epoch)
			split_add_changes(record, &r->pending[i]);
}

/* Update `record`, the split record of the winning side, from side->record, the split record of the losing side `side`.
 * Mark a node as stopped in `record` if side->record says that the node stopped, and that its host then joined `side`.
 * Such a node cannot report that it stopped, because its host may have discarded the node's data directory. */
static void inherit_stopped_nodes(struct split_record *record, const struct split_side *side)
{
	const struct split_record *other = &side->record;

	for (const struct split_node *n = other->nodes; n < other->nodes + other->n_nodes; n++) {
		struct split_node *entry = split_find_node(record->nodes, record->n_nodes, n);

		if (entry != NULL && split_node_is_open(entry) && n->state == SPLIT_STOPPED &&
		    n->until_s == 0 && !split_has_member(side, n))
			entry->state = SPLIT_STOPPED;
	}
}

static void update_entry(struct split_node *entry, const struct split_node *sender,
                         enum split_state state)
{
	entry->state = state;
	entry->serial = sender->serial;
	entry->incarnation = sender->incarnation;
	if (sender->address[0] != '\0')
		memcpy(entry->address, sender->address, sizeof(entry->address));
}

/* Call this before the authentic report `r` changes the state of `entry`. The cluster awaits the host of a node that
 * has stopped. A witness cannot serve alone, so it is awaited as soon as it is heard from. */
static void await_host(struct split_node *entry, const struct split_side *own,
                       const struct split_report *r, bool has_given_way)
{
	const struct split_node *known = r->sender.role != SPLIT_NO_ROLE ? &r->sender : entry;

	entry->role = split_role_to_rejoin(known, &r->side.record, &own->record);
	if (entry->role == SPLIT_WITNESS ? entry->state == SPLIT_UNHEARD
	                                 : has_given_way && split_node_is_open(entry))
		entry->is_awaited = !split_has_member(own, entry);
}

void split_take_report(struct split_record *record, const struct split_side *own,
                       const struct split_report *r, bool is_authentic, int64_t now_s)
{
	const bool is_other = !split_is_same_side(own->rank, r->side.rank);
	const bool has_given_way = split_report_has_winner(r)
	                                   ? r->sender.state == SPLIT_STOPPED &&
	                                             r->winner.n_members > 0 &&
	                                             split_is_same_side(own->rank, r->winner.rank)
	                                   : !is_other;
	struct split_node *entry;

	if ((is_other || r->has_yielded) && r->sender.id != 0)
		(void)split_add_node(record, &r->sender, now_s);
	if (r->sender.id != 0 ? is_other : split_outranks(r->side.rank, own->rank))
		add_named_nodes(record, own, &r->side, now_s);
	if (is_authentic && has_given_way)
		add_reported_changes(record, own, r);
	if (is_authentic && has_given_way && is_other)
		inherit_stopped_nodes(record, &r->side);
	entry = split_find_node(record->nodes, record->n_nodes, &r->sender);
	if (entry == NULL)
		return;
	is_authentic &= entry->key[0] == '\0' || strcmp(entry->key, r->sender.key) == 0;
	if (is_authentic && (is_other || r->has_yielded))
		await_host(entry, own, r, has_given_way);
	if (is_other && r->sender.state == SPLIT_SERVES && r->sender.serial >= entry->serial) {
		update_entry(entry,
		             is_authentic ? &r->sender
		                          : &(struct split_node){.incarnation = entry->incarnation},
		             SPLIT_SERVES);
	} else if (is_authentic && entry->state == SPLIT_LOST && r->sender.state == SPLIT_UNHEARD &&
	           r->sender.serial > entry->serial) {
		/* A node that was declared lost is back, and is still counting its unmerged changes. */
		update_entry(entry, &r->sender, SPLIT_UNHEARD);
	} else if (is_authentic && has_given_way) {
		update_entry(entry, &r->sender, SPLIT_STOPPED);
		if (is_other)
			record->defeated_generation =
			        max_u64(record->defeated_generation, r->side.rank.generation);
	}
}

/* ---- clients ---- */

struct split_report *split_report_of_roster(const struct roster *own)
{
	struct split_report *r = mem_zalloc(sizeof(*r));
	struct split_side *s = &r->side;

	s->rank = split_rank_of(&own->split);
	s->rank.generation = own->generation;
	s->record = own->split;
	for (const struct roster_host *h = own->hosts; h < own->hosts + own->n_hosts; h++)
		if (h->role == CERT_NODE && s->n_members < SPLIT_MEMBERS_MAX)
			s->members[s->n_members++] =
			        split_describe_node(h->node_id, 0, h->address, own);
	return r;
}

bool split_calls_back(const struct split_report *r, const struct roster *own, int64_t now_s)
{
	if (r->sender.state != SPLIT_SERVES ||
	    !split_may_continue(&own->split, r->sender.key, now_s))
		return false;
	return split_outranks(r->side.rank, split_rank_of(&own->split)) ||
	       r->side.record.defeated_generation >= own->generation;
}
