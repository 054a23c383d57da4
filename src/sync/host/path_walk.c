#include "path_walk.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LINKS_MAX 40u

void path_walk_begin(struct path_walk *w, const char *path)
{
	char cwd[PATH_MAX];

	if (path[0] == '/' || getcwd(cwd, sizeof(cwd)) == NULL)
		cwd[0] = '\0';
	*w = (struct path_walk){0};
	(void)snprintf(w->rest, sizeof(w->rest), "%s/%s", cwd, path);
}

static void leave_directory(struct path_walk *w)
{
	char *slash = strrchr(w->path, '/');

	if (slash != NULL)
		*slash = '\0';
}

/* Move the next path component from w->rest to w->path. Returns that component, or NULL. */
static const char *take_name(struct path_walk *w)
{
	const char *name = w->rest + strspn(w->rest, "/");
	const size_t n = strcspn(name, "/"), used = strlen(w->path);

	if (n == 0 || used + 1 + n >= sizeof(w->path))
		return NULL;
	w->path[used] = '/';
	*(char *)mempcpy(w->path + used + 1, name, n) = '\0';
	memmove(w->rest, name + n, strlen(name + n) + 1);
	return w->path + used + 1;
}

static bool follow_link(struct path_walk *w, const char *target, size_t n)
{
	if (++w->n_links > LINKS_MAX || n + strlen(w->rest) >= sizeof(w->rest))
		return false;
	memmove(w->rest + n, w->rest, strlen(w->rest) + 1);
	memcpy(w->rest, target, n);
	leave_directory(w);
	if (target[0] == '/')
		w->path[0] = '\0';
	return true;
}

bool path_walk_next(struct path_walk *w)
{
	char target[PATH_MAX];
	ssize_t n;

	for (const char *name; (name = take_name(w)) != NULL;) {
		if (strcmp(name, ".") == 0) {
			leave_directory(w);
		} else if (strcmp(name, "..") == 0) {
			leave_directory(w);
			leave_directory(w);
		} else if ((n = readlink(w->path, target, sizeof(target))) <= 0) {
			return true;
		} else if (!follow_link(w, target, (size_t)n)) {
			break;
		}
	}
	return false;
}
