/* Finds the processes that use the mount, and counts connections. */
#include "host_users.h"

#include <dirent.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct search {
	struct statx mount;
	void (*fn)(void *ctx, const struct host_use *use);
	void *ctx;
	struct host_use use;
};

/* With AT_STATX_DONT_SYNC the kernel answers from its cache. */
static bool stat_cached(int dir, const char *name, struct statx *st)
{
	return statx(dir, name, AT_STATX_DONT_SYNC, STATX_INO, st) == 0;
}

static void check_link(struct search *s, int dir, const char *name)
{
	char path[PATH_MAX] = "";
	struct statx st;

	if (!stat_cached(dir, name, &st) || st.stx_dev_major != s->mount.stx_dev_major ||
	    st.stx_dev_minor != s->mount.stx_dev_minor ||
	    readlinkat(dir, name, path, sizeof(path) - 1) < 0)
		return;
	s->use.path = path;
	s->use.ino = st.stx_ino;
	s->fn(s->ctx, &s->use);
	s->use.path = NULL;
}

static void check_descriptors(struct search *s, int process)
{
	int fd = openat(process, "fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
	const struct dirent *e;

	if (dir == NULL) {
		if (fd >= 0)
			(void)close(fd);
		return;
	}
	while ((e = readdir(dir)) != NULL)
		check_link(s, fd, e->d_name);
	(void)closedir(dir);
}

static void check_process(struct search *s, int process)
{
	int comm = openat(process, "comm", O_RDONLY | O_CLOEXEC);
	char program[32] = "";

	if (comm < 0)
		return;
	if (read(comm, program, sizeof(program) - 1) > 0) {
		program[strlen(program) - 1] = '\0'; /* the newline */
		s->use.program = program;
		check_link(s, process, "cwd");
		check_link(s, process, "exe");
		check_descriptors(s, process);
		s->use.program = NULL;
	}
	(void)close(comm);
}

void host_for_each_use(const struct host *h, void (*fn)(void *ctx, const struct host_use *use),
                       void *ctx)
{
	struct search s = {.fn = fn, .ctx = ctx};
	const struct dirent *e;
	uint64_t pid;
	DIR *proc;

	if (!stat_cached(AT_FDCWD, h->mount, &s.mount) ||
	    !(s.mount.stx_attributes & STATX_ATTR_MOUNT_ROOT))
		return;
	proc = opendir("/proc");
	if (proc == NULL)
		return;
	while ((e = readdir(proc)) != NULL) {
		int process;

		if (!text_to_number(e->d_name, &pid) || (pid_t)pid == getpid())
			continue;
		process = openat(dirfd(proc), e->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC);
		if (process < 0)
			continue;
		s.use.pid = (pid_t)pid;
		check_process(&s, process);
		(void)close(process);
	}
	(void)closedir(proc);
}

/* A line begins like "0: 0100007F:094B 0100007F:C350 01": number, local end, remote end, state. */
static bool is_connection_to(char *line, uint16_t port)
{
	char *words[6], *rest = NULL;

	for (size_t i = 0; i < 6; i++)
		if ((words[i] = strtok_r(i == 0 ? line : NULL, " :", &rest)) == NULL)
			return false;
	return strtoul(words[2], NULL, 16) == port &&
	       strtoul(words[5], NULL, 16) == TCP_ESTABLISHED;
}

unsigned host_count_connections(uint16_t port)
{
	static const char *const tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};
	unsigned count = 0;
	char line[256];

	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
		FILE *f = fopen(tables[i], "re");

		if (f == NULL)
			continue;
		while (fgets(line, sizeof(line), f) != NULL)
			count += is_connection_to(line, port);
		(void)fclose(f);
	}
	return count;
}
