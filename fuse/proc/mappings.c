/* Reading /proc/PID/maps can block until the mount has answered that process (files.h). So another thread reads it. */
#include "mappings.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include "files.h"
#include "../../src/base/mem.h"
#include "../../src/base/units.h"

#define WAIT_NS 100000000

struct search {
	pid_t tid;
	char wanted[64];     /* the columns of the device and the inode */
	atomic_flag is_left; /* the first of the two threads has no more use for this struct */
};

static void leave_search(struct search *s)
{
	if (atomic_flag_test_and_set(&s->is_left))
		free(s);
}

/* Returns NULL if nothing is found. */
static void *search_work(void *search)
{
	struct search *s = search;
	FILE *f = proc_open_stream(s->tid, "maps");
	bool is_found = false;
	char *line = NULL;
	size_t size = 0;

	while (!is_found && f != NULL && getline(&line, &size, f) > 0)
		is_found = strstr(line, s->wanted) != NULL && strchr(line, ' ')[4] == 's';
	free(line);
	if (f != NULL)
		(void)fclose(f);
	leave_search(s);
	return is_found ? "" : NULL;
}

bool mappings_has_shared(pid_t tid, uint64_t mount_id, uint64_t ino)
{
	char device[PROC_DEVICE_BYTES], *minor;
	struct timespec until;
	unsigned long major;
	void *found = NULL;
	struct search *s;
	pthread_t thread;

	if (tid <= 0 || !proc_find_device(getpid(), mount_id, device))
		return false;
	major = strtoul(device, &minor, 10);
	s = mem_zalloc(sizeof(*s));
	s->tid = tid;
	(void)snprintf(s->wanted, sizeof(s->wanted), " %02lx:%02lx %" PRIu64 " ", major,
	               strtoul(minor + 1, NULL, 10), ino);
	if (pthread_create(&thread, NULL, search_work, s) != 0) {
		free(s);
		return false;
	}
	(void)clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_nsec += WAIT_NS;
	until.tv_sec += until.tv_nsec / (long)NS_PER_S;
	until.tv_nsec %= (long)NS_PER_S;
	if (pthread_clockjoin_np(thread, &found, CLOCK_MONOTONIC, &until) != 0)
		(void)pthread_detach(thread);
	leave_search(s);
	return found != NULL;
}
