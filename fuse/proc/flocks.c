/* Reads the lines "lock:" of a thread's descriptors; see proc_pid_fdinfo(5). */
#include "flocks.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "files.h"
#include "../linux_mount.h"
#include "../../src/base/log.h"

#define DESCRIPTORS_MAX 4096u
/* Listing the descriptors, and reading two mount tables, take about as long as reading so many descriptors. */
#define LISTING_COST 4u
#define TABLES_COST  64u

#define EXCLUSIVE_FLOCK " FLOCK  ADVISORY  WRITE "

/* `was_ours`: this descriptor has belonged to the mount before, so its inode number is proof enough. */
static enum flock_answer read_descriptor(const struct mount *m, pid_t tid, int fd, uint64_t ino,
                                         bool was_ours, struct flock_search *s)
{
	const uint64_t our_id = (uint64_t)linux_mount_of(m)->mount_id;
	char name[32], text[512];
	uint64_t mount_id;

	(void)snprintf(name, sizeof(name), "fdinfo/%d", fd);
	s->n_read++;
	if (!proc_read_file(tid, name, text, sizeof(text)) ||
	    proc_number(text, "\nino:", 10) != view_shown_ino(&m->view, ino) ||
	    (proc_number(text, "\nflags:", 8) & O_PATH) != 0)
		return FLOCK_NO_DESCRIPTOR;
	mount_id = proc_number(text, "\nmnt_id:", 10);
	if (!was_ours && mount_id != our_id) {
		s->n_read += TABLES_COST;
		if (!proc_is_same_file_system(tid, mount_id, our_id))
			return FLOCK_NO_DESCRIPTOR;
	}
	if (strstr(text, EXCLUSIVE_FLOCK) == NULL)
		return FLOCK_NOT_EXCLUSIVE;
	s->fd = fd;
	s->locker = (pid_t)proc_number(text, EXCLUSIVE_FLOCK, 10);
	return FLOCK_EXCLUSIVE;
}

static void warn_of_many_descriptors(pid_t tid)
{
	static bool has_warned;

	if (!has_warned)
		log_warn("process %d has more than %u descriptors, so a lock that it holds on a "
		         "directory may exclude no other "
		         "host; lock a file instead",
		         (int)tid, DESCRIPTORS_MAX);
	has_warned = true;
}

static enum flock_answer read_all_descriptors(const struct mount *m, pid_t tid, uint64_t ino,
                                              DIR *dir, struct flock_search *s)
{
	enum flock_answer found = FLOCK_NO_DESCRIPTOR;
	const struct dirent *entry;

	for (unsigned n = 0; found != FLOCK_EXCLUSIVE && (entry = readdir(dir)) != NULL; n++) {
		enum flock_answer answer;

		if (n == DESCRIPTORS_MAX) {
			warn_of_many_descriptors(tid);
			return FLOCK_NO_DESCRIPTOR;
		}
		if (!isdigit((unsigned char)entry->d_name[0]))
			continue;
		answer = read_descriptor(m, tid, (int)strtol(entry->d_name, NULL, 10), ino, false,
		                         s);
		if (answer != FLOCK_NO_DESCRIPTOR)
			found = answer;
	}
	return found;
}

enum flock_answer flocks_find(const struct mount *m, pid_t tid, uint64_t ino,
                              struct flock_search *s)
{
	enum flock_answer answer;
	DIR *dir;
	int fd;

	if (s->fd >= 0 && read_descriptor(m, tid, s->fd, ino, true, s) == FLOCK_EXCLUSIVE)
		return FLOCK_EXCLUSIVE;
	s->n_read += LISTING_COST;
	fd = proc_open(tid, "fdinfo");
	if (fd < 0)
		return FLOCK_NO_DESCRIPTOR;
	dir = fdopendir(fd);
	if (dir == NULL) {
		(void)close(fd);
		return FLOCK_NO_DESCRIPTOR;
	}
	answer = read_all_descriptors(m, tid, ino, dir, s);
	(void)closedir(dir);
	return answer;
}
