#include "path_expand.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/buf.h"
#include "../base/mem.h"

/* Patterns that are probably mistakes in a path: command substitutions, wildcards, backslash escapes, systemd's %h,
 * Windows's %NAME%, a leading = or > left over from == or =>, and a trailing comma. */
static const char *const foreign_notations[] = {"*$(*",          "*`*",        "*[*]*",
                                                "*\\\\*",        "%[a-zA-Z]*", "*/%[a-zA-Z]",
                                                "*/%[a-zA-Z]/*", "[=>]*",      "*,"};

struct expansion {
	uid_t uid;
	bool trusts_environment; /* for $HOME and $USER */
	struct passwd entry;
	char entry_bytes[16384];
	struct buf path;
};

/* If $HOME or $USER is not set, as in a system service, take its value from the passwd entry of the user. */
static const char *get_variable(struct expansion *e, const char *name)
{
	const bool is_home = strcmp(name, "HOME") == 0;
	const char *value = getenv(name); // NOLINT(concurrency-mt-unsafe)
	struct passwd *pw = NULL;

	if (value != NULL && value[0] == '\0')
		value = NULL;
	if ((!is_home && strcmp(name, "USER") != 0) || (value != NULL && e->trusts_environment))
		return value;
	(void)getpwuid_r(e->uid, &e->entry, e->entry_bytes, sizeof(e->entry_bytes), &pw);
	if (pw == NULL)
		return NULL;
	return is_home ? pw->pw_dir : pw->pw_name;
}

static const char *get_home(struct expansion *e, const char *user)
{
	struct passwd *pw = NULL;

	if (user[0] == '\0')
		return get_variable(e, "HOME");
	(void)getpwnam_r(user, &e->entry, e->entry_bytes, sizeof(e->entry_bytes), &pw);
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

static bool put_expansion(struct expansion *e, const char *p, int n)
{
	const int braces = p[1] == '{' && p[n - 1] == '}';
	SCOPED(mem_free_text) char *name = mem_printf("%.*s", n - 1 - 2 * braces, p + 1 + braces);
	const char *value = p[0] == '~' ? get_home(e, name) : get_variable(e, name);

	if (value != NULL)
		buf_put(&e->path, value, strlen(value));
	return value != NULL;
}

static bool put_path(struct expansion *e, const char *path)
{
	for (size_t i = 0; i < sizeof(foreign_notations) / sizeof(foreign_notations[0]); i++)
		if (fnmatch(foreign_notations[i], path, 0) == 0)
			return false;
	for (const char *p = path; *p != '\0';) {
		const size_t n = p == path && *p == '~' ? strcspn(p, "/") : measure_variable(p);

		if (n == 0)
			buf_put(&e->path, p++, 1);
		else if (!put_expansion(e, p, (int)n))
			return false;
		p += n;
	}
	buf_put_u8(&e->path, 0);
	return true;
}

static char *expand_path(const char *path, uid_t uid, bool trusts_environment)
{
	struct expansion *e = mem_zalloc(sizeof(*e));
	char *expanded;

	e->uid = uid;
	e->trusts_environment = trusts_environment;
	expanded = put_path(e, path) ? mem_strdup((const char *)e->path.data) : NULL;
	buf_free(&e->path);
	free(e);
	return expanded;
}

char *path_expand(const char *path)
{
	return expand_path(path, geteuid(), true);
}

char *path_expand_for(uid_t uid, const char *path)
{
	return expand_path(path, uid, false);
}

/* A name that this user cannot look up counts as existing. */
static bool exists_unexpanded(const char *folder, const char *path)
{
	const size_t sign = path[0] == '~' ? 0 : strcspn(path, "$");
	const int n = (int)(sign + strcspn(path + sign, "/"));
	SCOPED(mem_free_text)
	char *start = mem_printf("%s/%.*s", path[0] == '/' ? "" : folder, n, path);
	struct stat st;

	return lstat(start, &st) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

char *path_expand_unless_exists(const char *folder, const char *path)
{
	const bool has_sign = path[0] == '~' || strchr(path, '$') != NULL;
	char *expanded = has_sign && !exists_unexpanded(folder, path) ? path_expand(path) : NULL;

	return expanded != NULL ? expanded : mem_strdup(path);
}

const char *path_expand_argument(const char *path)
{
	static struct buf kept; /* of char * */
	struct stat st;
	char *expanded;

	if (path[0] != '~' || lstat(path, &st) == 0 || (expanded = path_expand(path)) == NULL)
		return path;
	buf_put(&kept, (const void *)&expanded, sizeof(expanded));
	return expanded;
}
