/* Reads the directories that exist at only one of two history points, and adds their names to the listing. The listing
 * also serves as the queue of directories that are still to be read. */
#include "listing.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../base/text.h"
#include "../../cluster/dirs.h"

#define PROBE_BYTES 8192u

const struct fs_attr *history_line_attr(const struct history_line *line)
{
	return line->after.ino != 0 ? &line->after : &line->before;
}

void history_line_put_path(struct buf *b, const struct history_line *line)
{
	const char *slash = S_ISDIR(history_line_attr(line)->mode) ? "/" : "";

	if (line->verb == HISTORY_RENAMED) {
		text_put_escaped(b, line->other, strlen(line->other));
		buf_printf(b, "%s -> ", slash);
	}
	text_put_escaped(b, line->path, strlen(line->path));
	buf_printf(b, "%s", slash);
}

void history_listing_add(struct history_listing *l, const struct history_line *line)
{
	struct history_line copy = *line;

	copy.path = copy.old_path = mem_strdup(line->path);
	copy.other = NULL;
	copy.verb = line->before.ino == 0  ? HISTORY_CREATED
	            : line->after.ino == 0 ? HISTORY_REMOVED
	                                   : HISTORY_CHANGED;
	l->at = mem_grow(l->at, &l->cap, l->n + 1, sizeof(*l->at));
	l->at[l->n++] = copy;
}

void history_listing_free(struct history_listing *l)
{
	while (l->n > 0)
		free((char *)l->at[--l->n].path);
	free(l->at);
	*l = (struct history_listing){0};
}

/* ---- directories ---- */

static struct fs_op probe_op(uint64_t ino)
{
	return (struct fs_op){FS_OP_READDIR, .ino = ino, .list.bytes_max = PROBE_BYTES};
}

/* Like cluster_list_dir(), but begins with a small page, and returns -E2BIG if that already has more than `most` names. */
static int list_small_dir(struct cluster *cluster, uint64_t ino, size_t most, struct dir_list *dir)
{
	const struct fs_op op = probe_op(ino);
	struct fs_result page;
	int rc = cluster_ask(cluster, &op, &page);
	struct reader r = reader_of(page.data, page.data_len);
	const bool is_whole = page.value == 1;
	struct fs_dirent e;

	for (size_t n = 1; rc == 0 && fs_dirent_next(&r, &e); n++) {
		if (is_whole && e.attr.ino != 0)
			dir_list_add(dir, e.name, &e.attr);
		rc = n > most ? -E2BIG : 0;
	}
	dir_list_sort(dir);
	rc = r.bad ? RFS_EPROTO : rc;
	return rc != 0 || is_whole ? rc : cluster_list_dir(cluster, ino, dir);
}

/* Prefetch: send the first request of list_side() without waiting for the reply. Returns false if `attr` is not a
 * directory, so that no request is needed. */
static bool request_side(struct cluster *cluster, const struct fs_attr *attr, uint64_t point,
                         size_t most)
{
	const struct fs_op probe = probe_op(attr->ino);

	if (!S_ISDIR(attr->mode))
		return false;
	cluster->at = cluster_at(point);
	if (most != SIZE_MAX)
		cluster_send_ahead(cluster, &probe);
	else
		(void)cluster_list_ahead(cluster, attr);
	cluster->at = 0;
	return true;
}

static int list_side(struct cluster *cluster, const struct fs_attr *attr, uint64_t point,
                     size_t most, struct dir_list *dir)
{
	int rc;

	if (!S_ISDIR(attr->mode))
		return 0;
	cluster->at = cluster_at(point);
	rc = most != SIZE_MAX ? list_small_dir(cluster, attr->ino, most, dir)
	                      : cluster_list_dir(cluster, attr->ino, dir);
	cluster->at = 0;
	/* In the current tree, another client may have just removed the directory. In that case, treat it as empty. */
	return point == PAST_NOW && (rc == -ENOENT || rc == -ESTALE) ? 0 : rc;
}

static void add_names(struct history_listing *l, const struct history_line *dir,
                      const struct dir_list *old, const struct dir_list *now)
{
	for (size_t i = 0, k = 0; i < old->n || k < now->n;) {
		const int order = i == old->n   ? 1
		                  : k == now->n ? -1
		                                : strcmp(old->at[i].name, now->at[k].name);
		SCOPED(mem_free_text)
		char *path = mem_printf("%s/%s", dir->path,
		                        order < 0 ? old->at[i].name : now->at[k].name);
		struct history_line line = {.path = path,
		                            .from = dir->from,
		                            .to = dir->to,
		                            .is_sampled = dir->is_sampled};

		if (order <= 0)
			line.before = old->at[i++].attr;
		if (order >= 0)
			line.after = now->at[k++].attr;
		if (line.before.ino != line.after.ino ||
		    line.before.version != line.after.version || S_ISDIR(line.after.mode))
			history_listing_add(l, &line);
	}
}

static int expand_line(struct cluster *cluster, struct history_listing *l, struct history_line dir,
                       size_t most)
{
	SCOPED(dir_list_free) struct dir_list old = {0}, now = {0};
	int rc = list_side(cluster, &dir.before, dir.from, most, &old);

	if (rc == 0)
		rc = list_side(cluster, &dir.after, dir.to, most, &now);
	if (rc == 0)
		add_names(l, &dir, &old, &now);
	/* Skip an unreadable directory: the listing has only what the certificate may see. */
	if (rc == -EACCES)
		return 0;
	return rc == 0 && l->n > most ? -E2BIG : rc;
}

static int by_path(const void *a, const void *b)
{
	return history_path_cmp(((const struct history_line *)a)->path,
	                        ((const struct history_line *)b)->path);
}

static bool needs_expanding(const struct history_listing *l, size_t i, size_t n_given)
{
	return i >= n_given || l->at[i].before.ino != l->at[i].after.ino;
}

/* Prefetch the listings for the next batch of directories, starting at line `i`. Returns the index of the first line
 * after that batch. */
static size_t request_lines(struct cluster *cluster, const struct history_listing *l, size_t i,
                            size_t n_given, size_t most)
{
	for (size_t sent = 0; i < l->n && sent < CLUSTER_DIRS_AHEAD; i++) {
		if (!needs_expanding(l, i, n_given))
			continue;
		sent += request_side(cluster, &l->at[i].before, l->at[i].from, most);
		sent += request_side(cluster, &l->at[i].after, l->at[i].to, most);
	}
	return i;
}

int history_listing_expand(struct cluster *cluster, struct history_listing *l, size_t most,
                           const struct dialog *dialog)
{
	const size_t n_given = l->n;
	size_t kept = 0;
	int rc = 0;

	for (size_t i = 0, requested = 0; i < l->n && rc == 0; i++) {
		if (i == requested)
			requested = request_lines(cluster, l, i, n_given, most);
		if (needs_expanding(l, i, n_given))
			rc = expand_line(cluster, l, l->at[i], most);
		rc = cluster_skip_unkept(dialog, l->at[i].path, rc, &l->unkept);
	}
	if (rc != 0)
		cluster_drop_ahead(cluster);
	if (l->n > 0)
		qsort(l->at, l->n, sizeof(*l->at), by_path);
	for (size_t i = 0; i < l->n; i++) {
		if (kept > 0 && by_path(&l->at[kept - 1], &l->at[i]) == 0)
			free((char *)l->at[i].path);
		else
			l->at[kept++] = l->at[i];
	}
	l->n = kept;
	return rc;
}
