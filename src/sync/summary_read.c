/* Finds the synced directories, and reads the data from which summary.c computes their status. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../model/key_table.h"
#include "listing.h"
#include "removed.h"

/* The state of a search for synced directories. The search visits at most SYNC_DIRS_MAX directories. It is
 * breadth-first, so that one deep tree of unrelated files cannot use up that limit before the other directories are
 * found. */
struct search {
	struct cluster *cluster;
	const struct access_view *view;
	struct fs_str near;
	struct sync_summaries *found;
	struct search_dir {
		char *path;
		uint64_t ino;
	} *dirs;
	size_t n, cap;
	bool has_skipped; /* a directory was skipped because it has too many entries */
};

static bool has_right(struct search *s, const char *path, enum access_level needed)
{
	if (access_level_of_path(s->view, fs_str_of(path)) >= needed)
		return true;
	if (s->found->closed == NULL)
		s->found->closed = mem_strdup(path);
	return false;
}

static const char *key_of_board(const char *path)
{
	return strchr(path, '/') != NULL ? strchr(path, '/') + 1 : "";
}

/* Takes ownership of `path`. */
static void queue_dir(struct search *s, char *path, uint64_t ino)
{
	const struct fs_str key = fs_str_of(key_of_board(path));

	if (s->n > SYNC_DIRS_MAX || strlen(path) + SYNC_NAME_BYTES > FS_PATH_BYTES_MAX ||
	    (!key_path_is_within(key, s->near) && !key_path_is_within(s->near, key)) ||
	    !has_right(s, path, ACCESS_PASS)) {
		free(path);
		return;
	}
	s->dirs = mem_grow(s->dirs, &s->cap, s->n + 1, sizeof(*s->dirs));
	s->dirs[s->n++] = (struct search_dir){path, ino};
}

static bool is_report(const struct fs_dirent *e)
{
	const size_t len = strlen(SYNC_REPORT);

	return S_ISREG(e->attr.mode) && e->name.len > len &&
	       memcmp(e->name.p + e->name.len - len, SYNC_REPORT, len) == 0;
}

static bool is_gone(int rc)
{
	return rc == -ENOENT || rc == -ENOTDIR || rc == -ELOOP || rc == -ESTALE;
}

static int search_dir(struct search *s, struct search_dir dir)
{
	const char *key = key_of_board(dir.path);
	struct sync_summaries *all = s->found;
	SCOPED(buf_free) struct buf entries = {0};
	const int rc = sync_list(s->cluster, dir.ino, ACCESS_NONE, &entries);
	struct reader r = reader_of(entries.data, entries.len);
	bool has_report = false;
	struct fs_dirent e;

	while (rc == 0 && fs_dirent_next(&r, &e)) {
		has_report |= is_report(&e);
		if (S_ISDIR(e.attr.mode))
			queue_dir(s, mem_printf("%s/%.*s", dir.path, (int)e.name.len, e.name.p),
			          e.attr.ino);
	}
	if (has_report && key[0] != '\0' && has_right(s, key, ACCESS_READ)) {
		all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(*all->at));
		all->at[all->n++] = (struct sync_summary){.key = mem_strdup(key)};
	}
	s->has_skipped |= rc == -E2BIG;
	return is_gone(rc) || rc == -E2BIG ? 0 : rc;
}

static int compare_keys(const void *a, const void *b)
{
	return strcmp(((const struct sync_summary *)a)->key, ((const struct sync_summary *)b)->key);
}

int sync_find_boards(struct cluster *c, const struct access_view *view, const char *near,
                     struct sync_summaries *all)
{
	struct search s = {c, view, fs_str_of(near), .found = all};
	struct fs_result top;
	int rc;

	if (!has_right(&s, SYNC_BOARDS, ACCESS_PASS))
		return 0;
	rc = cluster_ask(c, &(struct fs_op){FS_OP_RESOLVE, .path = FS_STR(SYNC_BOARDS)}, &top);
	if (rc != 0)
		return is_gone(rc) ? 0 : rc;
	queue_dir(&s, mem_strdup(SYNC_BOARDS), top.attr.ino);
	for (size_t i = 0; i < s.n; i++) {
		if (rc == 0)
			rc = i < SYNC_DIRS_MAX ? search_dir(&s, s.dirs[i]) : -E2BIG;
		free(s.dirs[i].path);
	}
	free(s.dirs);
	if (all->n > 0)
		qsort(all->at, all->n, sizeof(*all->at), compare_keys);
	return rc == 0 && s.has_skipped ? -E2BIG : rc;
}

/* Read the hosts' reports first, and then list the synced directory into s->head. In the opposite order, a report could
 * mention a version that is newer than the listing. */
int sync_summary_read(struct cluster *c, struct sync_summary *s, int64_t now_ns)
{
	int rc;

	sync_unhide_removed(s);
	rc = sync_board_read(c, s->key, SYNC_READ_ALL, NULL, &s->board);
	if (rc == 0) {
		rc = sync_tree_scan_roughly(c, s->key, &s->head, &(struct rfs_err){0});
		rc = is_gone(rc) || rc == -E2BIG ? 0 : rc;
	}
	if (rc != 0)
		sync_summary_clear(s);
	s->error = rc;
	sync_summary_judge(s, now_ns);
	sync_hide_removed(s);
	return rc;
}

bool sync_summary_is_unread(const struct sync_summary *s)
{
	return (s->error != 0 && s->error != -EACCES) || s->board.n_unread > 0;
}

void sync_summary_clear(struct sync_summary *s)
{
	sync_unhide_removed(s);
	sync_board_free(&s->board);
	sync_tree_free(&s->head);
	*s = (struct sync_summary){.key = s->key, .certs = s->certs};
}

void sync_summaries_free(struct sync_summaries *all)
{
	for (size_t i = 0; i < all->n; i++) {
		sync_summary_clear(&all->at[i]);
		free(all->at[i].key);
	}
	free(all->at);
	free(all->closed);
	free(all->certs);
	*all = (struct sync_summaries){0};
}
