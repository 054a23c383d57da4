/* Finds the *wholes*: the directories that must come from one side. These are git repositories and deployed directories.
 *
 * The store does not record which directory was deployed. But a deployment leaves a trace, also without history: only
 * FS_OP_DEPLOY gives an inode that already exists a name and a new mtime in one log entry. Everything else that this
 * entry changed belongs to the same deployment. So the deepest directory that contains all of it was deployed, or lies
 * in the deployed one. If hosts sync a directory above it, they load that directory as one version. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../model/sync_boards.h"
#include "merge_priv.h"

#define REPORT_SUFFIX ".report" /* SYNC_REPORT in sync/board.h */
/* A deployment creates its files without names, and normally names them within this time. */
#define STAGING_NS_MAX (600 * 1000000000ll)

/* ---- git ---- */

static bool has_entry(const struct tree_name *dir, const char *text, bool is_dir)
{
	const struct tree_name *name = trees_find_name(dir, text);

	return name != NULL && trees_is_dir(name) == is_dir;
}

/* Git recognizes its directory by these three entries too (gitrepository-layout(5)).
 *
 * If that directory is named `.git`, the whole is the work tree around it. A linked work tree is not part of the
 * whole. */
static void mark_repositories(struct tree_name *root)
{
	MERGE_EACH_IN_TREE (dir, root)
		if (has_entry(dir, "HEAD", false) && has_entry(dir, "objects", true) &&
		    has_entry(dir, "refs", true))
			merge_name(strcmp(dir->text, ".git") == 0 ? dir->parent : dir)->is_whole =
			        true;
}

/* ---- the traces of deployments ---- */

/* The log entry `index` has changed something in `dir`. */
struct trace {
	uint64_t index;
	/* The inode of the nearest directory above that has moved since; 0: none. Traces that were moved apart do not
	 * belong together any more. */
	uint64_t moved;
	const struct tree_name *dir;
	unsigned weight; /* an entry is a deployment if its traces weigh PROOF together */
};

enum { HINT = 1, PROOF = 2 };

struct traces {
	struct trace *at;
	size_t n, cap;
};

static uint64_t named_at(const struct tree_name *name)
{
	return merge_name(name)->age.named_at;
}

static void add_trace(struct traces *all, const struct tree_name *name, uint64_t index,
                      unsigned weight)
{
	const struct tree_name *dir = trees_is_dir(name) ? name : name->parent, *moved = dir;

	/* A deployment also creates the missing directories above the deployed one. */
	TREES_EACH_CHILD (child, name)
		if (trees_is_dir(child) && named_at(child) == index)
			return;
	while (moved != NULL && named_at(moved) <= index)
		moved = moved->parent;
	all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(*all->at));
	all->at[all->n++] =
	        (struct trace){index, moved != NULL ? moved->file->attr.ino : 0, dir, weight};
}

/* Whether the last change of a file has set its mtime, and was not its creation. */
static bool is_stamped(const struct fs_attr *a)
{
	return S_ISREG(a->mode) && a->mtime_ns == a->ctime_ns && a->atime_ns != a->mtime_ns;
}

static bool is_deployed(const struct tree_name *b)
{
	const struct store_age *age = &merge_name(b)->age;
	const uint64_t index = b->file->attr.version;

	if (!is_stamped(&b->file->attr))
		return false;
	if (age->named_at == index)
		return age->written_at < index;
	/* The file has replaced another one. A write in place would not have changed the directory. */
	return b->parent->file->attr.version == index && age->rewritten_at != index;
}

/* Whether one log entry created the name `b`, its directory and the directory above, and did not import their times. */
static bool came_with_tree(const struct tree_name *b)
{
	const struct tree_name *dir = b->parent, *top = dir->parent;

	return top != NULL && named_at(dir) == named_at(b) && named_at(top) == named_at(b) &&
	       dir->file->attr.atime_ns == top->file->attr.atime_ns &&
	       dir->file->attr.atime_ns % 1000000000 != 0;
}

/* Whether the name `b` was created with its directory, and a later deployment seems to have replaced its file. An append
 * to a file that an editor has just replaced leaves the same trace. */
static bool seems_redeployed(const struct tree_name *b)
{
	const struct fs_attr *a = &b->file->attr;

	return is_stamped(a) && merge_name(b)->age.rewritten_at != a->version &&
	       named_at(b) == named_at(b->parent) && a->atime_ns > b->parent->file->attr.atime_ns &&
	       a->atime_ns > a->mtime_ns - STAGING_NS_MAX;
}

/* How strongly `b` shows that a deployment created its name. */
static unsigned weigh_name(const struct tree_name *b)
{
	if (is_deployed(b) && came_with_tree(b))
		return PROOF;
	return seems_redeployed(b) ? HINT : 0;
}

static void trace_backup(const struct merge *m, struct traces *all)
{
	MERGE_EACH_IN_TREE (b, m->sides.wanted.root) {
		add_trace(all, b, b->file->attr.version, is_deployed(b) ? PROOF : 0);
		if (named_at(b) != b->file->attr.version)
			add_trace(all, b, named_at(b), weigh_name(b));
	}
}

/* The cluster shows only the attributes of its files, in which a transaction can look like a deployment. So look only
 * where the backup knows nothing: at new inodes, and into directories that the backup lacks. */
static void trace_cluster(const struct merge *m, struct traces *all)
{
	MERGE_EACH_IN_TREE (c, m->sides.present.root) {
		const struct fs_attr *a = &c->file->attr;

		if (!is_stamped(a) || merge_inode(c->file)->is_shared)
			continue;
		if (c->parent->file->attr.version == a->version)
			add_trace(all, c, a->version, PROOF);
		else
			add_trace(all, c, a->version,
			          c->parent->file->counterpart == NULL ? HINT : 0);
	}
}

static int compare_traces(const void *left, const void *right)
{
	const struct trace *a = left, *b = right;

	if (a->index != b->index)
		return a->index < b->index ? -1 : 1;
	return (a->moved > b->moved) - (a->moved < b->moved);
}

/* ---- deployed directories ---- */

static const struct tree_name *find_common_dir(const struct tree_name *a, const struct tree_name *b)
{
	while (a != b) {
		if (a->depth > b->depth)
			a = a->parent;
		else
			b = b->parent;
	}
	return a;
}

/* Whether a host has stored a report of `raftctl sync` for `dir`. Returns 1, 0 or an error. */
static int is_synced(const struct merge *m, const struct tree_name *dir)
{
	const struct fs_str suffix = FS_STR(REPORT_SUFFIX);
	char *path = mem_printf(SYNC_BOARDS "/%s", dir->key);
	struct fs_result res;
	struct fs_dirent d;
	int rc = merge_ask(&m->cluster, &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(path)},
	                   &res);

	free(path);
	if (rc == 0)
		rc = merge_ask(&m->cluster,
		               &(struct fs_op){FS_OP_READDIR, FS_F_NAMES, res.attr.ino,
		                               .list.bytes_max = MERGE_PAGE_BYTES},
		               &res);
	if (rc != 0)
		return merge_is_unavailable(rc) || rc == -ENAMETOOLONG ? 0 : rc;
	for (struct reader r = reader_of(res.data, res.data_len); fs_dirent_next(&r, &d);)
		if (d.name.len > suffix.len &&
		    memcmp(d.name.p + d.name.len - suffix.len, suffix.p, suffix.len) == 0)
			return 1;
	return 0;
}

static int mark_deployed(const struct merge *m, const struct tree_name *top)
{
	int rc = 0;

	if (merge_name(top)->is_whole)
		return 0;
	merge_name(top)->is_whole = true;
	while (top->parent != NULL && (rc = is_synced(m, top)) == 0)
		top = top->parent;
	merge_name(top)->is_whole |= rc == 1;
	return rc < 0 ? rc : 0;
}

/* Whether the traces in the cluster's directory `top` are too weak to hold back everything in it. */
static bool is_doubtful(const struct tree_name *top, bool has_proof)
{
	return top->is_present &&
	       (top->parent == NULL || (!has_proof && top->file->counterpart != NULL));
}

static int mark_deployments(const struct merge *m,
                            void (*trace)(const struct merge *m, struct traces *all))
{
	struct traces all = {0};
	int rc = 0;

	trace(m, &all);
	if (all.n > 0)
		qsort(all.at, all.n, sizeof(*all.at), compare_traces);
	for (size_t first = 0, i = 0; first < all.n && rc == 0; first = i) {
		const struct tree_name *top = all.at[first].dir;
		bool has_proof = false;
		size_t weight = 0;

		for (; i < all.n && compare_traces(&all.at[first], &all.at[i]) == 0; i++) {
			top = find_common_dir(top, all.at[i].dir);
			weight += all.at[i].weight;
			has_proof |= all.at[i].weight == PROOF;
		}
		if (weight >= PROOF && !is_doubtful(top, has_proof))
			rc = mark_deployed(m, top);
	}
	free(all.at);
	return rc;
}

/* Once all files of a deployment have changed again, the deployment is recognized only if it created their
 * directory, and later deployments replaced at least two of them. */
int merge_find_wholes(const struct merge *m)
{
	int rc = mark_deployments(m, trace_backup);

	if (rc == 0)
		rc = mark_deployments(m, trace_cluster);
	mark_repositories(m->sides.wanted.root);
	mark_repositories(m->sides.present.root);
	return rc;
}
