#include "links.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../base/text.h"
#include "disk.h"

#define TREE_A   STATE_NAME "-a"
#define TREE_B   STATE_NAME "-b"
#define NEW_LINK "link.new"

struct links {
	const char *state_path;
	int state, dir;
	int to; /* for move_stranger() */
};

struct target {
	char text[sizeof(LINKS_NOW) + NAME_MAX + 2];
};

static struct target target_of(const char *name)
{
	struct target t;

	(void)snprintf(t.text, sizeof(t.text), LINKS_NOW "/%s", name);
	return t;
}

static bool points_to(int at, const char *name, const char *target)
{
	struct target found = {0};

	return readlinkat(at, name, found.text, sizeof(found.text) - 1) > 0 &&
	       strcmp(found.text, target) == 0;
}

static bool is_own_link(int at, const char *name)
{
	return points_to(at, name, target_of(name).text);
}

static int set_shown_tree(const struct links *l, const char *tree)
{
	int rc;

	(void)unlinkat(l->state, NEW_LINK, 0);
	if (symlinkat(tree, l->state, NEW_LINK) != 0)
		return -errno;
	rc = disk_result(renameat(l->state, NEW_LINK, l->dir, LINKS_NOW));
	if (rc == -EISDIR && (rc = disk_remove(l->dir, LINKS_NOW)) == 0)
		rc = disk_result(renameat(l->state, NEW_LINK, l->dir, LINKS_NOW));
	return rc;
}

static int find_missing_link(int at, const char *name, const struct stat *st, void *links)
{
	(void)at, (void)st;
	return !is_own_link(((struct links *)links)->dir, name);
}

static int remove_outdated(int at, const char *name, const struct stat *st, void *links)
{
	const struct links *l = links;

	(void)st;
	if (is_own_link(at, name) && !disk_has(at, target_of(name).text))
		return disk_result(unlinkat(at, name, 0));
	if ((strcmp(name, TREE_A) == 0 || strcmp(name, TREE_B) == 0) &&
	    !points_to(at, LINKS_NOW, name) && renameat(at, name, l->state, STATE_SPARE) != 0)
		return disk_remove(at, name);
	return 0;
}

static int find_stranger(int at, const char *name, const struct stat *st, void *ctx)
{
	(void)st, (void)ctx;
	return !state_is_reserved(name) && !is_own_link(at, name);
}

static int move_stranger(int at, const char *name, const struct stat *st, void *links)
{
	const struct links *l = links;
	int rc;

	if (!find_stranger(at, name, st, NULL))
		return 0;
	rc = disk_has(l->to, name) ? -EEXIST : disk_result(renameat(at, name, l->to, name));
	if (rc != -EXDEV)
		return rc;
	/* overlayfs cannot rename a directory of a lower layer. */
	(void)disk_remove(l->state, STATE_NEW);
	if ((rc = disk_clone(at, name, l->state, STATE_NEW)) != 0 ||
	    (rc = disk_flush(l->state, STATE_NEW)) != 0)
		return rc;
	return renameat(l->state, STATE_NEW, l->to, name) != 0 ? -errno : disk_remove(at, name);
}

static int set_stranger_aside(struct links l, const char *name)
{
	char *path = mem_printf("%s-before-XXXXXX", l.state_path);
	int rc;

	l.to = mkdtemp(path) != NULL ? disk_open_dir(AT_FDCWD, path) : -errno;
	rc = l.to < 0 ? l.to : move_stranger(l.dir, name, NULL, &l);
	if (rc == 0)
		rc = disk_result(fsync(l.to));
	if (l.to >= 0 && rmdir(path) != 0)
		text_print(stderr, "raftctl: sync has not made %s, so it is kept in %s\n", name,
		           path);
	disk_close(l.to);
	free(path);
	return rc;
}

/* Unlike rename(2), symlink(2) never replaces a file. */
static int add_link(int at, const char *name, const struct stat *st, void *links)
{
	const struct links *l = links;
	int rc;

	if (!find_missing_link(at, name, st, links))
		return 0;
	rc = disk_result(symlinkat(target_of(name).text, l->dir, name));
	if (rc == -EEXIST && (rc = set_stranger_aside(*l, name)) == 0)
		rc = disk_result(symlinkat(target_of(name).text, l->dir, name));
	return rc;
}

static int repair_links(struct links *l)
{
	int rc = disk_each(l->dir, ".", remove_outdated, l);

	if (rc == 0 && disk_has(l->dir, LINKS_NOW "/."))
		rc = disk_each(l->dir, LINKS_NOW "/.", add_link, l);
	return rc != 0 ? rc : disk_result(fsync(l->dir));
}

static int move_original_away(struct links *l)
{
	int rc;

	if (mkdirat(l->state, STATE_ORIGINAL, 0700) != 0 && errno != EEXIST)
		return -errno;
	l->to = disk_open_dir(l->state, STATE_ORIGINAL);
	rc = l->to < 0 ? l->to : disk_each(l->dir, ".", move_stranger, l);
	disk_close(l->to);
	return rc;
}

static int switch_links(struct links *l)
{
	const char *next = points_to(l->dir, LINKS_NOW, TREE_A) ? TREE_B : TREE_A;
	int rc = disk_has(l->dir, LINKS_NOW) ? 0 : move_original_away(l), repaired;

	if (rc == 0)
		rc = disk_result(renameat(l->state, STATE_SPARE, l->dir, next));
	if (rc == 0)
		rc = disk_each(l->dir, next, add_link, l);
	if (rc == 0)
		rc = disk_result(fsync(l->dir));
	if (rc == 0)
		rc = set_shown_tree(l, next);
	repaired = repair_links(l);
	return rc != 0 ? rc : repaired;
}

static int restore_original(struct links *l)
{
	int rc = disk_remove(l->dir, LINKS_NOW);

	l->to = l->dir;
	if (rc == 0)
		rc = repair_links(l);
	if (rc == 0)
		rc = disk_each(l->state, STATE_ORIGINAL, move_stranger, l);
	if (rc == 0)
		rc = disk_result(unlinkat(l->state, STATE_ORIGINAL, AT_REMOVEDIR));
	return rc != 0 ? rc : disk_result(fsync(l->dir));
}

static int check_links(struct links *l)
{
	return disk_each(l->dir, LINKS_NOW "/.", find_missing_link, l);
}

static int with_dir(const struct state_dir *s, int (*work)(struct links *l))
{
	struct links l = {s->path, .state = s->fd, .dir = disk_open_dir(s->fd, "..")};
	const int rc = l.dir < 0 ? l.dir : work(&l);

	disk_close(l.dir);
	return rc;
}

bool links_has_strangers(const struct state_dir *s)
{
	return disk_each(s->fd, "..", find_stranger, NULL) != 0;
}

bool links_is_taken(const struct state_dir *s, const char *name)
{
	const int dir = disk_open_dir(s->fd, "..");
	const bool is_taken = disk_has(dir, LINKS_NOW "/.") && disk_has(dir, name) &&
	                      find_stranger(dir, name, NULL, NULL) &&
	                      !disk_has(dir, target_of(name).text);

	disk_close(dir);
	return is_taken;
}

bool links_are_complete(const struct state_dir *s)
{
	return with_dir(s, check_links) == 0;
}

int links_repair(const struct state_dir *s)
{
	return with_dir(s, repair_links);
}

int links_switch(const struct state_dir *s)
{
	return with_dir(s, switch_links);
}

int links_restore_original(const struct state_dir *s)
{
	return with_dir(s, restore_original);
}
