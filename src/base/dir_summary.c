/* Lists the first few entries of a directory in alphabetical order, and counts the remaining ones. */
#include "dir_summary.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include "buf.h"
#include "text.h"

#define NAMES_MAX 5

static int is_real_entry(const struct dirent *e)
{
	return strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
}

bool dir_summary_read(int dir_fd, const char *path, char summary[DIR_SUMMARY_BYTES])
{
	struct dirent **entries = NULL;
	const int n = scandirat(dir_fd, path, &entries, is_real_entry, alphasort);
	SCOPED(buf_free) struct buf text = {0};

	for (int i = 0; i < n && i < NAMES_MAX; i++) {
		if (i > 0)
			buf_printf(&text, ", ");
		text_put_printable(&text, entries[i]->d_name, strlen(entries[i]->d_name));
	}
	if (n > NAMES_MAX)
		buf_printf(&text, " and %d more", n - NAMES_MAX);
	buf_put_u8(&text, 0);
	(void)snprintf(summary, DIR_SUMMARY_BYTES, "%s", (const char *)text.data);
	for (int i = 0; i < n; i++)
		free(entries[i]);
	free(entries);
	return n > 0;
}
