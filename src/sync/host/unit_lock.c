#include "unit_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>
#include "../../base/mem.h"

void unit_lock_open(struct unit_lock *l, const char *id)
{
	// NOLINTNEXTLINE(concurrency-mt-unsafe)
	const char *dir = geteuid() == 0 ? "/run" : getenv("XDG_RUNTIME_DIR");
	char *path;

	if (l->is_open || id[0] == '\0' || dir == NULL)
		return;
	path = mem_printf("%s/raftctl-sync.%s.lock", dir, id);
	l->fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	l->is_open = l->fd >= 0;
	free(path);
}

void unit_lock_close(struct unit_lock *l)
{
	if (l->is_open)
		(void)close(l->fd);
	l->is_open = false;
}

bool unit_lock_try(const struct unit_lock *l)
{
	return !l->is_open || flock(l->fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

void unit_lock_release(const struct unit_lock *l)
{
	if (l->is_open)
		(void)flock(l->fd, LOCK_UN);
}

void unit_lock_note_reload(const struct unit_lock *l, const char *dir)
{
	if (l->is_open)
		(void)!pwrite(l->fd, dir, strlen(dir) + 1, 0);
}

bool unit_lock_was_last(const struct unit_lock *l, const char *dir)
{
	char last[PATH_MAX + 1] = "";

	return !l->is_open || pread(l->fd, last, PATH_MAX, 0) <= 0 || strcmp(last, dir) == 0;
}
