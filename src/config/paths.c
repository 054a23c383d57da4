#include "paths.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/crc.h"
#include "../base/mem.h"
#include "path_expand.h"

#define PIN_PREFIX ".raftfs-data-"

static int measure_folder(const char *file)
{
	return (int)(strrchr(file, '/') - file);
}

bool config_path_as_written(const char *file, const char *text, char out[PATH_MAX])
{
	const int folder = measure_folder(file);
	int n;

	while (strncmp(text, "./", 2) == 0)
		text += 2 + strspn(text + 2, "/");
	if (text[0] == '/')
		n = snprintf(out, PATH_MAX, "%s", text);
	else if (strcmp(text, ".") == 0 && folder > 0)
		n = snprintf(out, PATH_MAX, "%.*s", folder, file);
	else
		n = snprintf(out, PATH_MAX, "%.*s/%s", folder, file, text);
	return n < PATH_MAX;
}

bool config_path_resolve(const char *file, const char *text, char out[PATH_MAX])
{
	SCOPED(mem_free_text) char *folder = mem_strndup(file, (size_t)measure_folder(file));
	char *path = path_expand_unless_exists(folder, text);
	const bool fits = config_path_as_written(file, path, out);

	free(path);
	return fits;
}

bool config_path_of_pin(const char *file, const char *text, char out[PATH_MAX])
{
	return snprintf(out, PATH_MAX, "%.*s/" PIN_PREFIX "%08" PRIx32, measure_folder(file), file,
	                crc32c(0, text, strlen(text))) < PATH_MAX;
}

bool config_path_resolve_pinned(const char *file, const char *text, char out[PATH_MAX])
{
	char pin[PATH_MAX], target[PATH_MAX] = "";

	if (strpbrk(text, "~$") != NULL && config_path_of_pin(file, text, pin) &&
	    readlink(pin, target, sizeof(target) - 1) > 0)
		return config_path_as_written(file, target, out);
	return config_path_resolve(file, text, out);
}
