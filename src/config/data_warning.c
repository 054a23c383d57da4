#include "data_warning.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "path_expand.h"
#include "paths.h"
#include "slips.h"

static_assert(CONFIG_PATH_MAX == PATH_MAX, "paths.h fills the paths of struct config");

/* Returns the name of a character that was probably pasted into `text` by mistake, or NULL. */
static const char *find_stray_character(const char *text)
{
	if (text[0] == ' ' || text[strlen(text) - 1] == ' ')
		return "a space at its beginning or end";
	return slips_name_lookalike(text);
}

/* Returns why the shell syntax in `text` has no effect, or NULL if there is no such syntax. */
static const char *explain_unexpanded(const char *text)
{
	char *expanded = path_expand(text);
	const char *why = NULL;

	if (expanded == NULL)
		why = "cannot be expanded";
	else if (strcmp(expanded, text) != 0)
		why = "is not expanded, because that name exists";
	free(expanded);
	return why;
}

bool config_data_directory_has_warning(const struct config *cfg, struct rfs_err *warning)
{
	const char *text = cfg->data_directory_text, *stray, *why;
	char as_written[CONFIG_PATH_MAX];

	if (text[0] == '\0' || (text[0] == '/' && access(text, F_OK) == 0))
		return false;
	if ((stray = find_stray_character(text)) != NULL) {
		(void)rfs_err_set(
		        warning, RFS_ECONFIG,
		        "%s: data_directory = \"%s\" contains %s, so it means \"%s\". Write "
		        "out the full path of the data",
		        cfg->path, text, stray, cfg->data_directory);
		return true;
	}
	if (!config_path_as_written(cfg->path, text, as_written) ||
	    strcmp(as_written, cfg->data_directory) != 0 ||
	    (why = explain_unexpanded(text)) == NULL)
		return false;
	(void)rfs_err_set(
	        warning, RFS_ECONFIG,
	        "%s: data_directory = \"%s\" %s, so it means %s. Write out the full path of "
	        "the data",
	        cfg->path, text, why, as_written);
	return true;
}
