/* The directories of a store on disk, and how an imported store replaces the old one.
 * docs/internals/snapshot-format.md explains why a crash at any point leaves either the old store or the new
 * one. */
#include "store_dirs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <sys/stat.h>
#include "../../base/fsdir.h"
#include "../../base/no_room.h"
#include "../check.h"
#include "../records/state.h"
#include "../scrub.h"
#include "../snapshot.h"

#define NEW         ".new"     /* suffix of a complete new store, which will replace the old one */
#define DAMAGE_MARK "/DAMAGED" /* an empty file */
#define KEEP_MARK   "/KEEP"    /* the same; see store_keep_when_replaced() */

int store_place_path(const char *dir, const char *suffix, char out[STORE_PATH_MAX],
                     struct rfs_err *err)
{
	size_t n = strlen(dir);

	while (n > 1 && dir[n - 1] == '/')
		n--;
	if (n == 0 || n >= STORE_PATH_MAX ||
	    snprintf(out, STORE_PATH_MAX, "%.*s%s", (int)n, dir, suffix) >= STORE_PATH_MAX)
		return rfs_err_set(err, -ENAMETOOLONG,
		                   "the path of a store must have 1 to %d bytes, not %zu",
		                   STORE_PATH_MAX - 16, n);
	return 0;
}

static int set_error(const char *path, const char *call, int rc, struct rfs_err *err)
{
	return rc == 0 ? 0
	               : rfs_err_set(err, rc, "cannot %s store %s: %s", call, path,
	                             rfs_strerror(rc));
}

int store_place_remove(const char *dir, const char *suffix, struct rfs_err *err)
{
	char path[STORE_PATH_MAX];
	int rc = store_place_path(dir, suffix, path, err);

	return rc == 0 ? set_error(path, "remove", fsdir_remove_tree(path), err) : rc;
}

/* Rename a store's directory, and wait until the new name is on disk. */
static int rename_place(const char *dir, const char *from, const char *to, struct rfs_err *err)
{
	char a[STORE_PATH_MAX], b[STORE_PATH_MAX];
	int rc = store_place_path(dir, from, a, err);

	if (rc == 0)
		rc = store_place_path(dir, to, b, err);
	if (rc == 0)
		rc = set_error(a, "rename", rename(a, b) == 0 ? 0 : -errno, err);
	return rc == 0 ? fsdir_sync_parent(b, err) : rc;
}

static bool has_mark(const char *dir, const char *mark)
{
	char path[STORE_PATH_MAX];

	return store_place_path(dir, mark, path, NULL) == 0 && access(path, F_OK) == 0;
}

bool store_has_damage_mark(const struct store *s)
{
	return s->dir != NULL && has_mark(s->dir, DAMAGE_MARK);
}

static int set_mark(struct store *s, const char *mark, bool is_set, struct rfs_err *err)
{
	char path[STORE_PATH_MAX];

	if (s->dir == NULL || has_mark(s->dir, mark) == is_set)
		return 0;
	if (store_place_path(s->dir, mark, path, err) != 0)
		return -ENAMETOOLONG;
	/* ENOENT means that no store is left to mark. */
	if ((is_set ? mknod(path, S_IFREG | 0600, 0) : unlink(path)) != 0)
		return errno == ENOENT ? 0
		                       : set_error(s->dir, is_set ? "mark" : "unmark", -errno, err);
	return fsdir_sync_parent(path, err);
}

int store_set_damage_mark(struct store *s, bool is_damaged, struct rfs_err *err)
{
	return set_mark(s, DAMAGE_MARK, is_damaged, err);
}

int store_keep_when_replaced(struct store *s, struct rfs_err *err)
{
	return set_mark(s, KEEP_MARK, true, err);
}

static int finish_switch(const char *dir, struct rfs_err *err)
{
	char kept[PATH_MAX];
	const char *word = has_mark(dir, DAMAGE_MARK) ? "damaged"
	                   : has_mark(dir, KEEP_MARK) ? "replaced"
	                                              : NULL;
	int rc = word != NULL ? fsdir_rename_aside(dir, word, kept, err)
	                      : store_place_remove(dir, "", err);

	return rc == 0 ? rename_place(dir, NEW, "", err) : rc;
}

int store_choose_import(const char *dir, struct rfs_err *err)
{
	int rc = store_place_recover(dir, err);

	if (rc != 0)
		return rc;
	rc = rename_place(dir, STORE_IMPORT_SUFFIX, NEW, err);
	if (!is_no_room(rc))
		return rc;
	/* If only the sync has failed, take the choice back. A crash may still bring it back, complete. */
	if (!has_mark(dir, NEW) || rename_place(dir, NEW, STORE_IMPORT_SUFFIX, NULL) == 0)
		(void)store_place_remove(dir, STORE_IMPORT_SUFFIX, NULL);
	if (has_mark(dir, NEW))
		return set_error(dir, "replace", -EIO, err);
	return rc;
}

int store_switch(const char *dir, struct rfs_err *err)
{
	int rc = rename_place(dir, STORE_IMPORT_SUFFIX, NEW, err);

	return rc == 0 ? finish_switch(dir, err) : rc;
}

int store_locate(const char *dir, enum store_source *source, char path[STORE_PATH_MAX],
                 struct rfs_err *err)
{
	static const struct {
		const char *suffix;
		enum store_source source;
	} places[] = {{NEW, STORE_RECEIVED}, {"", STORE_IN_PLACE}};

	for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
		int rc = store_place_path(dir, places[i].suffix, path, err);

		*source = places[i].source;
		if (rc != 0 || access(path, F_OK) == 0)
			return rc;
		if (errno != ENOENT)
			return set_error(path, "access", -errno, err);
	}
	*source = STORE_MISSING;
	return 0;
}

int store_place_recover(const char *dir, struct rfs_err *err)
{
	char path[STORE_PATH_MAX];
	enum store_source source;
	int rc = store_locate(dir, &source, path, err);

	return rc == 0 && source == STORE_RECEIVED ? finish_switch(dir, err) : rc;
}

static uint64_t bytes_in(const char *dir, const char *suffix)
{
	char path[STORE_PATH_MAX];
	uint64_t bytes = 0;
	struct dirent *d;
	struct stat st;
	DIR *dp;

	if (store_place_path(dir, suffix, path, NULL) != 0 || (dp = opendir(path)) == NULL)
		return 0;
	while ((d = readdir(dp)) != NULL)
		if (fstatat(dirfd(dp), d->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
		    S_ISREG(st.st_mode))
			bytes += (uint64_t)st.st_blocks * 512;
	(void)closedir(dp);
	return bytes;
}

uint64_t store_disk_bytes(const struct store *s)
{
	return s->dir != NULL ? bytes_in(s->dir, "") + bytes_in(s->dir, STORE_IMPORT_SUFFIX) : 0;
}

/* Search for "DIR.WORD-TIME". */
static bool find_renamed(const char *dir, const char *parent, char *path, size_t size)
{
	const char *slash = strrchr(dir, '/'), *name = slash != NULL ? slash + 1 : dir;
	const size_t len = strlen(name);
	DIR *dp = opendir(parent);
	const struct dirent *d;

	while (dp != NULL && path[0] == '\0' && (d = readdir(dp)) != NULL)
		if (strncmp(d->d_name, name, len) == 0 &&
		    fnmatch(".*-*T*Z", d->d_name + len, 0) == 0)
			(void)snprintf(path, size, "%s%s", dir, d->d_name + len);
	if (dp != NULL)
		(void)closedir(dp);
	return path[0] != '\0';
}

void store_find_set_aside(const struct store *s, char *path, size_t size)
{
	char node[PATH_MAX], nodes[PATH_MAX], host[PATH_MAX];

	path[0] = '\0';
	if (s->dir != NULL && fsdir_parent(s->dir, node) == 0 &&
	    !find_renamed(s->dir, node, path, size) && fsdir_parent(node, nodes) == 0 &&
	    !find_renamed(node, nodes, path, size) && fsdir_parent(nodes, host) == 0)
		(void)find_renamed(nodes, host, path, size);
}
