/* Read access to the parts of the state machine that are valid even while a log entry is half applied. See
 * outline.h. */
#include "outline.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../store/access.h"
#include "../../store/footprint.h"
#include "../../store/scrub.h"

struct outline {
	struct store *const *store;
	const bool *is_paused;
	uint64_t frozen_epoch;
	struct outline_totals frozen_totals;
};

struct outline *outline_new(struct store *const *store, const bool *is_paused)
{
	struct outline *o = mem_zalloc(sizeof(*o));

	o->store = store;
	o->is_paused = is_paused;
	return o;
}

void outline_free(struct outline *o)
{
	free(o);
}

void outline_freeze(struct outline *o)
{
	rfs_check(!*o->is_paused);
	o->frozen_epoch = outline_epoch(o);
	o->frozen_totals = outline_totals(o);
}

struct raft_pos outline_applied(const struct outline *o)
{
	return store_applied(*o->store);
}

void outline_get_digest(const struct outline *o, struct store_digest *d)
{
	store_get_digest(*o->store, d);
}

struct ancestor_pair outline_find_ancestors(const struct outline *o, raft_index index)
{
	return ancestry_find(store_ancestry(*o->store), index);
}

uint64_t outline_epoch(const struct outline *o)
{
	return *o->is_paused ? o->frozen_epoch : store_epoch(*o->store);
}

struct outline_totals outline_totals(const struct outline *o)
{
	struct outline_totals t;

	if (*o->is_paused)
		return o->frozen_totals;
	store_get_counts(*o->store, &t.counts);
	t.counts.sessions -= store_sessions_count_suspended(*o->store);
	t.quota = (struct fs_quota){.bytes_max = store_quota_bytes_max(*o->store),
	                            .inodes_max = store_quota_inodes_max(*o->store),
	                            .bytes = t.counts.bytes,
	                            .inodes = t.counts.inodes};
	store_get_freeing(*o->store, &t.freeing);
	t.history = store_past_status(*o->store);
	t.events = store_history_reach(*o->store);
	return t;
}

uint32_t outline_version(const struct outline *o)
{
	return store_version(*o->store);
}

bool outline_is_restricted(const struct outline *o)
{
	const struct access_table *t = store_access_table(*o->store);

	return access_is_restricted(t) || t->n_outsiders > 0;
}

uint64_t outline_cluster_id(const struct outline *o)
{
	return store_cluster_id(*o->store);
}

bool outline_has_seen_acl(const struct outline *o)
{
	return store_has_seen_acl(*o->store);
}

bool outline_is_unused(const struct outline *o)
{
	return store_is_unused(*o->store);
}

bool outline_session_known(const struct outline *o, uint64_t id)
{
	return store_session_known(*o->store, id);
}

bool outline_session_has_client(const struct outline *o, uint64_t id)
{
	return store_session_has_client(*o->store, id);
}

bool outline_session_caches(const struct outline *o, uint64_t id)
{
	return store_session_caches(*o->store, id);
}

bool outline_session_is_foreign(const struct outline *o, uint64_t id, struct fs_caller caller)
{
	return store_session_is_foreign(*o->store, id, caller);
}

uint64_t outline_session_caller(const struct outline *o, uint64_t id)
{
	return store_session_caller(*o->store, id);
}

uint64_t outline_session_timeout_ms(const struct outline *o, uint64_t id)
{
	return store_session_timeout_ms(*o->store, id);
}

void outline_session_get_numbers(const struct outline *o, uint64_t id, uint64_t *lowest,
                                 uint64_t *seq)
{
	store_session_get_numbers(*o->store, id, lowest, seq);
}

uint64_t outline_find_permitted_lease(const struct outline *o, struct fs_caller caller,
                                      const struct fs_op *op)
{
	return store_find_permitted_lease(*o->store, caller, op);
}

bool outline_has_store(const struct outline *o)
{
	return *o->store != NULL;
}

bool outline_is_full(const struct outline *o)
{
	return store_is_full(*o->store);
}

bool outline_is_unwritable(const struct outline *o)
{
	return store_is_unwritable(*o->store);
}

uint64_t outline_disk_bytes(const struct outline *o)
{
	return store_disk_bytes(*o->store);
}

raft_index outline_scrubbed(const struct outline *o)
{
	return store_scrubbed(*o->store);
}

void outline_find_set_aside(const struct outline *o, char *path, size_t size)
{
	store_find_set_aside(*o->store, path, size);
}
