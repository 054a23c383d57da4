/* Receives sd_notify(3) messages from a child process. Only children can send to the socket, because it has no name in
 * the file system, and they reach it through an inherited descriptor. */
#include "manager.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include "../base/no_room.h"
#include "../base/process/service_manager.h"

#define SOCKET_NAME   "notify"
#define MESSAGE_BYTES 512

/* Move `fd` to a number above those that manager_prepare_child() overwrites with dup2(2). Returns the new descriptor,
 * or -1. */
static int move_up(int fd)
{
	int moved;

	if (fd < 0)
		return -1;
	moved = fcntl(fd, F_DUPFD_CLOEXEC, SERVICE_MANAGER_FIRST_FD + MANAGER_FDS_MAX);
	(void)close(fd);
	return moved;
}

/* Bind the socket `fd` to a name in `dir`, open that name with O_PATH, and unlink it. Returns the O_PATH descriptor, or
 * -errno. */
static int bind_without_name(int fd, const char *dir)
{
	struct sockaddr_un un = {.sun_family = AF_UNIX};
	int dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC), address = -1;

	if (dir_fd < 0)
		return -errno;
	(void)snprintf(un.sun_path, sizeof(un.sun_path), "/proc/self/fd/%d/" SOCKET_NAME, dir_fd);
	(void)unlink(un.sun_path);
	if (bind(fd, (const struct sockaddr *)&un, sizeof(un)) == 0)
		address = move_up(open(un.sun_path, O_PATH | O_CLOEXEC));
	if (address < 0)
		address = -errno;
	(void)unlink(un.sun_path);
	(void)close(dir_fd);
	return address;
}

static int bind_in_memory(int fd)
{
	char dir[] = "/dev/shm/raftctl-XXXXXX";
	int address;

	if (mkdtemp(dir) == NULL)
		return -ENOSPC;
	address = bind_without_name(fd, dir);
	(void)rmdir(dir);
	return address;
}

int manager_open(struct manager *m, const char *dir, struct rfs_err *err)
{
	if (m->is_open)
		return 0;
	m->socket = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	m->address = m->socket >= 0 ? bind_without_name(m->socket, dir) : -errno;
	if (is_no_room(m->address))
		m->address = bind_in_memory(m->socket);
	m->is_open = m->address >= 0;
	if (m->is_open)
		return 0;
	if (m->socket >= 0)
		(void)close(m->socket);
	return rfs_err_set(err, m->address, "cannot create a socket in %s: %s", dir,
	                   rfs_strerror(m->address));
}

/* ---- messages ---- */

static void discard_stored(struct manager *m, const char *name)
{
	for (size_t i = m->n_stored; i-- > 0;) {
		if (strcmp(m->stored[i].name, name) != 0)
			continue;
		(void)close(m->stored[i].fd);
		m->stored[i] = m->stored[--m->n_stored];
	}
}

void manager_close_stored(struct manager *m)
{
	while (m->n_stored > 0)
		(void)close(m->stored[--m->n_stored].fd);
}

/* Handle one sd_notify(3) message. `fd` is the descriptor that came with it, or -1. This function stores or closes
 * it. */
static void handle_message(struct manager *m, char *text, int fd)
{
	bool stores = false, discards = false;
	const char *name = "";

	for (const char *line; (line = strsep(&text, "\n")) != NULL;) {
		m->is_ready |= strcmp(line, "READY=1") == 0;
		m->is_alive |= strcmp(line, "WATCHDOG=1") == 0;
		stores |= strcmp(line, "FDSTORE=1") == 0;
		discards |= strcmp(line, "FDSTOREREMOVE=1") == 0;
		if (strncmp(line, "FDNAME=", strlen("FDNAME=")) == 0)
			name = line + strlen("FDNAME=");
	}
	if (discards)
		discard_stored(m, name);
	if (fd < 0)
		return;
	if (stores && m->n_stored < MANAGER_FDS_MAX && strlen(name) < MANAGER_NAME_BYTES) {
		m->stored[m->n_stored].fd = fd;
		(void)snprintf(m->stored[m->n_stored++].name, MANAGER_NAME_BYTES, "%s", name);
	} else {
		(void)close(fd);
	}
}

void manager_receive(struct manager *m)
{
	while (m->is_open) {
		char text[MESSAGE_BYTES];
		/* The control buffer has space for one descriptor. If a message carries more, the kernel closes the
		 * others. */
		union {
			struct cmsghdr head;
			char bytes[CMSG_LEN(sizeof(int))];
		} control;
		struct msghdr message = {.msg_iov = &(struct iovec){text, sizeof(text) - 1},
		                         .msg_iovlen = 1,
		                         .msg_control = &control,
		                         .msg_controllen = sizeof(control.bytes)};
		ssize_t n = recvmsg(m->socket, &message, MSG_CMSG_CLOEXEC);
		int fd = -1;

		if (n < 0)
			return;
		text[n] = '\0';
		if (CMSG_FIRSTHDR(&message) != NULL && control.head.cmsg_type == SCM_RIGHTS)
			memcpy(&fd, CMSG_DATA(&control.head), sizeof(fd));
		handle_message(m, text, move_up(fd));
	}
}

/* ---- the child ---- */

__attribute__((format(printf, 2, 3))) static void set_variable(const char *name, const char *fmt,
                                                               ...)
{
	char value[64];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(value, sizeof(value), fmt, args);
	va_end(args);
	(void)setenv(name, value, 1);
}

void manager_prepare_child(const struct manager *m, bool passes_stored)
{
	char names[MANAGER_FDS_MAX * MANAGER_NAME_BYTES] = "";
	size_t n = passes_stored ? m->n_stored : 0, len = 0;

	for (size_t i = 0; i < n; i++) {
		(void)dup2(m->stored[i].fd, SERVICE_MANAGER_FIRST_FD + (int)i);
		len += (size_t)snprintf(names + len, sizeof(names) - len, "%s%s", i > 0 ? ":" : "",
		                        m->stored[i].name);
	}
	(void)fcntl(m->address, F_SETFD, 0);
	set_variable("NOTIFY_SOCKET", "/proc/self/fd/%d", m->address);
	set_variable("INVOCATION_ID", "raftctl-%d", (int)getppid());
	set_variable("FDSTORE", "%d", MANAGER_FDS_MAX);
	set_variable("LISTEN_PID", "%d", (int)getpid());
	set_variable("LISTEN_FDS", "%zu", n);
	(void)setenv("LISTEN_FDNAMES", names, 1);
}
