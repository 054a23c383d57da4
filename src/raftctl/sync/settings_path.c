#include "settings_path.h"

#include <ctype.h>
#include <fnmatch.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/buf.h"
#include "../../base/mem.h"

/* Patterns that are probably mistakes in a path: command substitutions, wildcards, backslash escapes, systemd's %h,
 * Windows's %NAME%, a leading = or > left over from == or =>, and a trailing comma. */
static const char *const foreign_notations[] = {"*$(*",          "*`*",        "*[*]*",
                                                "*\\\\*",        "%[a-zA-Z]*", "*/%[a-zA-Z]",
                                                "*/%[a-zA-Z]/*", "[=>]*",      "*,"};

/* Look up an environment variable. If $HOME or $USER is not set, as in a system service, take its value from the passwd
 * entry of the current user. */
static const char *get_variable(const char *name)
{
	const char *value = getenv(name); // NOLINT(concurrency-mt-unsafe)
	const struct passwd *pw;

	if (value != NULL && value[0] != '\0')
		return value;
	pw = getpwuid(geteuid()); // NOLINT(concurrency-mt-unsafe)
	if (pw != NULL && strcmp(name, "HOME") == 0)
		return pw->pw_dir;
	return pw != NULL && strcmp(name, "USER") == 0 ? pw->pw_name : NULL;
}

static const char *get_home(const char *user)
{
	const struct passwd *pw;

	if (user[0] == '\0')
		return get_variable("HOME");
	pw = getpwnam(user); // NOLINT(concurrency-mt-unsafe)
	return pw != NULL ? pw->pw_dir : NULL;
}

/* The length of the $NAME or ${NAME} at `p`, or 0. */
static size_t measure_variable(const char *p)
{
	size_t n = 1;

	if (p[0] != '$' || isdigit((unsigned char)p[1]))
		return 0;
	if (p[1] == '{')
		return strcspn(p, "}") + (strchr(p, '}') != NULL);
	while (isalnum((unsigned char)p[n]) || p[n] == '_')
		n++;
	return n > 1 ? n : 0;
}

static bool put_expansion(struct buf *path, const char *p, int n)
{
	const int braces = p[1] == '{' && p[n - 1] == '}';
	char *name = mem_printf("%.*s", n - 1 - 2 * braces, p + 1 + braces);
	const char *value = p[0] == '~' ? get_home(name) : get_variable(name);

	free(name);
	if (value != NULL)
		buf_put(path, value, strlen(value));
	return value != NULL;
}

static bool expand_path(const char *value, struct buf *path)
{
	for (size_t i = 0; i < sizeof(foreign_notations) / sizeof(foreign_notations[0]); i++)
		if (fnmatch(foreign_notations[i], value, 0) == 0)
			return false;
	for (const char *p = value; *p != '\0';) {
		const size_t n = p == value && *p == '~' ? strcspn(p, "/") : measure_variable(p);

		if (n == 0)
			buf_put(path, p++, 1);
		else if (!put_expansion(path, p, (int)n))
			return false;
		p += n;
	}
	buf_put_u8(path, 0);
	return true;
}

static char *place_beside(const char *file, const char *path)
{
	const char *slash = strrchr(file, '/');

	if (path[0] == '/' || path[0] == '\0' || slash == NULL)
		return mem_strdup(path);
	return mem_printf("%.*s/%s", (int)(slash - file), file, path);
}

bool settings_path_resolve(const char *file, const char *value, bool is_literal, char **out)
{
	struct buf path = {0};
	bool is_expanded;

	/* If the path exists exactly as written, such as a directory named "a$b", use it without expanding it. */
	*out = place_beside(file, value);
	if (value[0] != '~' && value[0] != '$' && (is_literal || access(*out, F_OK) == 0))
		return true;
	is_expanded = expand_path(value, &path);
	if (is_expanded) {
		free(*out);
		*out = place_beside(file, (const char *)path.data);
	}
	buf_free(&path);
	return is_expanded;
}
