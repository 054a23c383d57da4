/* Lets an administrator intervene in a rollout. */
#include <errno.h>
#include <string.h>
#include "../base/check.h"
#include "../cluster/explain.h"
#include "forget.h"
#include "rollouts.h"

int rollout_read_exactly(struct cluster *c, const struct sync_summaries *found,
                         struct sync_summary *s, struct failure *f)
{
	bool is_synced = found->n == 0;
	int rc;

	for (size_t i = 0; i < found->n; i++)
		is_synced |= strcmp(found->at[i].key, s->key) == 0;
	if (!is_synced)
		return failure_set(
		        f, -ENOENT,
		        "this command needs the exact directory that the hosts sync. They "
		        "sync %s, not %s",
		        found->at[0].key, s->key);
	rc = sync_summary_read(c, s, 0);
	return rc == 0 ? 0 : cluster_explain(c, s->key, rc, false, f);
}

int rollout_give_order(struct cluster *c, const struct sync_summary *s, enum sync_order_kind kind,
                       struct failure *f)
{
	int rc = -ENOENT;

	rfs_check(kind != SYNC_NO_ORDER);
	if (s->state != SYNC_STATE_MISSING)
		rc = sync_tree_give_order(c, &s->head, kind);
	return rc == 0 ? 0 : cluster_explain(c, s->key, rc, true, f);
}

static bool is_named(const struct sync_host *h, const char *const *names, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (strcmp(names[i], h->name) == 0)
			return true;
	return false;
}

static int remove_reports(struct cluster *c, const struct sync_summary *s, const char *const *names,
                          size_t n_names, struct failure *f)
{
	struct sync_host *hosts[SYNC_FORGET_MAX];
	size_t n = 0;
	int rc;

	rfs_check(n_names <= SYNC_FORGET_MAX);
	for (size_t i = 0; i < s->board.n; i++)
		if (is_named(s->board.hosts[i], names, n_names))
			hosts[n++] = s->board.hosts[i];
	rc = sync_forget_hosts(c, s->key, &s->board, hosts, n);
	if (rc == RFS_EPRECONDITION)
		return failure_set(
		        f, rc,
		        "the hosts' status reports for %s changed while this command ran. "
		        "Run the command again",
		        s->key);
	return rc == 0 ? 0 : cluster_explain(c, SYNC_BOARDS, rc, true, f);
}

int rollout_forget(struct cluster *c, struct sync_summary *s, const char *const *names, size_t n,
                   const struct dialog *dialog, struct failure *f)
{
	const bool was_rejected = s->state == SYNC_STATE_REJECTED;
	int rc = 0;

	for (size_t i = 0; i < n; i++) {
		struct sync_host *h = sync_board_find(&s->board, names[i]);

		if (h == NULL)
			return failure_set(f, -ENOENT,
			                   "the host %s has not reported that it syncs %s",
			                   names[i], s->key);
		if (sync_host_is_up(h))
			return failure_set(
			        f, -EBUSY,
			        "%s is still syncing %s. Stop 'raftctl sync' on that host first",
			        names[i], s->key);
		h->report = (struct sync_report){0};
	}
	sync_summary_judge(s, 0);
	if (was_rejected && s->state != SYNC_STATE_REJECTED)
		rc = dialog_confirm(dialog, f,
		                    "the newest version was rejected because it failed on a "
		                    "host that you are removing. After the removal, another "
		                    "host will load that version");
	return rc != 0 ? rc : remove_reports(c, s, names, n, f);
}
