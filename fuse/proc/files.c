/* Opens and reads files in /proc/PID/, if /proc belongs to this process's PID namespace. */
#include "files.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../src/base/mountinfo.h"

static bool is_of_own_namespace;

/* Find out whether /proc belongs to this process's PID namespace. The line NSpid has one id for each
 * namespace, from that of /proc down to that of this process. So it must have exactly one. */
static void check_namespace(void)
{
	FILE *f = fopen("/proc/self/status", "re");
	char *line = NULL;
	size_t size = 0;

	is_of_own_namespace = f != NULL;
	while (f != NULL && getline(&line, &size, f) > 0)
		if (strncmp(line, "NSpid:", strlen("NSpid:")) == 0)
			is_of_own_namespace = strchr(line, '\t') == strrchr(line, '\t');
	free(line);
	if (f != NULL)
		(void)fclose(f);
}

int proc_open(pid_t pid, const char *name)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	char path[64];

	(void)pthread_once(&once, check_namespace);
	if (pid <= 0 || !is_of_own_namespace) {
		errno = EACCES;
		return -1;
	}
	(void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
	return open(path, O_RDONLY | O_CLOEXEC);
}

FILE *proc_open_stream(pid_t pid, const char *name)
{
	const int fd = proc_open(pid, name);
	FILE *f = fd >= 0 ? fdopen(fd, "r") : NULL;

	if (f == NULL && fd >= 0)
		(void)close(fd);
	return f;
}

bool proc_read_file(pid_t pid, const char *name, char *text, size_t size)
{
	const int fd = proc_open(pid, name);
	ssize_t n;

	if (fd < 0)
		return false;
	n = read(fd, text, size - 1);
	(void)close(fd);
	text[n > 0 ? n : 0] = '\0';
	return n > 0;
}

uint64_t proc_number(const char *text, const char *field, int base)
{
	const char *at = strstr(text, field);

	return at != NULL ? strtoull(at + strlen(field), NULL, base) : 0;
}

bool proc_find_device(pid_t tid, uint64_t mount_id, char device[PROC_DEVICE_BYTES])
{
	FILE *f = proc_open_stream(tid, "mountinfo");
	struct mountinfo table = mountinfo_read(f);
	const struct mountinfo_row *row = mountinfo_find(&table, (int)mount_id);

	if (row != NULL)
		(void)snprintf(device, PROC_DEVICE_BYTES, "%s", row->device);
	mountinfo_free(&table);
	if (f != NULL)
		(void)fclose(f);
	return row != NULL;
}

bool proc_is_same_file_system(pid_t tid, uint64_t mount_id, uint64_t our_id)
{
	char theirs[PROC_DEVICE_BYTES], ours[PROC_DEVICE_BYTES];

	return mount_id == our_id ||
	       (proc_find_device(tid, mount_id, theirs) &&
	        proc_find_device(getpid(), our_id, ours) && strcmp(theirs, ours) == 0);
}

bool proc_has_ended(pid_t tid)
{
	return tid > 0 && kill(tid, 0) != 0 && errno == ESRCH;
}
