#include "service.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/subprocess.h"

#define ANSWER_MS 10000u

static const char properties[] =
        "LoadState,ActiveState,SubState,Job,NRestarts,RemainAfterExit,TriggeredBy,"
        "ExecMainExitTimestampMonotonic,ActiveEnterTimestampMonotonic,ActiveExitTimestampMonotonic";

static uint64_t find_number(const char *text, const char *name)
{
	const char *line = strstr(text, name);

	return line != NULL ? strtoull(line + strlen(name), NULL, 10) : 0;
}

/* After `systemctl stop`, the unit leaves the state active first, and its process ends later. A service that a socket or a
 * timer starts may exit whenever it likes. */
static bool has_exited_by_itself(const char *text)
{
	const uint64_t exit_us = find_number(text, "ExecMainExitTimestampMonotonic=");

	return exit_us > find_number(text, "ActiveEnterTimestampMonotonic=") &&
	       exit_us <= find_number(text, "ActiveExitTimestampMonotonic=") &&
	       strstr(text, "RemainAfterExit=no\n") != NULL &&
	       strstr(text, "TriggeredBy=\n") != NULL;
}

static void read_properties(struct ctl *ctl, const char *unit, char *text, size_t size)
{
	char *const argv[] = {"systemctl", "show",       "-p", (char *)properties,
	                      "--",        (char *)unit, NULL};
	const uint64_t end_ms = clock_mono_ms() + ANSWER_MS;
	ssize_t n = 1;
	int ends[2];
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC) != 0)
		return;
	pid = subprocess_start(&(struct subprocess){
	        .argv = argv, .fds = (int[]){-1, ends[1], -1}, .n_fds = 3, .is_detached = true});
	(void)close(ends[1]);
	for (size_t len = 0; n > 0 && clock_mono_ms() < end_ms;)
		if (ctl_poll(ctl, ends[0], 100) != 0 &&
		    (n = read(ends[0], text + len, size - 1 - len)) > 0)
			len += (size_t)n;
	(void)close(ends[0]);
	if (pid > 0)
		(void)kill(pid, SIGKILL);
	(void)subprocess_wait(pid);
}

enum unit_state service_get_state(struct ctl *ctl, const char *unit, uint64_t *restarts)
{
	char text[2048] = "";
	bool has_job;

	if (unit != NULL)
		read_properties(ctl, unit, text, sizeof(text));
	if (text[0] == '\0')
		return UNIT_UNKNOWN;
	if (restarts != NULL)
		*restarts = find_number(text, "NRestarts=");
	has_job = fnmatch("*Job=[1-9]*", text, 0) == 0;
	if (strstr(text, "LoadState=not-found") != NULL)
		return UNIT_MISSING;
	if (strstr(text, "SubState=auto-restart") != NULL)
		return UNIT_FAILED;
	if (strstr(text, "SubState=start-pre") != NULL)
		return UNIT_DUE;
	if (strstr(text, "ActiveState=failed") != NULL)
		return has_job ? UNIT_DUE : UNIT_FAILED;
	if (strstr(text, "ActiveState=inactive") != NULL)
		return has_job ? UNIT_DUE : has_exited_by_itself(text) ? UNIT_FAILED : UNIT_STOPPED;
	return has_job || strstr(text, "activating\n") != NULL ? UNIT_BUSY : UNIT_RUNNING;
}
