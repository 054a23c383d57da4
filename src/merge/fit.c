/* Checks that the backup and the cluster were the same cluster up to the log entry m->common. Any of these proves a
 * common origin: the same cluster id, the same public key in both rosters, or a timestamp that is equal to the
 * nanosecond on both sides. */
#include "../base/minmax.h"
#include "merge_priv.h"

static bool share_a_roster(const struct roster *a, const struct roster *b)
{
	for (size_t i = 0; i < a->n_hosts; i++)
		if (roster_find_key(b, a->hosts[i].key) != NULL)
			return true;
	return a->cluster_id != 0 && a->cluster_id == b->cluster_id;
}

static bool share_a_point(const struct merge_side *a, const struct merge_side *b)
{
	return a->point != 0 && a->point == b->point && a->point_ns == b->point_ns;
}

static bool have_same_change(const struct fs_attr *a, const struct fs_attr *b)
{
	return a->version == b->version && a->ctime_ns == b->ctime_ns;
}

static bool contradict(const struct fs_attr *a, const struct fs_attr *b, uint64_t common)
{
	return ((a->mode ^ b->mode) & S_IFMT) != 0 ||
	       (max_u64(a->version, b->version) <= common && !have_same_change(a, b));
}

void merge_judge_fit(struct merge *m)
{
	bool is_related = share_a_roster(&m->backup.roster, &m->cluster.roster) ||
	                  share_a_point(&m->backup, &m->cluster);
	/* Require proof that the backup and the cluster have a common origin only if there is something to compare. For
	 * example, there is nothing to compare if the cluster has no certificates and was empty at the split. */
	bool needs_proof = m->backup.roster.n_hosts + m->cluster.roster.n_hosts > 0 ||
	                   (m->backup.point != 0 && m->cluster.point != 0);
	bool is_impossible = m->cluster.index < m->common;
	uint64_t common = m->common;

	MERGE_EACH_IN_TREE (name, m->sides.present.root) {
		const struct fs_attr *a = &name->file->attr;
		const struct tree_file *b = trees_find_file(&m->sides.wanted, a->ino);

		needs_proof |= name->parent != NULL && (b != NULL || a->version <= m->common);
		if (b == NULL)
			continue;
		is_impossible |= contradict(a, &b->attr, m->common);
		/* A file's atime is usually its creation time, because reads do not update it. So if a file has the
		 * same atime on both sides, the backup and the cluster have a common origin. */
		is_related |= a->atime_ns % 1000000000 != 0 && a->atime_ns == b->attr.atime_ns;
		if (a->ctime_ns != 0 && have_same_change(a, &b->attr)) {
			is_related = true;
			common = max_u64(common, a->version);
		}
	}
	if (needs_proof && !is_related)
		m->fit = MERGE_UNRELATED;
	else if (is_impossible && m->common != 0)
		m->fit = MERGE_CONTRADICTS;
	/* The user passed --after 0, and the same inode number belongs to different files in the backup and in the
	 * cluster. That happens if nodes were rolled back, and then assigned the same inode numbers again. */
	else if (is_impossible)
		m->has_reused_inodes = true;
	else
		m->common = common;
}
