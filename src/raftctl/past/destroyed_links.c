#include "destroyed_links.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../keys/tree_walk.h"

/* `depth`: how many levels the link is below the destroyed key. */
static int report_link(struct ctl *ctl, const char *key, uint64_t ino, size_t depth)
{
	char target[FS_PATH_BYTES_MAX + 1];
	const int rc = ctl_read_link(ctl, ino, target);
	const char *rest = target;

	for (; depth > 1 && strncmp(rest, "../", 3) == 0; depth--)
		rest += 3;
	if (rc == 0 && (depth == 0 || target[0] == '/' || strstr(rest, "..") != NULL))
		(void)ctl_error(
		        ctl, CTL_DONE,
		        "%s is a symbolic link to %s. That file remains with all its values, "
		        "and needs a command of its own",
		        key, target);
	return rc == -ENOENT || rc == -ESTALE ? 0 : rc;
}

static int report_links_below(struct ctl *ctl, const char *key, uint64_t dir)
{
	struct buf path = {0};
	struct tree_walk w = {.path = &path};
	int rc;

	buf_printf(&path, "%s", key);
	rc = tree_walk_list(&w, ctl, dir, NULL);
	while (w.depth > 0) {
		const struct ctl_entry *e = rc == 0 ? tree_walk_next(&w) : NULL;

		if (e == NULL)
			(void)tree_walk_leave(&w);
		else if (S_ISDIR(e->attr.mode))
			rc = tree_walk_list(&w, ctl, e->attr.ino, NULL);
		else if (S_ISLNK(e->attr.mode))
			rc = report_link(ctl, (const char *)path.data, e->attr.ino, w.depth);
	}
	buf_free(&path);
	return rc;
}

int destroyed_links_report(struct ctl *ctl, const char *key)
{
	struct fs_attr attr;
	const int rc = ctl_resolve(ctl, key, strlen(key), &attr);

	if (rc != 0)
		return ctl_exit_of(rc) == CTL_NO && rc != -EINTR ? 0 : rc;
	if (S_ISLNK(attr.mode))
		return report_link(ctl, key, attr.ino, 0);
	return S_ISDIR(attr.mode) && key[0] != '\0' ? report_links_below(ctl, key, attr.ino) : 0;
}
