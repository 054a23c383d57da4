/* Lets leave, rebuild and upgrade control the programs of a raftctl that runs with --foreground.
 *
 * Each connection to the socket in the data directory carries one request of two bytes: the action
 * and the program. The reply is "ok" or an error message. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>
#include "../../base/network/accept_pause.h"
#include "../state/host_origin.h"
#include "host_runner.h"

#define REPLY_OK "ok"

/* Returns a listening or connected socket, or -errno. The address goes through /proc, because the
 * path of the data directory may be too long for a socket address. */
static int open_socket(const struct host *h, bool listens)
{
	struct sockaddr_un un = {.sun_family = AF_UNIX};
	const struct sockaddr *address = (const struct sockaddr *)&un;
	int dir = open(h->data_dir, O_PATH | O_DIRECTORY | O_CLOEXEC), fd, rc;
	bool ok;

	if (dir < 0)
		return -errno;
	(void)snprintf(un.sun_path, sizeof(un.sun_path), "/proc/self/fd/%d/" HOST_CONTROL_SOCKET,
	               dir);
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (listens)
		ok = fd >= 0 && fchmod(fd, 0600) == 0 && bind(fd, address, sizeof(un)) == 0 &&
		     listen(fd, 8) == 0;
	else
		ok = fd >= 0 && connect(fd, address, sizeof(un)) == 0;
	rc = ok ? fd : -errno;
	if (!ok && fd >= 0)
		(void)close(fd);
	(void)close(dir);
	return rc;
}

/* ---- in the raftctl that runs the programs ---- */

int host_control_listen(const struct host *h, struct rfs_err *err)
{
	char path[PATH_MAX];
	int fd;

	(void)unlink(host_data_path(h, HOST_CONTROL_SOCKET, path));
	fd = open_socket(h, true);
	return fd >= 0 ? fd : rfs_err_set(err, fd, "cannot create %s: %s", path, rfs_strerror(fd));
}

bool host_control_serve(const struct host *h, int listener)
{
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	struct rfs_err err = {0};
	uint8_t request[2];

	if (fd < 0 && accept_must_pause(-errno))
		(void)poll(NULL, 0, ACCEPT_PAUSE_MS);
	if (fd < 0)
		return true;
	if (recv(fd, request, sizeof(request), 0) == sizeof(request) &&
	    request[1] < HOST_PROGRAMS) {
		const char *reply =
		        host_control(h, request[0], request[1], &err) == 0 ? REPLY_OK : err.msg;

		if (request[0] == RUNNER_REMOVE)
			return false; /* the end of this process closes `fd` */
		(void)send(fd, reply, strlen(reply), MSG_NOSIGNAL);
	}
	(void)close(fd);
	return true;
}

/* ---- in the other raftctl ---- */

bool host_is_supervised(const struct host *h)
{
	int fd = open_socket(h, false);

	if (fd >= 0)
		(void)close(fd);
	return fd >= 0;
}

pid_t host_find_supervisor(const struct host *h)
{
	const int fd = open_socket(h, false);
	struct ucred peer = {0};

	if (fd >= 0) {
		(void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof(peer)});
		(void)close(fd);
	}
	return peer.pid;
}

/* Errors: -ESRCH if no raftctl runs the programs, or if it has ended without a reply. */
int host_remote(const struct host *h, enum runner_action action, enum host_program program,
                struct rfs_err *err)
{
	const uint8_t request[2] = {(uint8_t)action, (uint8_t)program};
	char reply[sizeof(err->msg)] = "";
	int fd = open_socket(h, false);

	if (fd >= 0) {
		(void)send(fd, request, sizeof(request), MSG_NOSIGNAL);
		while (recv(fd, reply, sizeof(reply) - 1, 0) < 0 && errno == EINTR)
			continue;
		(void)close(fd);
	}
	if (reply[0] == '\0' && action == RUNNER_REMOVE)
		return 0;
	if (reply[0] == '\0')
		return rfs_err_set(err, -ESRCH, "'%s' no longer runs", host_origin_command(h).text);
	return strcmp(reply, REPLY_OK) == 0 ? 0 : rfs_err_set(err, -EIO, "%s", reply);
}
