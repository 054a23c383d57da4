/* Finds what the user may expect to be destroyed, but is not: the files in a directory, and the targets of links. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../../cluster/tree_walk.h"
#include "destroy.h"

bool destroy_needs_recursion(const struct destruction *f)
{
	struct fs_attr attr;

	if (!f->was_dir || f->is_recursive)
		return false;
	return f->inodes.n == 0 ||
	       (cluster_resolve(f->cluster, f->key, strlen(f->key), &attr) == 0 &&
	        S_ISDIR(attr.mode));
}

/* Warn if the symbolic link `key` may lead out of the destroyed tree. The link is `depth` levels below the
 * top of that tree. */
static int report_link(struct destruction *f, const char *key, uint64_t ino, size_t depth)
{
	char target[FS_PATH_BYTES_MAX + 1];
	const int rc = cluster_read_link(f->cluster, ino, target);
	const char *rest = target;

	for (; depth > 1 && strncmp(rest, "../", 3) == 0; depth--)
		rest += 3;
	if (rc == 0 && (depth == 0 || target[0] == '/' || strstr(rest, "..") != NULL)) {
		f->n_links++;
		dialog_warn(
		        f->dialog,
		        "%s is a symbolic link to %s. The target keeps all its values and must be "
		        "destroyed separately",
		        key, target);
	}
	return rc == -ENOENT || rc == -ESTALE ? 0 : rc;
}

static int report_links_below(struct destruction *f, const char *key, uint64_t dir)
{
	SCOPED(buf_free) struct buf path = {0};
	struct tree_walk w = {.path = &path};
	int rc;

	buf_printf(&path, "%s", key);
	rc = tree_walk_list(&w, f->cluster, dir, NULL);
	while (w.depth > 0) {
		const struct dir_entry *e = rc == 0 ? tree_walk_next(&w) : NULL;

		if (e == NULL)
			(void)tree_walk_leave(&w);
		else if (S_ISDIR(e->attr.mode))
			rc = tree_walk_list(&w, f->cluster, e->attr.ino, NULL);
		else if (S_ISLNK(e->attr.mode))
			rc = report_link(f, (const char *)path.data, e->attr.ino, w.depth);
	}
	return rc;
}

int destroy_warn_of_links(struct destruction *f)
{
	struct fs_attr attr;
	const int rc = cluster_resolve(f->cluster, f->key, strlen(f->key), &attr);

	if (rc != 0)
		return cluster_is_unanswered(rc) || cluster_is_refused(rc) || rc == -EINTR ? rc : 0;
	if (S_ISLNK(attr.mode))
		return report_link(f, f->key, attr.ino, 0);
	return S_ISDIR(attr.mode) && f->key[0] != '\0' ? report_links_below(f, f->key, attr.ino)
	                                               : 0;
}
