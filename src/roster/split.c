#include "split.h"

#include <stdio.h>
#include <string.h>
#include "../base/log.h"
#include "../base/minmax.h"

static void remove_item(void *items, size_t *n, size_t size, size_t i)
{
	memmove((char *)items + i * size, (char *)items + (i + 1) * size, (--*n - i) * size);
}

/* ---- ranks and epochs ---- */

bool split_outranks(struct split_rank a, struct split_rank b)
{
	if (raft_has_recovery_between(a.term, b.term))
		return false;
	/* Compare the epochs only if b.epoch is not 0, because 0 may mean "unknown": witnesses and nodes with a damaged
	 * store do not know their epoch. */
	return raft_has_recovery_between(b.term, a.term) || (b.epoch != 0 && a.epoch > b.epoch);
}

bool split_is_same_side(struct split_rank a, struct split_rank b)
{
	return !split_outranks(a, b) && !split_outranks(b, a);
}

void split_raise_rank(struct split_rank *rank, struct split_rank to)
{
	if (raft_has_recovery_between(rank->term, to.term))
		rank->term = to.term;
	rank->epoch = max_u64(rank->epoch, to.epoch);
	rank->generation = max_u64(rank->generation, to.generation);
}

struct split_epoch split_last_epoch(const struct split_record *r)
{
	return r->n_epochs > 0 ? r->epochs[r->n_epochs - 1] : (struct split_epoch){0};
}

struct split_rank split_rank_of(const struct split_record *r)
{
	return (struct split_rank){.term = split_last_epoch(r).term,
	                           .epoch = split_last_epoch(r).index};
}

const struct split_epoch *split_find_epoch(const struct split_record *r, raft_index index)
{
	for (size_t i = 0; i < r->n_epochs; i++)
		if (r->epochs[i].index == index)
			return &r->epochs[i];
	return NULL;
}

const struct split_epoch *split_find_child(const struct split_record *r, raft_index parent)
{
	for (size_t i = 0; i < r->n_epochs; i++)
		if (r->epochs[i].parent == parent)
			return &r->epochs[i];
	return NULL;
}

const struct split_epoch *split_find_fork(const struct split_record *r, struct split_rank rank)
{
	for (const struct split_epoch *e = r->epochs; e < r->epochs + r->n_epochs; e++)
		if (split_outranks((struct split_rank){e->term, .epoch = e->index}, rank))
			return e;
	return NULL;
}

void split_add_epoch(struct split_record *r, const struct split_epoch *e)
{
	if (r->n_epochs == SPLIT_EPOCHS_MAX)
		remove_item(r->epochs, &r->n_epochs, sizeof(*e), 0);
	r->epochs[r->n_epochs++] = *e;
}

/* ---- nodes ---- */

/* A report has UINT64_MAX for a voter that its sender knows by two incarnations (replica/members/incarnations.c). */
static bool has_incarnation(const struct split_node *node)
{
	return node->incarnation != 0 && node->incarnation != UINT64_MAX;
}

static bool has_same_data(const struct split_node *a, const struct split_node *b)
{
	if (has_incarnation(a) && has_incarnation(b))
		return a->incarnation == b->incarnation;
	return a->key[0] == '\0' || b->key[0] == '\0' || strcmp(a->key, b->key) == 0;
}

struct split_node *split_find_node(const struct split_node *nodes, size_t n,
                                   const struct split_node *like)
{
	while (n-- > 0)
		if (nodes[n].id == like->id && has_same_data(&nodes[n], like))
			return (struct split_node *)&nodes[n];
	return NULL;
}

bool split_node_is_open(const struct split_node *node)
{
	return node->state != SPLIT_STOPPED && node->state != SPLIT_LOST;
}

static bool has_own_takeover(const struct split_record *r, const struct split_record *other)
{
	for (const struct split_epoch *e = r->epochs; e < r->epochs + r->n_epochs; e++)
		if (e->is_takeover && split_find_epoch(other, e->index) == NULL)
			return true;
	return false;
}

enum split_role split_role_to_rejoin(const struct split_node *node, const struct split_record *own,
                                     const struct split_record *winner)
{
	if (node->role == SPLIT_WITNESS)
		return SPLIT_WITNESS;
	if (node->role == SPLIT_STANDBY || has_own_takeover(own, winner) ||
	    has_own_takeover(winner, own))
		return SPLIT_STANDBY;
	return node->role == SPLIT_VOTER ? SPLIT_VOTER : SPLIT_NO_ROLE;
}

bool split_node_is_watched(const struct split_node *node, int64_t now_s)
{
	return split_node_is_open(node) || now_s < node->until_s;
}

bool split_node_may_serve(const struct split_node *node, int64_t now_s)
{
	return split_node_is_open(node) || (node->may_continue && now_s < node->until_s);
}

struct split_node *split_add_node(struct split_record *r, const struct split_node *node,
                                  int64_t now_s)
{
	struct split_node *entry = split_find_node(r->nodes, r->n_nodes, node);

	if (entry != NULL)
		return entry;
	for (size_t i = 0; r->n_nodes == SPLIT_NODES_MAX; i++)
		if (i == r->n_nodes)
			return NULL;
		else if (!split_node_is_open(&r->nodes[i]))
			remove_item(r->nodes, &r->n_nodes, sizeof(*node), i);
	entry = &r->nodes[r->n_nodes++];
	*entry = *node;
	entry->state = SPLIT_UNHEARD;
	entry->serial = 0;
	entry->until_s = now_s + SPLIT_WATCH_S;
	entry->may_continue = entry->is_awaited = false;
	return entry;
}

void split_watch_node(struct split_record *r, const struct split_node *node, int64_t now_s)
{
	struct split_node *entry = split_find_node(r->nodes, r->n_nodes, node);

	if (entry != NULL)
		entry->until_s = now_s + SPLIT_WATCH_S;
	else if (node->incarnation != 0 && (entry = split_add_node(r, node, now_s)) != NULL)
		entry->state = SPLIT_LOST;
}

bool split_may_continue(const struct split_record *r, const char *key, int64_t now_s)
{
	for (const struct split_node *n = r->nodes; n < r->nodes + r->n_nodes; n++)
		if (n->may_continue && now_s < n->until_s && key[0] != '\0' &&
		    strcmp(n->key, key) == 0)
			return true;
	return false;
}

void split_declare_lost(struct split_record *r, raft_id id)
{
	for (struct split_node *n = r->nodes; n < r->nodes + r->n_nodes; n++) {
		if (n->id != id)
			continue;
		if (split_node_is_open(n))
			n->state = SPLIT_LOST;
		n->may_continue = n->is_awaited = false;
		r->defeated_generation = r->rival.generation;
	}
}

/* ---- unmerged changes ---- */

bool split_changes_are_open(const struct split_changes *c)
{
	return !c->is_merged && !c->is_discarded;
}

/* Whether the changes `all` include the changes `part`. Each is a range of one node's log: the entries after `common`,
 * up to `newest`. Within an epoch, a more up-to-date log has all committed entries of a less up-to-date one (Raft
 * paper, 5.4), so it is enough to compare the ends of the two ranges.
 *
 * That rule does not hold for a node whose data has diverged. Such a node normally reports `common` as 0 (unknown). Its
 * changes then count as included only if all->common is 0 too. */
static bool includes_changes(const struct split_changes *all, const struct split_changes *part)
{
	if (all->epoch != part->epoch || raft_pos_is_older(all->newest, part->newest))
		return false;
	return all->common <= part->common;
}

static bool has_changes(const struct split_record *r, const struct split_changes *c)
{
	const struct split_epoch *child = split_find_child(r, c->epoch);

	for (size_t i = 0; i < r->n_changes; i++)
		if (r->changes[i].is_merged && includes_changes(&r->changes[i], c))
			return true;
	return child != NULL && c->common != 0 && !raft_pos_is_older(child->end, c->newest);
}

static struct split_changes *find_changes(const struct split_record *r,
                                          const struct split_changes *like)
{
	for (const struct split_changes *c = r->changes; c < r->changes + r->n_changes; c++)
		if (c->node == like->node && c->epoch == like->epoch &&
		    c->newest.index == like->newest.index && c->newest.term == like->newest.term)
			return (struct split_changes *)c;
	return NULL;
}

bool split_knows_changes(const struct split_record *r, const struct split_changes *c)
{
	return find_changes(r, c) != NULL || has_changes(r, c);
}

bool split_awaits_node(const struct split_record *r, raft_id id)
{
	for (size_t i = 0; i < r->n_nodes; i++)
		if (r->nodes[i].id == id && split_node_is_open(&r->nodes[i]))
			return true;
	for (size_t i = 0; i < r->n_changes; i++)
		if (r->changes[i].node == id && split_changes_are_open(&r->changes[i]))
			return true;
	return false;
}

static void append_changes(struct split_record *r, const struct split_changes *c)
{
	for (size_t i = 0; r->n_changes == SPLIT_CHANGES_MAX; i++)
		if (i == r->n_changes)
			/* r->changes is full, so skip `c`. The node that has these changes keeps reporting them until
			 * there is space. */
			return;
		else if (!split_changes_are_open(&r->changes[i]))
			remove_item(r->changes, &r->n_changes, sizeof(*c), i);
	r->changes[r->n_changes++] = *c;
}

void split_add_changes(struct split_record *r, const struct split_changes *c)
{
	if (split_changes_are_open(c) && !split_knows_changes(r, c))
		append_changes(r, c);
}

void split_note_merged(struct split_record *r, const struct split_changes *backup)
{
	struct split_changes merged = *backup;
	const bool is_new = !has_changes(r, backup);

	for (size_t i = 0; i < r->n_changes; i++)
		r->changes[i].is_merged |= includes_changes(backup, &r->changes[i]);
	merged.is_merged = true;
	if (is_new)
		append_changes(r, &merged);
}

void split_discard(struct split_record *r, const struct split_changes *c)
{
	struct split_changes *listed = find_changes(r, c);

	if (listed != NULL)
		listed->is_discarded = true;
}

struct split_backup_name split_backup_name(struct raft_pos newest)
{
	struct split_backup_name name;

	(void)snprintf(name.text, sizeof(name.text), "left-out-%llu-%llu.backup", ull(newest.term),
	               ull(newest.index));
	return name;
}
