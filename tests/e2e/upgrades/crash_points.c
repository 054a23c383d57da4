/* A library for LD_PRELOAD that kills a process just before its Nth change of the file system (test_migration.py). N is
 * $CRASH_AT, counted from 1. By default, only renames are counted. If $CRASH_EVERYWHERE is set, the count also includes
 * calls that write, sync, create directories and links, and remove files. */
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <fcntl.h>
#include <unistd.h>

static atomic_long calls;

static void count_call(const char *name)
{
	const char *at = getenv("CRASH_AT");

	if (at == NULL || ++calls != strtol(at, NULL, 10))
		return;
	(void)dprintf(STDERR_FILENO, "crash point %s: %s\n", at, name);
	(void)kill(getpid(), SIGKILL);
}

static void count_minor_call(const char *name)
{
	if (getenv("CRASH_EVERYWHERE") != NULL)
		count_call(name);
}

static void count_write(int fd)
{
	struct stat st;

	if (fd > STDERR_FILENO && fstat(fd, &st) == 0 && S_ISREG(st.st_mode))
		count_minor_call("write");
}

/* The C library's declarations use reserved names for the parameters.
 * NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

int renameat2(int from_dir, const char *from, int to_dir, const char *to, unsigned flags)
{
	count_call(to);
	return (int)syscall(SYS_renameat2, from_dir, from, to_dir, to, flags);
}

int renameat(int from_dir, const char *from, int to_dir, const char *to)
{
	return renameat2(from_dir, from, to_dir, to, 0);
}

int rename(const char *from, const char *to)
{
	return renameat2(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int fsync(int fd)
{
	count_minor_call("fsync");
	return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
	count_minor_call("fdatasync");
	return (int)syscall(SYS_fdatasync, fd);
}

ssize_t write(int fd, const void *bytes, size_t n)
{
	count_write(fd);
	return syscall(SYS_write, fd, bytes, n);
}

ssize_t pwrite(int fd, const void *bytes, size_t n, off_t offset)
{
	count_write(fd);
	return syscall(SYS_pwrite64, fd, bytes, n, offset);
}

int mkdir(const char *path, mode_t mode)
{
	count_minor_call(path);
	return (int)syscall(SYS_mkdirat, AT_FDCWD, path, mode);
}

int link(const char *from, const char *to)
{
	count_minor_call(to);
	return (int)syscall(SYS_linkat, AT_FDCWD, from, AT_FDCWD, to, 0);
}

int unlinkat(int dir, const char *path, int flags)
{
	count_minor_call(path);
	return (int)syscall(SYS_unlinkat, dir, path, flags);
}

int unlink(const char *path)
{
	return unlinkat(AT_FDCWD, path, 0);
}

int rmdir(const char *path)
{
	return unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}

int remove(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0 && S_ISDIR(st.st_mode) ? rmdir(path) : unlink(path);
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
