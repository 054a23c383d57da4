/* raftctl assumes that a user typed its command line if its parent process is an interactive shell. It is not enough
 * that raftctl has a terminal or its own process group, because scripts get those too under ssh -tt, docker -t, script,
 * expect or `set -m`. */
#include "typed.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/files.h"
#include "../../base/text.h"

#define WRAPPERS_MAX 16u

struct process {
	pid_t pid, parent;
	pid_t foreground; /* the foreground process group of the process's terminal */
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

/* Fill `p` from /proc/PID/stat, which begins with "PID (NAME) STATE PARENT GROUP SESSION TERMINAL FOREGROUND". */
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
	for (unsigned i = 0; i < 4; i++)
		p->foreground = (pid_t)strtol(end, &end, 10);
	return true;
}

static bool is_among(const char *word, const char *const *list)
{
	while (*list != NULL && strcmp(word, *list) != 0)
		list++;
	return *list != NULL;
}

/* Whether `p` is a program such as sudo or timeout, which just runs the command given in its arguments. */
static bool is_wrapper(const struct process *p)
{
	static const char *const names[] = {"sudo",   "sudo-rs", "doas",  "su",      "runuser",
	                                    "time",   "timeout", "flock", "nsenter", "unshare",
	                                    "strace", "raftctl", NULL};

	return is_among(p->name, names);
}

/* Whether the option `word` passes a command to the shell. fish also takes that command in the same word. */
static bool passes_command(const char *word)
{
	return text_has_prefix(word, "-c") || text_has_prefix(word, "--command");
}

/* Whether the shell was started with options only, that is, without a script or a command for -c. */
static bool has_only_options(const struct process *shell)
{
	static const char *const with_value[] = {
	        "-o", "+o", "-O", "+O", "--rcfile", "--init-file", "--init-command", NULL};
	char words[4096];
	const size_t n = read_proc(shell->pid, "cmdline", words, sizeof(words));
	bool is_value = false;

	for (size_t i = strlen(words) + 1; i < n; i += strlen(words + i) + 1) {
		if (!is_value &&
		    ((words[i] != '-' && words[i] != '+') || passes_command(words + i)))
			return false;
		is_value = !is_value && is_among(words + i, with_value);
	}
	return n > 0;
}

/* Whether the standard input of process `p` is redirected. Also returns false if /proc/PID/fd/0 cannot be read, for
 * example because `p` belongs to another user. */
static bool has_redirected_input(const struct process *p)
{
	char path[64], input[32] = "";

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/0", (int)p->pid);
	return readlink(path, input, sizeof(input) - 1) > 0 &&
	       (strncmp(input, "/dev/", strlen("/dev/")) != 0 || strcmp(input, "/dev/null") == 0 ||
	        strcmp(input, "/dev/tty") == 0);
}

/* Whether `p` is an interactive shell: it was started without a script, and reads from a terminal. If the shell's child
 * process `child` is in another process group, the shell uses job control, and is assumed to read from a terminal. In
 * that case the shell's standard input is not checked, because dash redirects its own input while it runs `COMMAND <
 * FILE`. */
static bool is_interactive_shell(const struct process *p, pid_t child)
{
	static const char *const names[] = {"sh",   "ash",   "bash",   "rbash", "dash", "zsh",
	                                    "ksh",  "ksh93", "mksh",   "yash",  "csh",  "tcsh",
	                                    "fish", "nu",    "elvish", "pwsh",  NULL};

	return is_among(p->name, names) && has_only_options(p) &&
	       (getpgid(child) != getpgid(p->pid) || !has_redirected_input(p));
}

bool ctl_is_in_background(void)
{
	const pid_t foreground = tcgetpgrp(STDIN_FILENO);

	return foreground > 0 && foreground != getpgrp();
}

bool ctl_is_typed(const struct ctl *ctl)
{
	struct process p = {.parent = getppid()};
	pid_t child = getpid();

	if (ctl->shell != NULL)
		return !ctl->reads_script;
	/* Find the nearest ancestor that is not a wrapper such as sudo. That ancestor must be an interactive shell that
	 * runs this command in the foreground. Check the foreground process group of the shell's terminal, because sudo
	 * may run raftctl on a new pseudo-terminal. */
	for (unsigned i = 0; i < WRAPPERS_MAX && read_process(p.parent, &p); i++) {
		if (!is_wrapper(&p))
			return (p.foreground <= 0 || p.foreground == getpgid(child)) &&
			       is_interactive_shell(&p, child);
		child = p.pid;
	}
	return false;
}

bool ctl_is_foreground_job(void)
{
	return tcgetpgrp(STDIN_FILENO) == getpgrp() && getpgrp() != getsid(0);
}
