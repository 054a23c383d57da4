/* Reads small files, raises the limit of open files, and waits when no file descriptor is free. */
#include "files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>
#include "log.h"
#include "mem.h"
#include "minmax.h"

#define WAIT_NS         10000000L
#define STORE_SHARE     8
#define STORE_FILES_MIN 20 /* RocksDB needs at least this many open files */
#define STORE_FILES_MAX 256

static struct rlimit at_start;
static bool raised;

void files_close(const int *fd)
{
	const int saved = errno;

	if (*fd >= 0)
		(void)close(*fd);
	errno = saved;
}

ssize_t files_read_start(const char *path, char *text, size_t size)
{
	FILE *f = fopen(path, "re");
	const size_t n = f != NULL ? fread(text, 1, size - 1, f) : 0;
	const int rc = f == NULL || ferror(f) ? -errno : 0;

	if (f != NULL)
		(void)fclose(f);
	text[rc == 0 ? n : 0] = '\0';
	return rc == 0 ? (ssize_t)n : rc;
}

unsigned files_raise_limit(void)
{
	struct rlimit l;

	if (getrlimit(RLIMIT_NOFILE, &l) != 0)
		return 0;
	if (l.rlim_cur < l.rlim_max) {
		const struct rlimit want = {l.rlim_max, l.rlim_max};

		if (setrlimit(RLIMIT_NOFILE, &want) == 0) {
			at_start = l;
			raised = true;
			l = want;
		}
	}
	return l.rlim_cur < UINT_MAX ? (unsigned)l.rlim_cur : UINT_MAX;
}

unsigned files_of_store(void)
{
	struct rlimit l;

	if (getrlimit(RLIMIT_NOFILE, &l) != 0)
		return STORE_FILES_MAX;
	return (unsigned)clamp_u64(STORE_FILES_MIN, l.rlim_cur / STORE_SHARE, STORE_FILES_MAX);
}

void files_restore_limit(pid_t child)
{
	/* Ignore an error: if the child has already ended, it needs no limit. */
	if (raised)
		(void)prlimit(child, RLIMIT_NOFILE, &at_start, NULL);
}

bool files_wait(int error)
{
	static struct log_limit limit;
	const struct timespec wait = {.tv_nsec = WAIT_NS};

	if (error != EMFILE && error != ENFILE)
		return false;
	if (log_limit_allows(&limit, "log messages that say that no more files can be opened"))
		log_warn("cannot open a file until another one is closed: %s",
		         error == EMFILE ? "too many open files in this process (ulimit -n)"
		                         : "too many open files on this machine (fs.file-max)");
	(void)nanosleep(&wait, NULL);
	return true;
}

/* NFS lacks O_TMPFILE, and so does overlayfs in Linux 6.1. */
int files_open_temporary(const char *default_dir)
{
	const char *given = getenv("TMPDIR");
	const char *dir = given != NULL && given[0] != '\0' ? given : default_dir;
	SCOPED(mem_free_text) char *path = mem_printf("%s/raftctl-XXXXXX", dir);
	int fd = open(dir, O_TMPFILE | O_EXCL | O_RDWR | O_CLOEXEC, 0600);

	if (fd < 0 && (fd = mkostemp(path, O_CLOEXEC)) >= 0)
		(void)unlink(path);
	return fd;
}
