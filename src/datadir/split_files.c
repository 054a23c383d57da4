#include "split_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/files.h"
#include "../base/fsdir.h"
#include "../base/log.h"

static int write_line(const char *dir, const char *name, const char *line, struct rfs_err *err)
{
	char path[DATADIR_PATH_MAX], temporary[PATH_MAX];
	FILE *f = fsdir_new_file(datadir_path(path, dir, name), temporary, err);

	if (f == NULL)
		return err->code;
	(void)fprintf(f, "%s\n", line);
	return fsdir_finish_file(f, temporary, path, 0, err);
}

int split_files_write_recovery(const char *dir, const struct wire_recovery *r, struct rfs_err *err)
{
	char line[64];

	(void)snprintf(line, sizeof(line), "%llu %llu %llu", ull(r->last.index), ull(r->last.term),
	               ull(r->applied));
	return write_line(dir, DATADIR_RECOVERED, line, err);
}

struct wire_recovery split_files_read_recovery(const char *dir)
{
	char path[DATADIR_PATH_MAX], line[256], *at = line, *end;
	uint64_t v[3];

	(void)files_read_start(datadir_path(path, dir, DATADIR_RECOVERED), line, sizeof(line));
	for (size_t i = 0; i < 3; i++, at = end) {
		v[i] = strtoull(at, &end, 10);
		if (end == at || (*end != ' ' && *end != '\n'))
			return (struct wire_recovery){0};
	}
	return (struct wire_recovery){{v[0], v[1]}, v[2]};
}

int split_files_ask_to_yield(const char *dir, const char *address, struct rfs_err *err)
{
	return write_line(dir, DATADIR_YIELD_TO, address, err);
}

void split_files_cancel_yield(const char *dir)
{
	char path[DATADIR_PATH_MAX];

	(void)unlink(datadir_path(path, dir, DATADIR_YIELD_TO));
}

void split_files_read_yield(const char *dir, char address[WIRE_TEXT_MAX])
{
	char path[DATADIR_PATH_MAX];

	(void)files_read_start(datadir_path(path, dir, DATADIR_YIELD_TO), address, WIRE_TEXT_MAX);
	address[strcspn(address, "\n")] = '\0';
}
