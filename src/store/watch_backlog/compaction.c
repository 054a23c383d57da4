/* The operation Compact of etcd's API. It deletes nothing, and only hides earlier revisions from later requests.
 *
 * A program such as kube-apiserver compacts every few minutes, which must not disturb other programs. So a client that
 * is subject to access rules hides revisions only from clients with the same certificate. */
#include "compaction.h"

#include <errno.h>
#include <sys/param.h>
#include "../access.h"
#include "../watch_backlog.h"

static struct record_key key_for(struct fs_caller caller)
{
	return caller.is_limited ? record_key(RECORD_SETTINGS, SETTING_OWN_COMPACTED, caller.id)
	                         : record_key(RECORD_SETTINGS, SETTING_COMPACTED, 0);
}

static raft_index read_revision(struct store *s, struct fs_caller caller)
{
	const struct record_key k = key_for(caller);
	raft_index revision;

	return store_state_get_numbers(s, &k, &revision, sizeof(revision)) == 1 ? revision : 0;
}

static raft_index last_compaction(struct store *s, struct fs_caller caller)
{
	const raft_index for_all = read_revision(s, (struct fs_caller){0});
	const raft_index own = caller.is_limited ? read_revision(s, caller) : 0;

	return MAX(for_all, own);
}

/* Earlier events have values that were gone when the caller got its access. */
raft_index store_history_compacted(struct store *s, struct fs_caller caller)
{
	const raft_index compacted = last_compaction(s, caller);
	const raft_index granted =
	        caller.is_limited ? access_last_grant(store_access_table(s), caller.id) : 0;

	return MAX(compacted, granted);
}

int store_compact(struct store *s, raft_index revision)
{
	const struct record_key k = key_for(s->origin.caller);
	const raft_index compacted = last_compaction(s, s->origin.caller);

	if (revision > s->m.applied.index)
		return -ERANGE;
	if (revision <= compacted)
		return compacted != 0 ? -ESTALE : store_status(s);
	store_state_put_numbers(s, &k, &revision, sizeof(revision));
	return store_status(s);
}
