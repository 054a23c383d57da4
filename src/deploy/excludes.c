/* Reads the patterns of --exclude and --exclude-from. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/mem.h"
#include "../sync/board.h"
#include "../raftctl/core/shell_words.h"
#include "deploy.h"

#define FILE_BYTES_MAX (1u << 20)
#define BLANKS         " \t"

static int add_pattern(struct deploy *d, const char *given, const char *place)
{
	const char *pattern = given + (strncmp(given, "./", 2) == 0);

	if (!deploy_add_readings(d, given) && !deploy_is_pattern(pattern))
		return ctl_error(d->ctl, CTL_USAGE,
		                 "%s must be a file name or a path, and may use only the wildcards "
		                 "*, ? and [a-z]. This pattern is invalid: '%s'",
		                 place, given);
	buf_put(&d->excluded, pattern, strlen(pattern) + 1);
	if (pattern != given)
		buf_put(&d->dotted, given, strlen(given) + 1);
	return deploy_check_patterns_fit(d);
}

/* Add the pattern in one line of an --exclude-from file. Refuses a line with shell quotes, or with Git's or rsync's
 * special syntax such as "!name" or "- name". Those characters would be taken literally, so the pattern would match
 * nothing. */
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
		                 "%s has the pattern '%s', which contains a control character or "
		                 "invalid UTF-8. Replace each such byte with the wildcard '?'",
		                 place, line);
	if (strchr("!\"'", line[0]) != NULL || (strchr("+-", line[0]) != NULL && line[1] == ' ') ||
	    strstr(line, " #") != NULL || strstr(line, "\xc2\xa0") != NULL)
		return ctl_error(d->ctl, CTL_USAGE,
		                 "%s must contain only a pattern. Remove any quotes, trailing "
		                 "comment, no-break "
		                 "space, or unsupported prefix (!, + or -) from the line '%s'",
		                 place, line);
	return add_pattern(d, line, place);
}

static int read_whole(struct deploy *d, const char *path, struct buf *text, struct rfs_err *err)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	const int rc = fd >= 0 ? connection_read_text(d->ctl->connection, fd, FILE_BYTES_MAX, text)
	                       : -errno;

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
	if (d->x->root_len == 0)
		buf_put(&d->excluded, "/" SYNC_BOARDS "/", sizeof("/" SYNC_BOARDS "/"));
	d->builtin_bytes = d->excluded.len;
	for (size_t i = 0;
	     status == CTL_DONE && (given = ctl_args_repeated(args, OPT_EXCLUDE, i)) != NULL; i++)
		status = add_pattern(d, given, "--exclude");
	for (size_t i = 0;
	     status == CTL_DONE && (given = ctl_args_repeated(args, OPT_EXCLUDE_FROM, i)) != NULL;
	     i++)
		status = add_file(d, given);
	return status;
}
