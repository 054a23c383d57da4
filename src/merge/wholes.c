/* Finds the *wholes*: the directories that must come from one side. These are git repositories and deployed directories.
 *
 * A deployment marks its directory. If hosts sync a directory above it, they load that directory as one version. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../base/text.h"
#include "../cluster/pipeline.h"
#include "../model/sync_boards.h"
#include "merge_priv.h"

#define REPORT_SUFFIX ".report" /* SYNC_REPORT in sync/board.h */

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

/* ---- deployed directories ---- */

/* Whether a host has stored a report of `raftctl sync` for `dir`. Returns 1, 0 or an error. */
static int is_synced(const struct merge *m, const struct tree_name *dir)
{
	const struct fs_str suffix = FS_STR(REPORT_SUFFIX);
	SCOPED(mem_free_text) char *path = mem_printf(SYNC_BOARDS "/%s", dir->key);
	struct fs_result res;
	struct fs_dirent d;
	int rc = merge_ask(&m->cluster, &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(path)},
	                   &res);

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

static int take_mark(void *index, struct cluster_call *call)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%.*s", (int)call->data.len,
	               call->data.len > 0 ? (const char *)call->data.data : "");
	(void)text_to_number(text, index);
	return merge_is_unavailable(call->result.err) ? 0 : call->result.err;
}

/* The top directory counts only if it was deployed after the split. Otherwise one old deployment would turn every later
 * merge into a conflict. */
static int mark_deployments(const struct merge *m, const struct merge_side *side,
                            struct tree_name *root)
{
	struct pipeline p = {.cluster = side->cluster};
	int rc;

	MERGE_EACH_IN_TREE (dir, root)
		if (trees_is_dir(dir))
			(void)pipeline_send(
			        &p,
			        &(struct fs_op){FS_OP_GETXATTR, .ino = dir->file->attr.ino,
			                        .xattr.name = FS_STR(FS_XATTR_DEPLOYED)},
			        take_mark, &merge_name(dir)->deployed_at);
	if ((rc = pipeline_drain(&p)) != 0)
		return rc;
	MERGE_EACH_IN_TREE (dir, root)
		if (merge_name(dir)->deployed_at > (dir == root ? m->common : 0) &&
		    (rc = mark_deployed(m, dir)) != 0)
			return rc;
	return 0;
}

int merge_find_wholes(const struct merge *m)
{
	int rc = mark_deployments(m, &m->backup, m->sides.wanted.root);

	if (rc == 0)
		rc = mark_deployments(m, &m->cluster, m->sides.present.root);
	mark_repositories(m->sides.wanted.root);
	mark_repositories(m->sides.present.root);
	return rc;
}
