#include "survey.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../tree.h"
#include "state.h"

/* The granularity of file timestamps: FINE_TICK_NS on file systems that store fractions of a second, COARSE_TICK_NS on
 * the others. If a file changes twice within this time, its ctime may not show the second change. */
#define FINE_TICK_NS   20000000
#define COARSE_TICK_NS 2000000000

struct survey {
	struct manifest *found;
	const struct manifest *earlier;
	const struct copies *copies;
	const struct manifest *wanted;
	int64_t begin_ns;
	const char *dir;
};

static bool is_known(const struct survey *s, const char *path)
{
	for (size_t i = 0; s->copies != NULL && i < s->copies->n; i++)
		if (manifest_find(&s->copies->at[i].files, path) != NULL)
			return true;
	return s->copies == NULL || (s->wanted != NULL && manifest_find(s->wanted, path) != NULL);
}

static uint64_t stamp_file(const struct survey *s, const struct stat *st)
{
	const int64_t parts[] = {st->st_ctim.tv_sec * 1000000000 + st->st_ctim.tv_nsec,
	                         (int64_t)st->st_ino, st->st_size};

	if (llabs(s->begin_ns - parts[0]) <
	    (st->st_ctim.tv_nsec != 0 ? FINE_TICK_NS : COARSE_TICK_NS))
		return 0;
	return XXH3_64bits(parts, sizeof(parts)) | 1;
}

/* Hash the contents of a local file. An unreadable or oversized file gets a dummy hash, so that it never compares equal
 * to a file from the cluster. */
static void hash_contents(struct entry *e, int at, const char *name, const struct stat *st)
{
	if ((uint64_t)st->st_size > SYNC_TREE_BYTES_MAX ||
	    disk_read(at, name, st->st_mode, blob_hash, &e->data) != 0) {
		e->data = (struct blob){.size = (uint64_t)st->st_size, .hash = 1};
		e->stamp = 0;
	}
}

static struct entry describe_file(char *path, const struct stat *st)
{
	return (struct entry){path, disk_attr_of(st), .ino = st->st_ino, .mtime_s = st->st_mtime};
}

static int add_found(int at, const char *name, const struct stat *st, void *survey)
{
	struct survey s = *(struct survey *)survey;
	struct entry e = describe_file(disk_join(s.dir, name), st);
	const struct entry *old = manifest_find(s.earlier, e.path);
	int rc;

	e.stamp = S_ISDIR(st->st_mode) ? 0 : stamp_file(&s, st);
	if (old != NULL && e.stamp != 0 && old->stamp == e.stamp) {
		e.data = old->data;
	} else if (!is_known(&s, e.path)) {
		e.stamp = 0;
		if (state_is_reserved(e.path) && strcmp(name, STATE_TEMPORARY) != 0)
			free(e.path);
		else
			manifest_add(s.found, e);
		return 0;
	} else {
		hash_contents(&e, at, name, st);
	}
	manifest_add(s.found, e);
	s.dir = e.path;
	rc = S_ISDIR(st->st_mode) ? disk_each(at, name, add_found, &s) : 0;
	return rc == -ENOENT ? 0 : rc;
}

int survey_take(struct manifest *found, int top, const struct copies *copies,
                const struct manifest *wanted)
{
	struct manifest earlier = *found;
	struct stat st;
	int rc;

	if (fstat(top, &st) != 0)
		return -errno;
	*found = (struct manifest){0};
	manifest_add(found, describe_file(mem_strdup(""), &st));
	rc = disk_each(
	        top, ".", add_found,
	        &(struct survey){found, &earlier, copies, wanted, (int64_t)clock_real_ns(), ""});
	manifest_sort(found);
	manifest_free(&earlier);
	return rc;
}

/* ---- changes ---- */

bool change_is_stranger(const struct change *c, const struct entry *found)
{
	return copies_find_own(c->copies, found->path) == NULL &&
	       strcmp(disk_last_name(found->path), STATE_TEMPORARY) != 0;
}

bool change_removes(const struct change *c, const struct entry *found)
{
	return found->path[0] != '\0' && manifest_find(c->wanted, found->path) == NULL &&
	       !(c->keeps_strangers && change_is_stranger(c, found));
}

bool change_collides(const struct change *c, const struct entry *found)
{
	const struct entry *wanted = NULL, *e = found;

	if (!change_is_stranger(c, found))
		return false;
	while (e != NULL && (wanted = manifest_find(c->wanted, e->path)) == NULL)
		e = manifest_find_parent(c->found, e->path);
	return wanted != NULL && !(entry_is_dir(wanted) && entry_is_dir(e));
}

size_t change_count_steps(const struct change *c)
{
	size_t n = 0, kept = 0;

	for (size_t i = 0; i < c->wanted->n; i++) {
		const struct entry *found = manifest_find(c->found, c->wanted->at[i].path);

		n += !entry_is_equal(&c->wanted->at[i], found) && (i > 0 || !c->keeps_top);
		kept += found != NULL;
	}
	for (size_t i = 0; kept < c->found->n && i < c->found->n; i++)
		n += change_removes(c, &c->found->at[i]);
	return n;
}
