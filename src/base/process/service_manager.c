/* Implements service_manager.h. */
#include "service_manager.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include "../buf.h"
#include "../err.h"
#include "../log.h"

#define MESSAGE_BYTES 128
#define WATCHDOG_MS   500u

/* ---- messages ---- */

/* Returns the length of the manager's address; 0: there is no manager. */
static socklen_t find_manager(struct sockaddr_un *to)
{
	const char *path = getenv("NOTIFY_SOCKET");
	size_t len = path != NULL ? strlen(path) : 0;

	if (len == 0 || len >= sizeof(to->sun_path) || (path[0] != '/' && path[0] != '@'))
		return 0;
	*to = (struct sockaddr_un){.sun_family = AF_UNIX};
	memcpy(to->sun_path, path, len);
	if (to->sun_path[0] == '@') /* "@" means the NUL byte of an abstract address */
		to->sun_path[0] = '\0';
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
}

static bool has_manager(void)
{
	struct sockaddr_un to;

	return find_manager(&to) != 0;
}

/* Send `state`, and with it the descriptor `passed` unless that is -1. Returns 0 or -errno. */
static int send_state(const char *state, int passed, int flags)
{
	struct sockaddr_un to;
	struct iovec text = {(char *)state, strlen(state)};
	struct msghdr message = {.msg_name = &to,
	                         .msg_namelen = find_manager(&to),
	                         .msg_iov = &text,
	                         .msg_iovlen = 1};
	union {
		struct cmsghdr head;
		char bytes[CMSG_SPACE(sizeof(int))];
	} control = {0};
	int fd, rc;

	if (message.msg_namelen == 0)
		return -ENOTCONN;
	if (passed >= 0) {
		control.head.cmsg_len = CMSG_LEN(sizeof(passed));
		control.head.cmsg_level = SOL_SOCKET;
		control.head.cmsg_type = SCM_RIGHTS;
		memcpy(CMSG_DATA(&control.head), &passed, sizeof(passed));
		message.msg_control = &control;
		message.msg_controllen = sizeof(control);
	}
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	do
		rc = sendmsg(fd, &message, MSG_NOSIGNAL | flags) < 0 ? -errno : 0;
	while (rc == -EINTR);
	(void)close(fd);
	return rc;
}

static bool warn_if_failed(int rc)
{
	if (rc != 0 && has_manager())
		log_warn("cannot notify the service manager: %s", rfs_strerror(rc));
	return rc == 0;
}

static struct buf unsent; /* messages for which the manager had no room; each ends with a NUL */

static void send_unsent(int flags)
{
	while (unsent.len > 0) {
		const size_t len = strlen((const char *)unsent.data) + 1;
		const int rc = send_state((const char *)unsent.data, -1, flags);

		if (rc == -EAGAIN)
			return;
		(void)warn_if_failed(rc);
		buf_consume(&unsent, len);
	}
}

void service_manager_notify(const char *state)
{
	buf_put(&unsent, state, strlen(state) + 1);
	send_unsent(MSG_DONTWAIT);
}

void service_manager_flush(void)
{
	send_unsent(0);
}

/* ---- the watchdog ---- */

static uv_timer_t watchdog;
static bool is_watchdog_suspended;

/* If the manager's queue is full, the manager will still find the earlier messages. */
static void on_watchdog_timer(uv_timer_t *)
{
	send_unsent(MSG_DONTWAIT);
	(void)send_state("WATCHDOG=1", -1, MSG_DONTWAIT);
}

static void set_watchdog_time(const char *microseconds)
{
	char message[MESSAGE_BYTES];

	(void)snprintf(message, sizeof(message), "WATCHDOG_USEC=%s", microseconds);
	service_manager_notify(message);
}

/* This does not depend on $WATCHDOG_USEC, because a process of ExecReload= does not get it. */
void service_manager_start_watchdog(uv_loop_t *loop)
{
	if (!has_manager())
		return;
	if (is_watchdog_suspended)
		set_watchdog_time(getenv("WATCHDOG_USEC"));
	is_watchdog_suspended = false;
	if (uv_is_active((uv_handle_t *)&watchdog)) /* it was only suspended */
		return;
	(void)uv_timer_init(loop, &watchdog);
	(void)uv_timer_start(&watchdog, on_watchdog_timer, WATCHDOG_MS, WATCHDOG_MS);
	uv_unref((uv_handle_t *)&watchdog);
}

void service_manager_suspend_watchdog(void)
{
	is_watchdog_suspended = getenv("WATCHDOG_USEC") != NULL;
	if (is_watchdog_suspended)
		set_watchdog_time("0");
	service_manager_flush();
}

/* ---- descriptors ---- */

bool service_manager_can_store(void)
{
	return has_manager() && getenv("FDSTORE") != NULL;
}

void service_manager_discard(const char *name)
{
	char message[MESSAGE_BYTES];

	(void)snprintf(message, sizeof(message), "FDSTOREREMOVE=1\nFDNAME=%s", name);
	service_manager_notify(message);
}

/* Without FDPOLL=0, each event of the descriptor would wake up the manager. */
bool service_manager_store(const char *name, int fd)
{
	char message[MESSAGE_BYTES];

	service_manager_discard(name);
	(void)snprintf(message, sizeof(message), "FDSTORE=1\nFDNAME=%s\nFDPOLL=0", name);
	service_manager_flush();
	return warn_if_failed(send_state(message, fd, 0));
}

int service_manager_inherit(const char *name)
{
	const char *pid = getenv("LISTEN_PID"), *names = getenv("LISTEN_FDNAMES");

	if (pid == NULL || names == NULL || strtol(pid, NULL, 10) != getpid())
		return -1;
	for (int fd = SERVICE_MANAGER_FIRST_FD; *names != '\0'; fd++) {
		size_t len = strcspn(names, ":");

		if (len == strlen(name) && memcmp(names, name, len) == 0)
			return fd;
		names += len + (names[len] == ':');
	}
	return -1;
}
