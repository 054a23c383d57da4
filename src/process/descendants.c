/* Finds the descendants of this process, and sends signals to them. */
#include "descendants.h"

#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../base/files.h"
#include "../base/mem.h"

bool descendants_are_visible(void)
{
	char self[16] = "";

	return readlink("/proc/self", self, sizeof(self) - 1) > 0 &&
	       strtol(self, NULL, 10) == getpid();
}

bool descendants_exist(void)
{
	siginfo_t info;

	return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/* Returns the parent's pid from /proc/PID/status, or 0 if the process is gone. The alternatives are worse: reading the
 * file `stat` blocks if the process hangs in execve(2), and not every kernel has the file `children`. */
static pid_t read_parent(pid_t pid)
{
	static const char label[] = "\nPPid:";
	char path[32], text[512];
	const char *line;

	(void)snprintf(path, sizeof(path), "/proc/%d/status", pid);
	if (files_read_start(path, text, sizeof(text)) < 0 || (line = strstr(text, label)) == NULL)
		return 0;
	return (pid_t)strtol(line + strlen(label), NULL, 10);
}

static bool has_process(const struct descendants *list, pid_t pid)
{
	for (size_t i = 0; list != NULL && i < list->n; i++)
		if (list->at[i].pid == pid)
			return true;
	return false;
}

static struct descendants list_processes(const struct descendants *spared)
{
	struct descendants all = {0};
	DIR *dir = opendir("/proc");
	const struct dirent *entry;

	if (dir == NULL)
		return all;
	while ((entry = readdir(dir)) != NULL) { // NOLINT(concurrency-mt-unsafe)
		const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

		if (pid <= 0 || has_process(spared, pid))
			continue;
		all.at = mem_grow(all.at, &all.cap, all.n + 1, sizeof(*all.at));
		all.at[all.n++] = (struct descendant){pid, read_parent(pid)};
	}
	(void)closedir(dir);
	return all;
}

/* The first `n_found` entries of `all` are known descendants. Move the children of `parent` directly after them, and
 * return the new number of known descendants. */
static size_t gather_children(struct descendants *all, size_t n_found, pid_t parent)
{
	for (size_t i = n_found; i < all->n; i++) {
		const struct descendant process = all->at[i];

		if (process.parent != parent)
			continue;
		all->at[i] = all->at[n_found];
		all->at[n_found++] = process;
	}
	return n_found;
}

struct descendants descendants_find(const struct descendants *spared)
{
	struct descendants all =
	        descendants_exist() ? list_processes(spared) : (struct descendants){0};
	size_t n_found = gather_children(&all, 0, getpid());

	for (size_t i = 0; i < n_found; i++)
		n_found = gather_children(&all, n_found, all.at[i].pid);
	all.n = n_found;
	return all;
}

size_t descendants_signal(int signum, const struct descendants *spared)
{
	const struct descendants found = descendants_find(spared);

	for (size_t i = 0; i < found.n; i++)
		if (kill(found.at[i].pid, signum) == 0 && signum != SIGKILL)
			(void)kill(found.at[i].pid, SIGCONT);
	free(found.at);
	return found.n;
}
