/* Reads the patterns of --exclude and --exclude-from. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../core/shell_words.h"
#include "deploying.h"

#define FILE_BYTES_MAX (1u << 20)
#define BLANKS         " \t"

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
		return 0;
	if (!text_is_printable(line))
		return failure_set(&d->x->failure, RFS_ECONFIG,
		                   "%s has the pattern '%s', which contains a control character or "
		                   "invalid UTF-8. Replace each such byte with the wildcard '?'",
		                   place, line);
	if (strchr("!\"'", line[0]) != NULL || (strchr("+-", line[0]) != NULL && line[1] == ' ') ||
	    strstr(line, " #") != NULL || strstr(line, "\xc2\xa0") != NULL)
		return failure_set(&d->x->failure, RFS_ECONFIG,
		                   "%s must contain only a pattern. Remove any quotes, trailing "
		                   "comment, no-break "
		                   "space, or unsupported prefix (!, + or -) from the line '%s'",
		                   place, line);
	return deploy_add_pattern(d, line, place);
}

static int read_whole(struct deploy *d, const char *path, struct buf *text, struct rfs_err *err)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	const int rc =
	        fd >= 0 ? connection_read_text(d->x->connection, fd, FILE_BYTES_MAX, text) : -errno;

	if (fd >= 0)
		(void)close(fd);
	if (rc != 0)
		return rfs_err_set(err, rc, "%s", rfs_strerror(rc));
	return words_check_encoding((const char *)text->data, text->len, err);
}

static int add_file(struct deploy *d, const char *path)
{
	struct rfs_err err = {0};
	SCOPED(buf_free) struct buf text = {0};
	int rc = read_whole(d, path, &text, &err) == 0
	                 ? 0
	                 : failure_set(&d->x->failure, RFS_ECONFIG, "--exclude-from %s: %s", path,
	                               err.msg);
	char *line = (char *)text.data;

	for (unsigned number = 1; rc == 0 && *line != '\0'; number++) {
		char *end = line + strcspn(line, "\r\n"),
		     *place = mem_printf("%s: line %u", path, number);
		const size_t gap = strncmp(end, "\r\n", 2) == 0 ? 2 : *end != '\0';

		*end = '\0';
		rc = add_line(d, line, place);
		line = end + gap;
		free(place);
	}
	return rc;
}

int deploying_take_patterns(const struct ctl *ctl, struct deploy *d)
{
	const struct ctl_args *args = &ctl->args;
	int rc = 0;
	const char *given;

	for (size_t i = 0; rc == 0 && (given = ctl_args_repeated(args, OPT_EXCLUDE, i)) != NULL;
	     i++)
		rc = deploy_add_pattern(d, given, "--exclude");
	for (size_t i = 0;
	     rc == 0 && (given = ctl_args_repeated(args, OPT_EXCLUDE_FROM, i)) != NULL; i++)
		rc = add_file(d, given);
	return rc;
}
