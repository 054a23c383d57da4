/* Reads the patterns of --exclude and --exclude-from, and warns about patterns that may not protect the files that the
 * user meant. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../core/shell_words.h"
#include "../keys/mount_path.h"
#include "deploy.h"

#define FILE_BYTES_MAX (1u << 20)
#define BLANKS         " \t"

/* ---- detecting local paths, which users often give by mistake instead of patterns ---- */

/* Returns the part of `path` below the source directory, or NULL if `path` is not below it. Compares
 * inodes, so any path to the source is recognized. */
static const char *part_below_source(const struct deploy *d, const char *path)
{
	const char *below = NULL;
	struct stat source, st;

	if (d->x->is_tar || stat(d->x->path, &source) != 0)
		return NULL;
	for (const char *slash = strchr(path, '/'); slash != NULL && slash[1] != '\0';
	     slash = strchr(slash + 1, '/')) {
		char *dir = mem_strndup(path, (size_t)(slash - path));

		if (stat(dir, &st) == 0 && st.st_dev == source.st_dev && st.st_ino == source.st_ino)
			below = slash + 1;
		free(dir);
	}
	return below;
}

static int refuse_pattern(const struct deploy *d, const char *given, const char *meant)
{
	char *pattern = mem_printf("/%s", meant);
	const int status =
	        ctl_error(d->ctl, CTL_USAGE,
	                  "--exclude %s: patterns are relative to the deployed directory. Write %s",
	                  given, words_quote(pattern).text);

	free(pattern);
	return status;
}

/* Returns what follows "DIR/" at the start of `path`, or NULL if `path` does not begin like that. */
static const char *part_behind(const char *path, const char *dir)
{
	size_t n = strlen(dir);

	n -= n > 0 && dir[n - 1] == '/';
	return strncmp(path, dir, n) == 0 && path[n] == '/' && path[n + 1] != '\0' ? path + n + 1
	                                                                           : NULL;
}

/* Whether the source directory, such as "site", contains its own path again: "site/site". A pattern that begins with
 * "site/" may then be correct, and not a local path. */
static bool repeats_own_path(const struct deploy *d)
{
	char *inner = mem_printf("%s/%s", d->x->path, d->x->path);
	const bool exists = access(inner, F_OK) == 0;

	free(inner);
	return exists;
}

/* Refuse a pattern that is really a local path. That is so if it begins with the path of the source, or if it leads
 * through a raftfs mount into the deployed directory. `pattern` is `given` without a final slash. */
static int refuse_local_path(const struct deploy *d, const char *given, struct fs_str pattern)
{
	const char *meant = repeats_own_path(d) ? NULL : part_behind(given, d->x->path);
	const size_t top = d->x->root_len;
	int status = CTL_DONE;
	struct mount_path p;

	if (mount_path_begin(&p, d->ctl, given) && meant == NULL && pattern.p[0] == '/' &&
	    mount_path_finish(&p, &(struct rfs_err){0}) == 0 &&
	    access_path_is_below(fs_str_of(p.key), fs_str_of(archive_key(d->x))))
		meant = p.key + top + (top > 0);
	if (meant != NULL && strncmp(meant, pattern.p + 1, pattern.len - 1) != 0)
		status = refuse_pattern(d, given, meant);
	mount_path_end(&p);
	return status;
}

/* ---- reading ---- */

/* Check that a pattern is a valid path, and uses no syntax that only other programs support, such as **. Returns the
 * text for the error message, or NULL if the pattern is fine. */
static const char *find_fault(const char *pattern, struct fs_str path)
{
	if (fs_path_check(path) != 0 || strstr(pattern, "**") != NULL ||
	    strstr(pattern, "[:") != NULL || strpbrk(pattern, "\\{") != NULL)
		return "needs a name or a path, whose only special parts are *, ? and [a-z]";
	return NULL;
}

static int add_pattern(struct deploy *d, const char *given, const char *place)
{
	const char *pattern = given + (strncmp(given, "./", 2) == 0), *fault;
	struct fs_str path = fs_str_of(pattern);

	path.len -= path.len > 0 && pattern[path.len - 1] == '/';
	if ((fault = find_fault(pattern, path)) != NULL)
		return ctl_error(d->ctl, CTL_USAGE, "%s %s: '%s'", place, fault, given);
	if (refuse_local_path(d, given, path) != CTL_DONE)
		return CTL_USAGE;
	buf_put(&d->excluded, pattern, strlen(pattern) + 1);
	return d->excluded.len <= DEPLOY_EXCLUDED_BYTES_MAX
	               ? CTL_DONE
	               : ctl_error(d->ctl, CTL_USAGE,
	                           "the patterns of --exclude can have %u bytes together",
	                           DEPLOY_EXCLUDED_BYTES_MAX);
}

/* Add the pattern in one line of --exclude-from. Refuses the special syntax of Git and rsync, and a shell's
 * quotes, because taken literally such a pattern would match nothing. */
static int add_line(struct deploy *d, char *line, const char *place)
{
	size_t len;

	line = words_trim_line(line);
	line += strspn(line, BLANKS);
	for (len = strlen(line); len > 0 && strchr(BLANKS, line[len - 1]) != NULL; len--)
		line[len - 1] = '\0';
	if (len == 0 || line[0] == '#' || line[0] == ';')
		return CTL_DONE;
	if (!text_is_printable(line))
		return ctl_error(d->ctl, CTL_USAGE,
		                 "%s cannot have control characters or invalid UTF-8; use ? for "
		                 "such a byte: '%s'",
		                 place, line);
	if (strchr("!\"'", line[0]) != NULL || (strchr("+-", line[0]) != NULL && line[1] == ' ') ||
	    strstr(line, " #") != NULL || strstr(line, "\xc2\xa0") != NULL)
		return ctl_error(
		        d->ctl, CTL_USAGE,
		        "%s must be one pattern, without quotes, a sign in front, a comment "
		        "behind, or no-break spaces: '%s'",
		        place, line);
	return add_pattern(d, line, place);
}

static int read_whole(struct deploy *d, const char *path, struct buf *text, struct rfs_err *err)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	const int rc = fd >= 0 ? ctl_read_text(d->ctl, fd, FILE_BYTES_MAX, text) : -errno;

	if (fd >= 0)
		(void)close(fd);
	if (rc != 0)
		return rfs_err_set(err, rc, "%s", rfs_strerror(rc));
	return words_check_encoding((const char *)text->data, text->len, err);
}

static int add_file(struct deploy *d, const char *path)
{
	struct rfs_err err = {0};
	struct buf text = {0};
	int status = read_whole(d, path, &text, &err) == 0
	                     ? CTL_DONE
	                     : ctl_error(d->ctl, CTL_USAGE, "--exclude-from %s: %s", path, err.msg);
	char *line = (char *)text.data;

	for (unsigned number = 1; status == CTL_DONE && *line != '\0'; number++) {
		char *end = line + strcspn(line, "\r\n"),
		     *place = mem_printf("%s: line %u", path, number);
		const size_t gap = strncmp(end, "\r\n", 2) == 0 ? 2 : *end != '\0';

		*end = '\0';
		status = add_line(d, line, place);
		line = end + gap;
		free(place);
	}
	buf_free(&text);
	return status;
}

int deploy_take_patterns(struct deploy *d)
{
	const struct ctl_args *args = &d->ctl->args;
	int status = CTL_DONE;
	const char *given;

	buf_put(&d->excluded, ".git", sizeof(".git"));
	for (size_t i = 0;
	     status == CTL_DONE && (given = ctl_args_repeated(args, "exclude", i)) != NULL; i++)
		status = add_pattern(d, given, "--exclude");
	for (size_t i = 0;
	     status == CTL_DONE && (given = ctl_args_repeated(args, "exclude-from", i)) != NULL;
	     i++)
		status = add_file(d, given);
	return status;
}

/* ---- matching ---- */

static bool matches(const char *pattern, struct fs_str path, bool is_dir)
{
	return deploy_excludes((struct fs_str){pattern, (uint32_t)strlen(pattern) + 1}, path,
	                       is_dir, &(uint64_t){0});
}

bool deploy_is_excluded(struct deploy *d, struct fs_str key, bool is_dir)
{
	const uint32_t skipped = d->x->root_len > 0 ? (uint32_t)d->x->root_len + 1 : 0;
	const char *all = (const char *)d->excluded.data;
	bool is_excluded = false;

	for (size_t at = 0; at < d->excluded.len; at += strlen(all + at) + 1)
		if (matches(all + at, (struct fs_str){key.p + skipped, key.len - skipped}, is_dir))
			is_excluded = d->has_matched[at] = true;
	return is_excluded;
}

/* Find a file that matches `pattern` and that the deployment will change. With `only_removed`, find one that it will
 * remove. The pattern is matched against the file's key without its first `skipped` bytes. */
static const struct deploy_name *find_step(const struct deploy *d, const char *pattern,
                                           size_t skipped, bool only_removed)
{
	for (size_t i = 0; i < d->n_steps; i++) {
		const struct deploy_name *name = d->steps[i];

		if (name->depth > d->top->depth &&
		    (!only_removed || name->action == DEPLOY_REMOVE) &&
		    matches(pattern, fs_str_of(name->key + skipped),
		            S_ISDIR(name->old.mode) ||
		                    (!only_removed && S_ISDIR(name->wanted.mode))))
			return name;
	}
	return NULL;
}

/* `pattern` has matched nothing, so guess which name the user meant to protect. Try the pattern as a whole key, and
 * then as a local path. For example, conf/cache is a local path if the source is /srv/conf. Returns a name that matches
 * and that the deployment changes, or NULL. */
static const struct deploy_name *find_meant(const struct deploy *d, const char *pattern,
                                            size_t skipped)
{
	const char *relative = pattern + (pattern[0] == '/');
	const char *rests[] = {part_below_source(d, pattern), part_below_source(d, relative),
	                       d->source != NULL ? part_behind(relative, basename(d->source))
	                                         : NULL};
	const struct deploy_name *name =
	        strchr("*?[", pattern[0]) == NULL ? find_step(d, pattern, 0, false) : NULL;

	for (size_t i = 0; name == NULL && i < sizeof(rests) / sizeof(rests[0]); i++) {
		char *anchored = rests[i] != NULL ? mem_printf("/%s", rests[i]) : NULL;

		name = anchored != NULL ? find_step(d, anchored, skipped, false) : NULL;
		free(anchored);
	}
	return name;
}

/* Report a pattern that has matched nothing. That is no error, because it may be meant for a file that does not exist
 * yet. */
static void report_unmatched(struct deploy *d, const char *pattern)
{
	const size_t skipped = d->x->root_len + (d->x->root_len > 0);
	const struct deploy_name *meant = find_meant(d, pattern, skipped);
	struct buf shown = {0};

	text_put_escaped(&shown, pattern, strlen(pattern));
	buf_put_u8(&shown, '\0');
	(void)json_array_append_new(d->unmatched, json_string((const char *)shown.data));
	buf_free(&shown);
	if (meant != NULL)
		plan_warn(&d->x->plan,
		          "--exclude %s matches nothing, and does not protect %s. Patterns are "
		          "relative to the deployed directory, where that name is /%s",
		          pattern, meant->key, meant->key + skipped);
	else if (!text_is_printable(pattern))
		plan_warn(
		        &d->x->plan,
		        "--exclude %s matches nothing, and has control characters or invalid UTF-8",
		        pattern);
	else
		(void)ctl_error(d->ctl, CTL_DONE, "--exclude %s matches nothing", pattern);
}

int deploy_check_patterns(struct deploy *d)
{
	const char *all = (const char *)d->excluded.data;

	d->unmatched = json_array();
	for (size_t at = sizeof(".git"); at < d->excluded.len; at += strlen(all + at) + 1) {
		/* Patterns are relative to the deployed directory, such as app. But users often write the whole key, as
		 * in `--exclude app/cache`. Fail if the file that they meant would be removed. */
		const struct deploy_name *removed = find_step(d, all + at, 0, true);

		if (removed != NULL)
			return ctl_error(
			        d->ctl, CTL_USAGE,
			        "--exclude would not protect %s, because patterns are relative "
			        "to the deployed directory. Leave out %s/",
			        removed->key, d->top->key);
		if (!d->has_matched[at])
			report_unmatched(d, all + at);
	}
	return CTL_DONE;
}
