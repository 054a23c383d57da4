/* Records the digests and the terms of the applied entries, and compares the states of other nodes and clients with
 * them. */
#include "lineage.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/crc.h"
#include "../../base/mem.h"
#include "digests.h"

struct lineage {
	struct core *core;
	struct lineage_records *records;
	struct digests digests;
};

struct lineage *lineage_new(struct core *core, struct lineage_records *records)
{
	struct lineage *l = mem_zalloc(sizeof(*l));

	l->core = core;
	l->records = records;
	return l;
}

void lineage_free(struct lineage *l)
{
	free(l);
}

/* ---- recording ---- */

/* Extend the recorded range of indexes of the term of `pos`, and return that range. Returns NULL if `pos` is already
 * recorded, because the node applies its log again after a restart. */
static struct term_span *add_position(struct lineage_records *rs, struct raft_pos pos,
                                      bool begins_term)
{
	struct term_span *span = rs->n_terms > 0 ? &rs->terms[rs->n_terms - 1] : NULL;

	if (span != NULL && (pos.index <= span->last || pos.term < span->term))
		return NULL;
	if (span != NULL && pos.term == span->term) {
		span->is_whole = span->is_whole && pos.index == span->last + 1;
		span->last = pos.index;
		return span;
	}
	if (rs->n_terms == LINEAGE_TERMS_MAX)
		memmove(rs->terms, rs->terms + 1, --rs->n_terms * sizeof(*rs->terms));
	span = &rs->terms[rs->n_terms++];
	*span = (struct term_span){
	        .term = pos.term, .first = pos.index, .last = pos.index, .is_whole = begins_term};
	return span;
}

static void refresh_pins(struct lineage *l, raft_index index)
{
	for (size_t i = 0; i < l->records->n_peers; i++)
		if (l->records->peers[i].pin.index == index)
			(void)digests_find(&l->digests, index, &l->records->peers[i].pin.digest);
}

/* Keep only the pinned digests of states from which the newly opened store descends. A Raft snapshot may come from
 * another branch, and entries that are applied again may give another state. Returns whether a digest has changed. */
static bool invalidate_pins(struct lineage *l)
{
	const struct store *store = core_store(l->core);
	bool has_changed = false;

	for (size_t i = 0; i < l->records->n_peers; i++) {
		struct pinned_digest *pin = &l->records->peers[i].pin;
		const uint64_t before = pin->digest;

		if (pin->index <= store_installed(store).index)
			*pin = (struct pinned_digest){0};
		else if (pin->index >= store_applied(store).index &&
		         !digests_find(&l->digests, pin->index, &pin->digest))
			pin->digest = 0;
		has_changed = has_changed || pin->digest != before;
	}
	return has_changed;
}

void lineage_note_applied(struct lineage *l, struct raft_pos before, const struct raft_entry *e)
{
	struct term_span *span = add_position(l->records, e->pos, before.term < e->pos.term);

	rfs_check(before.index <= e->pos.index);
	digests_record(&l->digests, core_store(l->core));
	refresh_pins(l, e->pos.index);
	if (span != NULL && span->is_whole && span->id == 0 && e->kind == RAFT_ENTRY_COMMAND)
		span->id = e->pos.index << 32 | crc32c(0, e->data, e->len);
}

bool lineage_note_store(struct lineage *l)
{
	const struct raft_pos pos = store_applied(core_store(l->core));
	struct term_span *span = pos.index > 0 ? add_position(l->records, pos, false) : NULL;

	if (span != NULL)
		span->is_whole = false;
	/* Forget the digests of the previous store, because it may have been damaged. */
	digests_clear(&l->digests);
	digests_record(&l->digests, core_store(l->core));
	return invalidate_pins(l);
}

bool lineage_pin_digest(const struct lineage *l, struct peer_record *peer, raft_index index)
{
	if (index == 0 || index == peer->pin.index || core_is_witness(l->core) ||
	    !digests_find(&l->digests, index, &peer->pin.digest))
		return false;
	peer->pin.index = index;
	return true;
}

/* ---- comparing ---- */

void lineage_get_fingerprint(const struct lineage *l, struct wire_fingerprint *f)
{
	const struct lineage_records *rs = l->records;
	struct store_digest now;
	size_t n = rs->n_terms;

	*f = (struct wire_fingerprint){0};
	if (core_damage(l->core) != NULL)
		return;
	outline_get_digest(core_outline(l->core), &now);
	f->pos = now.pos;
	f->digest = core_is_witness(l->core) ? 0 : now.value;
	while (n > 0 && rs->terms[n - 1].term > now.pos.term)
		n--;
	if (n > 0 && rs->terms[n - 1].term == now.pos.term)
		f->term_id = rs->terms[n - 1].id;
}

/* Whether the fingerprint `f` must come from another log than `span`, a range of this node's entries of one term. Terms
 * never decrease along a log. So an entry of a later term must come after `span`, and one of an earlier term before
 * it. */
static bool span_contradicts(const struct term_span *span, const struct wire_fingerprint *f)
{
	if (span->term < f->pos.term)
		return span->last >= f->pos.index;
	if (span->term > f->pos.term)
		return span->first <= f->pos.index;
	return span->id != 0 && f->term_id != 0 && span->id != f->term_id;
}

enum lineage_result lineage_compare(const struct lineage *l, const struct wire_fingerprint *f)
{
	raft_term term;
	uint64_t digest;

	if (f->pos.index == 0 || f->pos.index > core_applied(l->core) ||
	    core_damage(l->core) != NULL)
		return LINEAGE_UNKNOWN;
	term = raft_term_at(core_raft(l->core), f->pos.index);
	if (term != 0 && term != f->pos.term)
		return LINEAGE_OTHER;
	for (size_t i = 0; i < l->records->n_terms; i++) {
		const struct term_span *span = &l->records->terms[i];

		if (span_contradicts(span, f))
			return LINEAGE_OTHER;
		if (span->first <= f->pos.index && f->pos.index <= span->last)
			term = span->term;
	}
	if (f->digest == 0 || core_is_witness(l->core) ||
	    !digests_find(&l->digests, f->pos.index, &digest))
		return term != 0 ? LINEAGE_COVERED : LINEAGE_UNKNOWN;
	return digest == f->digest ? LINEAGE_SAME : LINEAGE_OTHER;
}

enum lineage_result lineage_compare_peer(const struct lineage *l, const struct peer_record *peer,
                                         const struct wire_fingerprint *f)
{
	const enum lineage_result result = lineage_compare(l, f);

	if (result == LINEAGE_SAME || result == LINEAGE_OTHER || core_damage(l->core) != NULL)
		return result;
	if (f->pos.index != peer->pin.index || f->digest == 0 || peer->pin.digest == 0)
		return result;
	return f->digest == peer->pin.digest ? LINEAGE_SAME : LINEAGE_OTHER;
}

bool lineage_find_digest(const struct lineage *l, raft_index index, uint64_t *digest)
{
	return digests_find(&l->digests, index, digest);
}
