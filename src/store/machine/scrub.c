/* Erases overwritten and deleted values from the store's files, in the steps that ../scrub.h describes. The engine does
 * the rewriting. */
#include "../scrub.h"

#include "../records/state.h"
#include "../watch_backlog.h"

raft_index store_scrub_wanted(const struct store *s)
{
	return s->settings.scrub_index;
}

raft_index store_scrubbed(const struct store *s)
{
	return s->e->scrubbed;
}

void store_scrub_begin(struct store *s, raft_index index)
{
	store_history_forget(s, index);
	engine_age_views(s->e);
}

bool store_scrub_must_wait(const struct store *s)
{
	return s->e->old_views > 0;
}

int store_scrub_work(struct store *s, raft_index index, struct rfs_err *err)
{
	return s->e->vt->scrub != NULL ? s->e->vt->scrub(s->e, index, err) : 0;
}

void store_scrub_end(struct store *s, raft_index index)
{
	s->e->scrubbed = index;
}
