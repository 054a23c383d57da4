/* Reads the patterns of --exclude and --exclude-from, and reports those that match nothing. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../core/shell_words.h"
#include "deploy.h"

#define FILE_BYTES_MAX (1u << 20)
#define BLANKS         " \t"

/* ---- reading ---- */

bool deploy_is_pattern(const char *text)
{
	struct fs_str path = fs_str_of(text);

	path.len -= path.len > 0 && text[path.len - 1] == '/';
	return fs_path_check(path) == 0 && strstr(text, "**") == NULL &&
	       strstr(text, "[:") == NULL && strpbrk(text, "\\{") == NULL;
}

int deploy_check_patterns_fit(const struct deploy *d)
{
	return d->excluded.len <= DEPLOY_EXCLUDED_BYTES_MAX
	               ? CTL_DONE
	               : ctl_error(d->ctl, CTL_USAGE,
	                           "the patterns of --exclude can have %u bytes together",
	                           DEPLOY_EXCLUDED_BYTES_MAX);
}

const char *deploy_as_typed(const struct deploy *d, const char *pattern)
{
	const char *all = (const char *)d->dotted.data;

	for (size_t at = 0; at < d->dotted.len; at += strlen(all + at) + 1)
		if (strcmp(all + at + 1, pattern) == 0)
			return all + at;
	return pattern;
}

static int add_pattern(struct deploy *d, const char *given, const char *place)
{
	const char *pattern = given + (strncmp(given, "./", 2) == 0);

	if (!deploy_add_readings(d, given) && !deploy_is_pattern(pattern))
		return ctl_error(d->ctl, CTL_USAGE,
		                 "%s needs a name or a path, whose only special parts are *, ? and "
		                 "[a-z]: '%s'",
		                 place, given);
	buf_put(&d->excluded, pattern, strlen(pattern) + 1);
	if (pattern != given)
		buf_put(&d->dotted, given, strlen(given) + 1);
	return deploy_check_patterns_fit(d);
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

bool deploy_matches(const char *pattern, struct fs_str path, bool is_dir)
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
		if (deploy_matches(all + at, (struct fs_str){key.p + skipped, key.len - skipped},
		                   is_dir))
			is_excluded = d->has_matched[at] = true;
	return is_excluded;
}

/* Find a file that the deployment removes, and whose whole key matches `pattern`. */
static const struct tree_name *find_removed(const struct deploy *d, const char *pattern)
{
	for (const struct deploy_change *c = d->changes; c < d->changes + d->n_changes; c++)
		if (c->wanted == NULL &&
		    deploy_matches(pattern, fs_str_of(c->old->key), trees_is_dir(c->old)))
			return c->old;
	return NULL;
}

/* Report a pattern that has matched nothing. That is no error, because it may be meant for a file that does not exist
 * yet. */
static void report_unmatched(struct deploy *d, const char *pattern)
{
	struct buf shown = {0};

	text_put_escaped(&shown, pattern, strlen(pattern));
	buf_put_u8(&shown, '\0');
	(void)json_array_append_new(d->unmatched, json_string((const char *)shown.data));
	buf_free(&shown);
	pattern = deploy_as_typed(d, pattern);
	if (!text_is_printable(pattern))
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
		/* In the deployed directory app, `app/cache` may match app/web/app/cache, and still be meant as a whole
		 * key. Fail if that file would be removed. */
		const struct tree_name *removed = find_removed(d, all + at);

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
