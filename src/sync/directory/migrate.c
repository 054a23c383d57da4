#include "migrate.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>
#include "../../base/mem.h"
#include "../../base/text.h"
#include "../report.h"
#include "aside.h"
#include "attributes.h"

#define SHOWN_LINK STATE_NAME "-now"
#define SHOWN_TREE SHOWN_LINK "/."
/* How long to wait before removing the symbolic links of release 1.1.0. Another program may be in the middle of
 * resolving a path through them. */
#define LOOKUP_US 200000

bool migrate_is_due(const struct state_dir *s)
{
	return disk_has(s->fd, STATE_OLD_FILE);
}

/* ---- importing the state directory of release 1.1.0 ---- */

struct note {
	uint64_t first, second;
};

static struct note read_note(const struct state_dir *s, const char *name)
{
	char text[40] = "", *rest;
	struct note note = {0};

	if (readlinkat(s->fd, name, text, sizeof(text) - 1) > 0) {
		note.first = strtoull(text, &rest, 16);
		note.second = strtoull(rest, NULL, 16);
	}
	return note;
}

/* Compute the digest of the entry m->at[*i] and everything below it, and advance *i past those entries. The algorithm
 * is the one that release 1.1.0 used for its sum-N links (migrate.h). */
// NOLINTNEXTLINE(misc-no-recursion)
static uint64_t digest_entry(const struct manifest *m, size_t *i)
{
	const struct entry *e = &m->at[(*i)++];
	uint64_t parts[] = {e->data.hash, e->attr.mode, e->attr.uid, e->attr.gid};

	while (*i < m->n && (e == m->at || entry_contains(e, m->at[*i].path))) {
		const char *name = disk_last_name(m->at[*i].path);
		const uint64_t both[] = {digest_entry(m, i), XXH3_64bits(name, strlen(name))};

		parts[0] += XXH3_64bits(both, sizeof(both));
	}
	return XXH3_64bits(parts, sizeof(parts)) | 1;
}

/* Store the directory `name` and everything below it in the state file, as copy number `number` (copies.h). Returns
 * -ENOENT if the directory's digest is not `sum`. If `sum` is 0, the digest is not checked, and only the names and
 * attributes are stored. */
static int import_tree(struct view *v, uint64_t number, uint64_t sum, int at, const char *name)
{
	const int top = disk_open_dir(at, name);
	struct manifest files = {0};
	struct stat st;
	int rc = top < 0 ? top : survey_take(&files, top, NULL, NULL);

	if (rc == 0 && sum != 0 && digest_entry(&files, &(size_t){0}) != sum)
		rc = -ENOENT;
	if (rc == 0 && v->state->is_shared && fstat(v->state->dir_fd, &st) == 0)
		attributes_borrow_dir(&files, files.at, disk_attr_of(&st));
	for (size_t i = 0; sum == 0 && i < files.n; i++)
		files.at[i].data = (struct blob){0};
	if (rc == 0)
		rc = copies_import(&v->copies, number, &files, top);
	manifest_free(&files);
	disk_close(top);
	return rc;
}

static const char *name_shown_tree(const struct state_dir *s)
{
	return s->is_shared ? SHOWN_TREE : ".";
}

static int import_copy(int at, const char *name, const struct stat *, void *view)
{
	struct view *v = view;
	const uint64_t sum = text_has_prefix(name, "sum-") ? read_note(v->state, name).first : 0;
	uint64_t number;
	char *tree;
	int rc;

	if (sum == 0)
		return 0;
	number = strtoull(name + strlen("sum-"), NULL, 10);
	tree = mem_printf("copy-%s", name + strlen("sum-"));
	if ((rc = import_tree(v, number, sum, at, tree)) == -ENOENT)
		rc = import_tree(v, number, sum, v->state->dir_fd, name_shown_tree(v->state));
	free(tree);
	return rc == -ENOENT ? 0 : rc;
}

static int take_report(const void *data, size_t n, void *report)
{
	buf_clear(report);
	buf_put(report, data, n <= SYNC_REPORT_BYTES_MAX ? n : 0);
	return 0;
}

int migrate_read_report(struct view *v)
{
	const int rc = disk_read(v->state->fd, "report", S_IFREG, take_report, &v->copies.report);

	return rc == -ENOENT ? 0 : rc;
}

static int import_state(struct view *v)
{
	const struct state_dir *s = v->state;
	const struct note made = read_note(s, "made"), top = read_note(s, "top");
	struct copies *c = &v->copies;
	int rc = disk_remove(s->fd, STATE_SPARE);

	c->uid = geteuid();
	c->key = read_note(s, "key").first;
	c->dir_id = made.first;
	c->spare_id = made.second;
	c->closed = (struct disk_attr){(uint32_t)top.first, (uint32_t)(top.second >> 32),
	                               (uint32_t)top.second};
	if (rc == 0 && (rc = pack_sweep(&c->pack)) == 0 && (rc = migrate_read_report(v)) == 0)
		rc = disk_each(s->fd, ".", import_copy, v);
	if (rc == 0 && !view_is_foreign(v) && disk_has(s->dir_fd, name_shown_tree(s)) &&
	    (rc = import_tree(v, COPY_RETIRED, 0, s->dir_fd, name_shown_tree(s))) == 0)
		copies_find(c, COPY_RETIRED)->is_in_dir = true;
	return rc != 0 ? rc : copies_commit(c);
}

static int remove_old_state(int at, const char *name, const struct stat *st, void *ctx)
{
	(void)st, (void)ctx;
	if (strcmp(name, STATE_OLD_FILE) == 0 || text_has_prefix(name, STATE_ORIGINAL) ||
	    text_has_prefix(name, "before-"))
		return 0;
	return disk_remove(at, name);
}

/* ---- replacing the symbolic links in DIR ---- */

static bool is_old_link(int at, const char *name)
{
	char target[sizeof(SHOWN_LINK) + NAME_MAX + 2] = "";

	return readlinkat(at, name, target, sizeof(target) - 1) > 0 &&
	       text_has_prefix(target, SHOWN_LINK "/") &&
	       strcmp(target + sizeof(SHOWN_LINK), name) == 0;
}

/* Release 1.1.0 filled the local directory with symbolic links into `tree`. Replace the link `name` with the file that
 * it points to. The file keeps its inode, and stays reachable through both its old and its new path at all times. */
static int replace_link(int tree, const char *name, const struct stat *st, void *view)
{
	struct view *v = view;
	const struct state_dir *s = v->state;
	const struct entry *e = copies_find_own(&v->copies, name);
	int rc, fd;

	if (e == NULL || is_old_link(tree, name) ||
	    (disk_has(s->dir_fd, name) && !is_old_link(s->dir_fd, name)))
		return 0;
	fd = openat(tree, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	rc = fd >= 0 ? disk_set_attr(fd, e->attr) : 0;
	disk_close(fd);
	if (rc != 0 || (rc = disk_remove(s->fd, STATE_NEW)) != 0)
		return rc;
	if (linkat(tree, name, s->fd, STATE_NEW, 0) == 0)
		return disk_result(renameat(s->fd, STATE_NEW, s->dir_fd, name));
	if (disk_rename(tree, name, s->dir_fd, name, RENAME_EXCHANGE) == 0)
		return 0;
	if (S_ISDIR(st->st_mode))
		(void)unlinkat(s->dir_fd, name, 0);
	rc = disk_rename(tree, name, s->dir_fd, name, 0);
	/* EXDEV: overlayfs cannot rename this directory. sync recreates it later from the stored version. */
	return rc == -EXDEV ? 0 : rc;
}

static int remove_old_layout(int at, const char *name, const struct stat *, void *state)
{
	if (text_has_prefix(name, STATE_NAME "-before-"))
		return aside_keep_dir(state, ((const struct state_dir *)state)->dir_fd, name);
	return is_old_link(at, name) || text_has_prefix(name, STATE_NAME "-")
	               ? disk_remove(at, name)
	               : 0;
}

static int replace_links(struct view *v)
{
	struct state_dir *s = v->state;
	int rc = 0;

	if (disk_has(s->dir_fd, SHOWN_TREE)) {
		/* Each DIR/NAME is a symbolic link with the relative target SHOWN_LINK/NAME (migrate.h). replace_link()
		 * may swap it with the real file. The link then lies at DIR/SHOWN_LINK/NAME, where its relative target
		 * does not exist. So create the helper link DIR/SHOWN_LINK/SHOWN_LINK, which points to "..". Through
		 * this helper, the swapped link resolves to DIR/NAME, and concurrent lookups still find the file. */
		if (symlinkat("..", s->dir_fd, SHOWN_LINK "/" SHOWN_LINK) != 0 && errno != EEXIST)
			return -errno;
		rc = disk_each(s->dir_fd, SHOWN_TREE, replace_link, v);
		(void)usleep(LOOKUP_US);
	}
	if (rc == 0 && (rc = disk_flush_all(s->dir_fd)) == 0 && (rc = state_share(s)) == 0)
		rc = disk_each(s->dir_fd, ".", remove_old_layout, s);
	return rc;
}

int migrate_dir(struct view *v)
{
	const struct state_dir *s = v->state;
	int rc = v->copies.pack.sequence == 0 ? import_state(v) : 0;

	if (rc == 0)
		rc = disk_each(s->fd, ".", remove_old_state, NULL);
	if (rc == 0 && s->is_shared)
		rc = replace_links(v);
	if (rc == 0 && (rc = disk_flush_all(s->fd)) == 0 &&
	    (fchmod(s->fd, 0755) != 0 || renameat(s->fd, STATE_OLD_FILE, s->fd, STATE_FILE) != 0 ||
	     fsync(s->fd) != 0))
		rc = -errno;
	return rc;
}
