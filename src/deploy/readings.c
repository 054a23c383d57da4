/* Guesses what a mistaken --exclude pattern means. Patterns are relative to the deployed directory, but users also
 * write a local path or a full path in the cluster, and a script may add a stray CR or space. Each corrected form of a
 * pattern is called a *reading*. If a pattern matches nothing as written, its readings are used instead.
 *
 * To find out which patterns match, this file walks the source and the target before the deployment does. That walk
 * reads only file names, because a file that is meant to be excluded may be unreadable or very large. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/mem.h"
#include "../cluster/dirs.h"
#include "../cluster/local/mount_path.h"
#include "deploy.h"

#define STRAY " \t\r\n"

/* One guess at what the user meant by an --exclude pattern. `text` is the corrected pattern. */
struct reading {
	size_t of; /* the offset of the user's original pattern in deploy.excluded */
	char *text;
	/* Always apply the pattern `text`. If false, apply it only if it matches a file and the user's original pattern
	 * matches none. */
	bool is_sure;
	bool has_matched;
};

/* ---- finding what else an --exclude pattern could mean (its readings) ---- */

/* Returns the part of the local path `path` below the deployment's source directory, or NULL if `path` is not below
 * that directory. Compares inodes, so `path` may also reach the source directory through a symbolic link. */
static const char *part_below_source(const struct deploy *d, const char *path)
{
	const char *below = NULL;
	struct stat source, st;

	if (d->x->is_tar || stat(d->x->path, &source) != 0)
		return NULL;
	for (const char *slash = strchr(path, '/'); slash != NULL && slash[1] != '\0';
	     slash = strchr(slash + 1, '/')) {
		SCOPED(mem_free_text) char *dir = mem_strndup(path, (size_t)(slash - path));

		if (stat(dir, &st) == 0 && st.st_dev == source.st_dev && st.st_ino == source.st_ino)
			below = slash + 1;
	}
	return below;
}

/* If `path` is `dir` + "/" + REST, and REST is not empty, returns REST. Otherwise returns NULL. */
static const char *part_behind(const char *path, const char *dir)
{
	size_t n = strlen(dir);

	n -= n > 0 && dir[n - 1] == '/';
	return strncmp(path, dir, n) == 0 && path[n] == '/' && path[n + 1] != '\0' ? path + n + 1
	                                                                           : NULL;
}

/* Whether the source directory contains an entry with its own path: for the source "site", whether site/site exists. If
 * so, `--exclude site/x` may really mean the local file site/site/x. Otherwise the user probably means the local file
 * site/x. */
static bool repeats_own_path(const struct deploy *d)
{
	SCOPED(mem_free_text) char *inner = mem_printf("%s/%s", d->x->path, d->x->path);

	return access(inner, F_OK) == 0;
}

/* Returns `path` with its longest existing directory prefix resolved by realpath(3), or NULL if no prefix exists. The
 * caller frees the result. */
static char *resolve_start(const char *path)
{
	char *dir = mem_strdup(path), *whole = NULL, real[PATH_MAX];

	for (char *slash; whole == NULL && (slash = strrchr(dir, '/')) != NULL;) {
		const char *rest = path + (slash - dir);

		*slash = '\0';
		if (rest[1] != '\0' && realpath(dir, real) != NULL)
			whole = mem_printf("%s%s", real, rest);
	}
	free(dir);
	return whole;
}

/* Record `text` as another possible meaning (a reading) of the --exclude pattern that is being parsed. Ignores `text`
 * if it is an invalid pattern or a duplicate. Takes ownership of `text`. */
static void add_reading(struct deploy *d, char *text, bool is_sure)
{
	bool is_new = deploy_is_pattern(text);

	for (size_t i = d->n_readings; is_new && i-- > 0 && d->readings[i].of == d->excluded.len;)
		is_new = strcmp(d->readings[i].text, text) != 0;
	if (!is_new) {
		free(text);
		return;
	}
	d->readings =
	        mem_grow(d->readings, &d->cap_readings, d->n_readings + 1, sizeof(*d->readings));
	d->readings[d->n_readings++] =
	        (struct reading){.of = d->excluded.len, .text = text, .is_sure = is_sure};
}

/* If `path` contains "[", the user may mean a literal bracket in a file name, and not a wildcard. So record `prefix` +
 * `path`, with each "[" escaped, as another possible meaning of the --exclude pattern. */
static void add_literal(struct deploy *d, const char *prefix, const char *path)
{
	SCOPED(buf_free) struct buf text = {0};

	if (strchr(path, '[') == NULL)
		return;
	for (; *path != '\0'; path++)
		buf_printf(&text, "%c%s", *path, *path == '[' ? "[]" : "");
	add_reading(d, mem_printf("%s%s", prefix, (const char *)text.data), false);
}

/* Record "/`path`", a pattern anchored at the deployed directory, as another possible meaning of the --exclude pattern.
 * Does nothing if `path` is NULL. */
static void add_path(struct deploy *d, const char *path, bool is_sure)
{
	if (path == NULL)
		return;
	add_reading(d, mem_printf("/%s", path), is_sure);
	add_literal(d, "/", path);
}

static void add_path_in_mount(struct deploy *d, const char *path, bool is_as_given)
{
	const size_t top = d->x->root_len;
	struct mount_path p;

	if (mount_path_begin(&p, d->cluster, path) &&
	    mount_path_finish(&p, &(struct rfs_err){0}) == 0 &&
	    access_path_is_below(fs_str_of(p.key), fs_str_of(archive_key(d->x))))
		add_path(d, p.key + top + (top > 0), is_as_given && path[0] == '/');
	mount_path_end(&p);
}

/* Record everything that the user could have meant by `--exclude path`. `is_as_given` is false if `path` has been
 * tidied, for example by trimming whitespace. Returns whether `path` is a path on this host that leads into the source
 * directory, or through a raftfs mount into the target directory. */
static bool add_spelling(struct deploy *d, const char *path, bool is_as_given)
{
	const size_t n_before = d->n_readings;
	char *resolved = resolve_start(path);
	const char *pattern = path + (strncmp(path, "./", 2) == 0),
	           *relative = pattern + (pattern[0] == '/');
	bool is_local;

	add_path(d, part_behind(path, d->x->path), is_as_given && !repeats_own_path(d));
	add_path(d, part_below_source(d, path), false);
	add_path(d, part_below_source(d, relative), false);
	if (resolved != NULL) {
		add_path(d, part_below_source(d, resolved), false);
		add_path_in_mount(d, path, is_as_given);
	}
	is_local = d->n_readings > n_before;
	if (d->source != NULL)
		add_path(d, part_behind(relative, basename(d->source)), false);
	add_path(d, part_behind(relative, archive_key(d->x)), false);
	add_literal(d, "", pattern);
	if (!is_as_given)
		add_reading(d, mem_strdup(pattern), false);
	free(resolved);
	return is_local;
}

/* Returns `given` with surrounding whitespace trimmed and "~/" expanded. The caller frees the result. */
static char *tidy_pattern(const char *given)
{
	const char *start = given + strspn(given, STRAY), *home = getenv("HOME");
	int len = (int)strlen(start);

	while (len > 0 && strchr(STRAY, start[len - 1]) != NULL)
		len--;
	if (home != NULL && strncmp(start, "~/", 2) == 0)
		return mem_printf("%s%.*s", home, len - 1, start + 1);
	return mem_strndup(start, (size_t)len);
}

/* Record the other possible interpretations of the pattern `given`. Call this before the pattern is appended to
 * d->excluded. Returns whether `given` is a local path that leads into the source or the target. */
static bool add_readings(struct deploy *d, const char *given)
{
	char *path = tidy_pattern(given);
	const size_t len = strlen(path);
	const bool is_tidy = strcmp(path, given) == 0;
	bool is_local = len > 0 && add_spelling(d, path, is_tidy);

	if (!is_tidy) /* also try `given` unchanged: its whitespace may be part of a file name */
		is_local |= add_spelling(d, given, false);
	free(path);
	return is_local;
}

int deploy_add_pattern(struct deploy *d, const char *given, const char *place)
{
	const char *pattern = given + (strncmp(given, "./", 2) == 0);

	if (!add_readings(d, given) && !deploy_is_pattern(pattern))
		return failure_set(
		        &d->x->failure, RFS_ECONFIG,
		        "%s must be a file name or a path, and may use only the wildcards "
		        "*, ? and [a-z]. This pattern is invalid: '%s'",
		        place, given);
	buf_put(&d->excluded, pattern, strlen(pattern) + 1);
	if (pattern != given)
		buf_put(&d->dotted, given, strlen(given) + 1);
	return deploy_check_patterns_fit(d);
}

/* ---- testing the possible meanings of --exclude patterns against all file names ---- */

/* Test `key` against each guessed meaning of the --exclude patterns, and set `has_matched` in those that match. Returns
 * whether a pattern, as the user wrote it, excludes `key`. */
static bool try_name(struct deploy *d, struct fs_str key, bool is_dir)
{
	const uint32_t skipped = (uint32_t)d->x->root_len + (d->x->root_len > 0);
	const struct fs_str path = {key.p + skipped, key.len - skipped};

	for (struct reading *r = d->readings; r < d->readings + d->n_readings; r++)
		r->has_matched |= deploy_matches(r->text, path, is_dir);
	return deploy_is_excluded(d, key, is_dir);
}

static int try_target(struct deploy *d, const char *dir, uint64_t ino, unsigned depth)
{
	SCOPED(dir_list_free) struct dir_list list = {0};
	int rc = depth <= DEPLOY_DEPTH_MAX ? cluster_list_dir(d->cluster, ino, &list) : 0;

	for (size_t i = 0; rc == 0 && i < list.n; i++) {
		const struct dir_entry *e = &list.at[i];
		SCOPED(mem_free_text)
		char *key = mem_printf("%s%s%s", dir, depth > 0 ? "/" : "", e->name);

		deploy_list_next_ahead(d, dir, &list, i);
		if (!try_name(d, fs_str_of(key), S_ISDIR(e->attr.mode)) && S_ISDIR(e->attr.mode))
			rc = try_target(d, key, e->attr.ino, depth + 1);
	}
	return rc == -EACCES || cluster_is_gone(d->cluster, rc) ? 0 : rc;
}

/* Call try_name() for `e`, a file or directory of the deployment's source, to find out which corrected --exclude
 * patterns (struct reading) match it. Returns true if the walk must not descend into `e`. The walk descends only into
 * readable local directories that are not excluded. During the call, the process's working directory is the parent of
 * `e`. */
static bool try_entry(void *deploy, struct archive_entry *e)
{
	struct deploy *d = deploy;

	return deploy_any_level(d, e, try_name) || d->x->is_tar ||
	       archive_entry_filetype(e) != AE_IFDIR ||
	       faccessat(AT_FDCWD, basename(archive_entry_pathname(e)), R_OK | X_OK, AT_EACCESS) !=
	               0;
}

static int ignore_entry(void *, struct archive_entry *, int)
{
	return 0;
}

/* Read the pipe `fd` into an in-memory file, and make `fd` refer to that file, so that the data can be read twice. No
 * disk file is used, because the data may contain secrets. */
static int keep_pipe(struct deploy *d, int fd)
{
	const int copy = value_memory_file(NULL, 0);
	char piece[65536];
	ssize_t n = copy < 0 ? copy : 1;

	for (off_t at = 0; n > 0 && (n = archive_read_input(d->x, fd, piece, sizeof(piece))) > 0;
	     at += n)
		if (pwrite(copy, piece, (size_t)n, at) != n)
			n = -ENOMEM;
	if (n == 0 && dup3(copy, fd, O_CLOEXEC) < 0)
		n = -errno;
	if (copy >= 0)
		(void)close(copy);
	return n == 0 ? 0
	              : failure_set(&d->x->failure, -EINVAL, "%s: %s", d->x->path,
	                            rfs_strerror((int)n));
}

static int try_source(struct deploy *d, int fd)
{
	const struct archive_importer names = {
	        .add = ignore_entry, .skips = try_entry, .ctx = d, .bytes_max = DEPLOY_BYTES_MAX};
	const off_t start = lseek(fd, 0, SEEK_CUR);
	int status = start < 0 && d->x->is_tar && !isatty(fd) ? keep_pipe(d, fd) : 0;

	if (status == 0)
		status = archive_read_source(d->x, &names, fd);
	(void)lseek(fd, start > 0 ? start : 0, SEEK_SET);
	return status;
}

/* ---- choosing between an --exclude pattern as written and its guessed meanings ---- */

/* Decide what the --exclude pattern at offset `at` in d->excluded means, and append the result to `chosen`: the pattern
 * as written, its corrected forms from d->readings, or both. */
static void put_meaning(const struct deploy *d, size_t at, struct buf *chosen)
{
	const char *pattern = (const char *)d->excluded.data + at;
	const size_t len = chosen->len;

	for (const struct reading *r = d->readings; r < d->readings + d->n_readings; r++) {
		if (r->of != at || strcmp(r->text, pattern) == 0 ||
		    (!r->is_sure && (d->has_matched[at] || !r->has_matched)))
			continue;
		dialog_warn(d->x->plan.user.dialog,
		            "--exclude %s is %sinterpreted as %s in the deployed directory",
		            deploy_as_typed(d, pattern), d->has_matched[at] ? "also " : "",
		            r->text);
		buf_put(chosen, r->text, strlen(r->text) + 1);
	}
	if (chosen->len == len || d->has_matched[at])
		buf_put(chosen, pattern, strlen(pattern) + 1);
}

int deploy_choose_readings(struct deploy *d, int fd)
{
	const uint64_t top = deploy_old(d->top)->ino;
	struct buf chosen = {0};
	int rc, status;

	if (d->n_readings == 0)
		return 0;
	if ((status = try_source(d, fd)) != 0)
		return status;
	if (top != 0 && (rc = try_target(d, d->top->key, top, d->top->depth)) != 0)
		return deploy_failed(d, d->top, rc);
	for (size_t at = 0; at < d->excluded.len;
	     at += strlen((const char *)d->excluded.data + at) + 1)
		put_meaning(d, at, &chosen);
	buf_free(&d->excluded);
	d->excluded = chosen;
	memset(d->has_matched, 0, sizeof(d->has_matched));
	return deploy_check_patterns_fit(d);
}

void deploy_free_readings(struct deploy *d)
{
	while (d->n_readings > 0)
		free(d->readings[--d->n_readings].text);
	free(d->readings);
	buf_free(&d->dotted);
}
