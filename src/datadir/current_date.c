/* Reads and writes the file "current-at". */
#include "current_date.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/files.h"
#include "../base/log.h"
#include "paths.h"

#define DIGITS 20

/* The length never changes, so one write replaces the date. */
void current_date_write(const char *dir, uint64_t date_ms)
{
	char path[DATADIR_PATH_MAX], line[DIGITS + 2];
	const int fd = open(datadir_path(path, dir, DATADIR_CURRENT_AT),
	                    O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return;
	(void)snprintf(line, sizeof(line), "%0*llu\n", DIGITS, ull(date_ms));
	if (write(fd, line, DIGITS + 1) != DIGITS + 1)
		(void)unlink(path);
	(void)close(fd);
}

uint64_t current_date_read(const char *dir)
{
	char path[DATADIR_PATH_MAX], line[DIGITS + 2];

	(void)files_read_start(datadir_path(path, dir, DATADIR_CURRENT_AT), line, sizeof(line));
	return strspn(line, "0123456789") == DIGITS ? strtoull(line, NULL, 10) : 0;
}
