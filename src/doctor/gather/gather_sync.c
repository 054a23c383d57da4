/* For each directory that hosts copy with `raftctl sync`, reads the state of its rollout, and the access rules that
 * protect the directory. */
#include "../../cluster/own_rights.h"
#include "../../host/programs/host_runner.h"
#include "../../sync/rollouts.h"
#include "gather.h"

static bool is_fully_read(const struct sync_facts *sync)
{
	for (size_t i = 0; i < sync->dirs.n; i++)
		if (sync_summary_is_unread(&sync->dirs.at[i]))
			return false;
	return sync->search_error == 0;
}

void gather_sync(struct facts *f, struct connection *connection)
{
	struct sync_facts *sync = &f->sync;
	struct own_rights rights = {0};

	if (f->has_services)
		host_find_failed_unit("raftfs-sync@*", sync->failed_unit);
	sync->search_error = rollout_glance(&connection->cluster, f->survey,
	                                    connection->cluster.timeout_ms, &sync->dirs);
	/* Read the access rules only if the cluster has any. Without rules, the administrator has chosen to trust all
	 * hosts, so doctor does not warn about their write access. */
	if (sync->dirs.n == 0 || !is_fully_read(sync) || connection->tls == NULL ||
	    !survey_is_restricted(f->survey))
		return;
	sync->are_rules_unreadable = own_rights_get(&connection->cluster, &rights) != 0;
	if (rights.table != NULL && access_is_restricted(rights.table)) {
		sync->rules = rights.table;
		rights.table = NULL;
	}
	own_rights_free(&rights);
}
