/* Checks that the history omits a version of a file only for a good reason. Either the same job (terminal or script)
 * has both written and replaced it, or the leader has decided that the file changes too often (PAST_KEEP_NOTHING). A
 * removal counts as a version, too. The check uses only the simulator's copies of the tree and the jobs in the log
 * entries, and not the store's own records. */
#include "jobs.h"
#include "watch.h"
#include "watch_past.h"

/* Fewer changes than this make no file or directory busy, however large they are. */
#define BUSY_CHANGES_MIN 46u

/* What the newest log entry and the history before it say about keeping versions. */
struct keeping {
	raft_index point; /* the last point before the entry */
	bool keeps_nothing;
};

/* Whether two versions of a name are equal. NULL means that the name does not exist. */
static bool is_same_version(const struct copied_file *a, const struct copied_file *b)
{
	return a != NULL && b != NULL ? copied_is_same(a, b) : a == b;
}

static const struct copied_file *find_version(const struct past_watch *w, raft_index index,
                                              const struct copied_file *name)
{
	return tree_find_name(&w->entries[index].tree, name);
}

/* Whether the history may omit the version `old` of another job. NULL stands for a removal. */
static bool may_omit(const struct past_watch *w, const struct keeping *k,
                     const struct copied_file *old)
{
	const uint64_t job = w->entries[w->n_entries - 1].job;
	const bool vanishes = old != NULL && (old->attr.owner != 0 || old->attr.ttl_s != 0);

	if (k->point < w->modes_at && EXCUSED(HISTORY_MODE_UNKNOWN))
		return true;
	return k->keeps_nothing && (vanishes || job == 0 || w->n_entries > BUSY_CHANGES_MIN) &&
	       EXCUSED(HISTORY_SAMPLES_BUSY_FILES);
}

/* If the newest log entry replaces or removes the file `name`, check that the history keeps the old version, or has a
 * reason to omit it. */
static void check_name(struct past_watch *w, const struct keeping *k,
                       const struct copied_file *name)
{
	const raft_index index = w->n_entries - 1;
	const struct copied_file *old = find_version(w, index - 1, name);
	raft_index made = index - 1;
	uint64_t job;

	if (name->mode == PAST_OFF || is_same_version(old, find_version(w, index, name)))
		return;
	if (is_same_version(old, find_version(w, k->point, name))) {
		w->sim->totals.versions_kept++;
		return;
	}
	while (is_same_version(old, find_version(w, made - 1, name)))
		made--;
	job = w->entries[made].job;
	w->sim->totals.versions_left_out++;
	if (job == 0 ? !may_omit(w, k, old) && !EXCUSED(CHANGE_NAMES_NO_JOB)
	             : job != w->entries[index].job && !may_omit(w, k, old))
		sim_fail(w->sim,
		         "entry %llu replaces the version of '/%s' that another job has made in "
		         "entry "
		         "%llu, but no point has it",
		         ull(index), name->path, ull(made));
}

static void check_versions(struct past_watch *w, struct keeping k)
{
	const raft_index index = w->n_entries - 1;
	const struct tree_copy *before = &w->entries[index - 1].tree,
	                       *now = &w->entries[index].tree;
	size_t n = w->n_points;

	while (n > 0 && w->points[n - 1].p.index >= index)
		n--;
	if (n == 0 || before->files == now->files)
		return;
	k.point = w->points[n - 1].p.index;
	for (const struct copied_file *f = before->files + 1; f < before->files + before->n; f++)
		check_name(w, &k, f);
	for (const struct copied_file *f = now->files + 1; f < now->files + now->n; f++)
		if (tree_find_name(before, f) == NULL)
			check_name(w, &k, f);
}

/* Check that a log entry still names the job and command with which jobs_label() has labelled its request. */
static void check_source(const struct past_watch *w, const struct store_origin *origin)
{
	if (origin->uid >= SIM_JOB_UID && origin->uid != SIM_JOB_UID + origin->source.command)
		sim_fail(w->sim, "entry %zu has lost its job", w->n_entries - 1);
}

void watch_jobs_applied(struct past_watch *w, const struct store_cmd *cmd)
{
	struct watched_entry *e = &w->entries[w->n_entries - 1];
	const struct keeping k = {.keeps_nothing = cmd != NULL && cmd->origin.point_policy.keep ==
	                                                                  PAST_KEEP_NOTHING};

	if (cmd != NULL) {
		check_source(w, &cmd->origin);
		e->job = cmd->origin.source.job;
	}
	check_versions(w, k);
}
