/* Reads and writes the file "current-at", which records the time up to which a standby has all changes. */
#include "current_date.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/files.h"
#include "../base/log.h"
#include "paths.h"

#define DIGITS     20
#define LINE_BYTES (DIGITS + 1l)
#define FILE_BYTES (3 * LINE_BYTES)

/* The file is opened without O_TRUNC. The new contents are never shorter than the old ones, so one write replaces them
 * completely. */
void current_date_write(const char *dir, struct clock_moment at)
{
	char path[DATADIR_PATH_MAX], text[FILE_BYTES + 1];
	SCOPED(files_close)
	const int fd = open(datadir_path(path, dir, DATADIR_CURRENT_AT),
	                    O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return;
	(void)snprintf(text, sizeof(text), "%0*llu\n%0*llu\n%0*llu\n", DIGITS, ull(at.date_ms),
	               DIGITS, ull(at.boot_id), DIGITS, ull(at.mono_ms));
	if (write(fd, text, FILE_BYTES) != FILE_BYTES)
		(void)unlink(path);
}

static uint64_t parse_line(const char *line)
{
	return strspn(line, "0123456789") == DIGITS ? strtoull(line, NULL, 10) : 0;
}

struct clock_moment current_date_read(const char *dir)
{
	char path[DATADIR_PATH_MAX], text[FILE_BYTES + 1] = "";
	struct clock_moment at;

	(void)files_read_start(datadir_path(path, dir, DATADIR_CURRENT_AT), text, sizeof(text));
	at = (struct clock_moment){parse_line(text), parse_line(text + LINE_BYTES),
	                           parse_line(text + 2 * LINE_BYTES)};
	return at.date_ms != 0 && at.mono_ms != 0 ? at
	                                          : (struct clock_moment){.date_ms = at.date_ms};
}
