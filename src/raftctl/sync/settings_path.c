#include "settings_path.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../config/path_expand.h"

static char *place_beside(const char *file, const char *path)
{
	const char *slash = strrchr(file, '/');

	if (path[0] == '/' || path[0] == '\0' || slash == NULL)
		return mem_strdup(path);
	return mem_printf("%.*s/%s", (int)(slash - file), file, path);
}

bool settings_path_resolve(const char *file, const char *value, bool is_literal, char **out)
{
	char *path;

	/* If the path exists exactly as written, such as a directory named "a$b", use it without expanding it. */
	*out = place_beside(file, value);
	if (value[0] != '~' && value[0] != '$' && (is_literal || access(*out, F_OK) == 0))
		return true;
	if ((path = path_expand(value)) == NULL)
		return false;
	free(*out);
	*out = place_beside(file, path);
	free(path);
	return true;
}
