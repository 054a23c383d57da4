/* Finds out who makes a change, for the history. It identifies the user's job (a terminal, script or service) by its
 * process session, and reads the names of users from /etc/passwd. */
#include "local_source.h"

#include <dirent.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>
#include "../../base/clock.h"
#include "../../base/files.h"
#include "../../base/mountinfo.h"

#define CACHED_USERS   64u
#define USER_CACHED_MS 10000u

/* ---- jobs ---- */

/* Hash the boot id together with the PID namespace. Containers share the boot id, but each numbers its process sessions
 * independently. */
static uint64_t hash_pid_namespace(void)
{
	char id[40];
	const ssize_t n = files_read_start("/proc/sys/kernel/random/boot_id", id, sizeof(id));
	struct stat st;

	if (n <= 0 || stat("/proc/self/ns/pid", &st) != 0)
		return clock_random_u64();
	return XXH3_64bits_withSeed(id, (size_t)n, st.st_ino);
}

uint64_t local_source_job(pid_t tid)
{
	static uint64_t seed;
	const pid_t session = getsid(tid);

	if (seed == 0)
		seed = hash_pid_namespace();
	return session >= 0 ? XXH3_64bits_withSeed(&session, sizeof(session), seed) | 1 : 0;
}

bool local_source_is_running(uint64_t job, const char *program)
{
	DIR *proc = opendir("/proc");
	bool is_running = false;

	// NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread uses this stream
	for (const struct dirent *e; proc != NULL && !is_running && (e = readdir(proc)) != NULL;) {
		const pid_t pid = (pid_t)strtol(e->d_name, NULL, 10);
		char path[32], name[SOURCE_PROGRAM_BYTES + 1] = "";

		if (pid <= 0 || local_source_job(pid) != job)
			continue;
		(void)snprintf(path, sizeof(path), "/proc/%d/comm", pid);
		(void)files_read_start(path, name, sizeof(name) - 1);
		name[strcspn(name, "\n")] = '\0';
		is_running = strcmp(name, program) == 0;
	}
	if (proc != NULL)
		(void)closedir(proc);
	return is_running;
}

/* ---- users ---- */

static bool is_passwd_in_raftfs(void)
{
	struct mountinfo table = mountinfo_read_own();
	/* If the mounts cannot be read, assume that /etc/passwd is inside a raftfs mount. */
	bool is_inside = table.n == 0;

	for (size_t i = 0; i < table.n; i++) {
		const char *path = table.rows[i].path;

		if (strcmp(table.rows[i].type, "fuse.raftfs") == 0)
			is_inside |= strcmp(path, "/") == 0 || strcmp(path, "/etc") == 0 ||
			             strcmp(path, "/etc/passwd") == 0;
	}
	mountinfo_free(&table);
	return is_inside;
}

static FILE *open_passwd(void)
{
	const int flags = O_RDONLY | O_NOFOLLOW | O_CLOEXEC;
	const int dir = is_passwd_in_raftfs() ? -1 : open("/etc", flags | O_DIRECTORY);
	const int fd = dir >= 0 ? openat(dir, "passwd", flags) : -1;
	FILE *f = fd >= 0 ? fdopen(fd, "r") : NULL;

	if (dir >= 0)
		(void)close(dir);
	if (fd >= 0 && f == NULL)
		(void)close(fd);
	return f;
}

static void read_user_name(uid_t uid, char name[SOURCE_USER_BYTES])
{
	FILE *f = open_passwd();
	struct passwd entry, *found = NULL;
	char line[4096];

	name[0] = '\0';
	if (f == NULL)
		return;
	while (fgetpwent_r(f, &entry, line, sizeof(line), &found) == 0 && entry.pw_uid != uid)
		found = NULL;
	if (found != NULL && strlen(entry.pw_name) < SOURCE_USER_BYTES)
		memcpy(name, entry.pw_name, strlen(entry.pw_name) + 1);
	(void)fclose(f);
}

const char *local_source_user(uid_t uid)
{
	static struct cached_user {
		uid_t uid;
		uint64_t until_ms;
		char name[SOURCE_USER_BYTES];
	} cache[CACHED_USERS];
	const uint64_t now = clock_mono_ms();
	struct cached_user *oldest = cache;

	for (struct cached_user *u = cache; u < cache + CACHED_USERS; u++) {
		if (u->uid == uid && now < u->until_ms)
			return u->name;
		if (u->until_ms < oldest->until_ms)
			oldest = u;
	}
	*oldest = (struct cached_user){uid, .until_ms = now + USER_CACHED_MS};
	read_user_name(uid, oldest->name);
	return oldest->name;
}

/* ---- raftctl ---- */

static struct change_source own = {.program = "raftctl"};

const struct change_source *local_source_of_raftctl(void)
{
	if (own.command == 0) {
		own.job = local_source_job(getpid());
		own.command = (uint32_t)clock_random_u64() | 1;
		(void)snprintf(own.user, sizeof(own.user), "%s", local_source_user(getuid()));
	}
	return &own;
}

void local_source_end_command(void)
{
	own.command = 0;
}
