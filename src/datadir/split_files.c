/* Reads and writes the files "recovered" and "split". */
#include "split_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include "../base/files.h"
#include "../base/fsdir.h"
#include "../base/log.h"
#include "paths.h"

static int write_numbers(const char *dir, const char *name, const uint64_t *numbers, size_t n,
                         struct rfs_err *err)
{
	char path[DATADIR_PATH_MAX], temporary[PATH_MAX];
	FILE *f = fsdir_new_file(datadir_path(path, dir, name), temporary, err);

	if (f == NULL)
		return err->code;
	for (size_t i = 0; i < n; i++)
		(void)fprintf(f, "%llu%c", ull(numbers[i]), i + 1 < n ? ' ' : '\n');
	return fsdir_finish_file(f, temporary, path, 0, err);
}

static bool read_numbers(const char *dir, const char *name, uint64_t *numbers, size_t n)
{
	char path[DATADIR_PATH_MAX], line[256], *at = line, *end;

	(void)files_read_start(datadir_path(path, dir, name), line, sizeof(line));
	for (size_t i = 0; i < n; i++, at = end) {
		numbers[i] = strtoull(at, &end, 10);
		if (end == at || (*end != ' ' && *end != '\n'))
			return false;
	}
	return true;
}

int split_files_write_recovery(const char *dir, const struct wire_recovery *r, struct rfs_err *err)
{
	const uint64_t v[] = {r->last.index, r->last.term, r->applied};
	char path[DATADIR_PATH_MAX];

	(void)unlink(datadir_path(path, dir, DATADIR_SPLIT));
	return write_numbers(dir, DATADIR_RECOVERED, v, 3, err);
}

struct wire_recovery split_files_read_recovery(const char *dir)
{
	uint64_t v[3];

	if (!read_numbers(dir, DATADIR_RECOVERED, v, 3))
		return (struct wire_recovery){0};
	return (struct wire_recovery){{v[0], v[1]}, v[2]};
}

int split_files_write(const char *dir, const struct split *s, struct rfs_err *err)
{
	const uint64_t v[] = {s->recovered, s->common, s->changes, s->is_partial, s->is_takeover};

	return write_numbers(dir, DATADIR_SPLIT, v, 5, err);
}

struct split split_files_read(const char *dir)
{
	uint64_t v[5];

	if (!read_numbers(dir, DATADIR_SPLIT, v, 5))
		return (struct split){0};
	return (struct split){v[0], v[1], v[2], v[3] != 0, v[4] != 0};
}
