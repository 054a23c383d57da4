/* Parses the lines of /proc/PID/mountinfo into a table. */
#include "mountinfo.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "buf.h"
#include "files.h"

/* Decode a field in place. The kernel writes spaces and a few other bytes as octal \ooo. */
static void unescape(char *text)
{
	char *out = text;

	while (*text != '\0') {
		if (text[0] == '\\' && strspn(text + 1, "01234567") >= 3) {
			*out++ = (char)((text[1] - '0') * 64 + (text[2] - '0') * 8 + text[3] - '0');
			text += 4;
		} else {
			*out++ = *text++;
		}
	}
	*out = '\0';
}

/* Split `n` space-separated fields off the beginning of `text`. Returns the rest of the text, or NULL if there is
 * none. */
static char *take_fields(char *text, char **const *fields, size_t n)
{
	for (size_t i = 0; i < n && text != NULL; i++) {
		*fields[i] = strsep(&text, " ");
		unescape(*fields[i]);
	}
	return text;
}

static bool read_row(FILE *f, struct mountinfo_row *row)
{
	char **const first[] = {&row->id, &row->parent_id, &row->device, &row->root, &row->path};
	char **const last[] = {&row->type, &row->source};
	size_t size = 0;
	char *rest;

	row->line = NULL;
	rest = getline(&row->line, &size, f) > 0 ? take_fields(row->line, first, 5) : NULL;
	row->flags = rest;
	rest = rest != NULL ? strstr(rest, " - ") : NULL;
	row->options = rest != NULL ? take_fields(rest + 3, last, 2) : NULL;
	if (row->options != NULL) {
		row->flags[strcspn(row->flags, " ")] = '\0';
		row->options[strcspn(row->options, "\n")] = '\0';
		return true;
	}
	free(row->line);
	return false;
}

struct mountinfo mountinfo_read(FILE *f)
{
	struct mountinfo_row row;
	struct buf rows = {0};

	while (f != NULL && read_row(f, &row))
		buf_put(&rows, &row, sizeof(row));
	return (struct mountinfo){(struct mountinfo_row *)rows.data, rows.len / sizeof(row)};
}

struct mountinfo mountinfo_read_own(void)
{
	FILE *f = fopen("/proc/self/mountinfo", "re");
	const struct mountinfo table = mountinfo_read(f);

	if (f != NULL)
		(void)fclose(f);
	return table;
}

const struct mountinfo_row *mountinfo_find(const struct mountinfo *table, int id)
{
	for (size_t i = 0; i < table->n; i++)
		if (strtol(table->rows[i].id, NULL, 10) == id)
			return &table->rows[i];
	return NULL;
}

const struct mountinfo_row *mountinfo_find_path(const struct mountinfo *table, const char *path)
{
	const int fd = open(path, O_PATH | O_CLOEXEC);
	char name[64], text[256];
	const char *id;

	if (fd < 0)
		return NULL;
	/* Read the mount id from fdinfo, because statx(2) returns it only on Linux 5.8 and later. */
	(void)snprintf(name, sizeof(name), "/proc/self/fdinfo/%d", fd);
	(void)files_read_start(name, text, sizeof(text));
	(void)close(fd);
	id = strstr(text, "mnt_id:");
	return id != NULL ? mountinfo_find(table, (int)strtol(id + strlen("mnt_id:"), NULL, 10))
	                  : NULL;
}

void mountinfo_free(struct mountinfo *table)
{
	while (table->n > 0)
		free(table->rows[--table->n].line);
	free(table->rows);
}
