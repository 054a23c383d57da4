/* An interactive shell gives each command a process group of its own, and ssh or tmux give it a terminal of its own. A
 * script does neither. */
#include "typed.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../../base/files.h"

#define WRAPPERS_MAX 16u

struct process {
	pid_t pid, parent, group;
	char name[16];
};

/* Read the beginning of /proc/PID/`file` as a string. Returns its length, or 0 after an error. */
static size_t read_proc(pid_t pid, const char *file, char *text, size_t size)
{
	char path[64];
	ssize_t n;

	(void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, file);
	n = files_read_start(path, text, size - 1);
	text[n > 0 ? n : 0] = '\0';
	return n > 0 ? (size_t)n : 0;
}

/* The file begins with "PID (NAME) STATE PARENT GROUP". */
static bool read_process(pid_t pid, struct process *p)
{
	char text[128], *name, *end;

	(void)read_proc(pid, "stat", text, sizeof(text));
	name = strchr(text, '(');
	end = strrchr(text, ')');
	if (name == NULL || end == NULL || strlen(end) < strlen(") S "))
		return false;
	(void)snprintf(p->name, sizeof(p->name), "%.*s", (int)(end - name - 1), name + 1);
	p->pid = pid;
	p->parent = (pid_t)strtol(end + strlen(") S "), &end, 10);
	p->group = (pid_t)strtol(end, NULL, 10);
	return true;
}

/* Whether `p` only runs the command in its arguments. */
static bool is_wrapper(const struct process *p)
{
	static const char *const names[] = {"sudo",    "doas",  "su",      "runuser", "time",
	                                    "timeout", "flock", "nsenter", "strace",  "raftctl"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strcmp(p->name, names[i]) == 0)
			return true;
	return false;
}

/* Whether `p` is a shell that has only options as arguments. It is interactive, even if it lacks job control. */
static bool is_bare_shell(const struct process *p)
{
	char words[256];
	const size_t n = read_proc(p->pid, "cmdline", words, sizeof(words)), len = strlen(p->name);

	for (size_t i = strlen(words) + 1; i < n; i += strlen(words + i) + 1)
		if (words[i] != '-')
			return false;
	return len >= 2 && strcmp(p->name + len - 2, "sh") == 0;
}

static bool stat_input(const struct process *p, struct stat *st)
{
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/0", (int)p->pid);
	return stat(path, st) == 0;
}

static bool is_run_by_script(const struct process *child, const struct process *parent)
{
	struct stat own, other;

	if (child->group != parent->group || is_bare_shell(parent))
		return false;
	return !stat_input(child, &own) || !stat_input(parent, &other) ||
	       own.st_rdev == other.st_rdev;
}

bool ctl_is_typed(const struct ctl *ctl)
{
	const pid_t foreground = tcgetpgrp(STDIN_FILENO);
	struct process child, parent;

	if (ctl->shell != NULL)
		return !ctl->reads_script;
	if (foreground > 0 && foreground != getpgrp())
		return false;
	if (!read_process(getpid(), &child))
		return true;
	for (unsigned i = 0; i < WRAPPERS_MAX && read_process(child.parent, &parent); i++) {
		if (!is_wrapper(&parent))
			return !is_run_by_script(&child, &parent);
		child = parent;
	}
	return true;
}

bool ctl_is_foreground_job(void)
{
	return tcgetpgrp(STDIN_FILENO) == getpgrp() && getpgrp() != getsid(0);
}
