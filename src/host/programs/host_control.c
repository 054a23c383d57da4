/* Lets leave, mount, rebuild and upgrade control the programs of a raftctl that runs with --foreground.
 *
 * Each connection to the socket in the data directory carries one request. It has two bytes, the action
 * and the program, or else the action, ONE_MOUNT and the path of a mount. The reply is "ok" or an error message. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>
#include "../../base/check.h"
#include "../../base/network/accept_pause.h"
#include "../state/host_machine.h"
#include "../state/host_origin.h"
#include "host_runner.h"

#define REPLY_OK "ok"
#define POLL_MS  50u
/* Not a program, so the raftctl of release 1.3.0 closes the connection without a reply. */
#define ONE_MOUNT HOST_PROGRAMS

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

bool host_control_serve(const struct host *h, int listener, host_mount_runner *run_mount)
{
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	struct rfs_err err = {0};
	uint8_t request[2 + HOST_DIR_BYTES] = {0};

	if (fd < 0 && accept_must_pause(-errno))
		(void)poll(NULL, 0, ACCEPT_PAUSE_MS);
	if (fd < 0)
		return true;
	if (recv(fd, request, sizeof(request) - 1, 0) >= 2 && request[1] <= ONE_MOUNT) {
		const bool names_mount = request[1] == ONE_MOUNT;
		const int rc = names_mount ? run_mount(h, request[0], (char *)request + 2, &err)
		                           : host_control(h, request[0], request[1], &err);
		const char *reply = rc == 0 ? REPLY_OK : err.msg;

		if (request[0] == RUNNER_REMOVE && !names_mount)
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

/* Errors: -ESRCH if no raftctl runs the programs, or if it has not replied. */
static int send_request(const struct host *h, enum runner_action action, uint8_t subject,
                        const char *path, struct rfs_err *err)
{
	char request[2 + HOST_DIR_BYTES], reply[sizeof(err->msg)] = "";
	const int n = snprintf(request, sizeof(request), "%c%c%s", (int)action, subject, path);
	int fd = open_socket(h, false);

	if (fd >= 0) {
		(void)send(fd, request, (size_t)n, MSG_NOSIGNAL);
		while (recv(fd, reply, sizeof(reply) - 1, 0) < 0 && errno == EINTR)
			continue;
		(void)close(fd);
	}
	if (reply[0] == '\0')
		return rfs_err_set(err, -ESRCH, "'%s' no longer runs", host_origin_command(h).text);
	return strcmp(reply, REPLY_OK) == 0 ? 0 : rfs_err_set(err, -EIO, "%s", reply);
}

int host_remote(const struct host *h, enum runner_action action, enum host_program program,
                struct rfs_err *err)
{
	const bool is_removal = action == RUNNER_REMOVE;
	const int rc = send_request(h, action, (uint8_t)program, "", is_removal ? NULL : err);

	return is_removal ? 0 : rc;
}

int host_check_supervisor(const struct host *h, struct rfs_err *err)
{
	const int rc = send_request(h, RUNNER_CAN_HAND_OVER, ONE_MOUNT, h->mount, err);

	if (rc != -ESRCH || !host_is_supervised(h))
		return rc;
	return rfs_err_set(err, -EIO,
	                   "'%s --foreground' still runs an older release, which has only one mount. "
	                   "Restart it first",
	                   host_origin_command(h).text);
}

/* ---- one mount, with either runner ---- */

int host_control_mount(const struct host *h, enum runner_action action, const char *path,
                       struct rfs_err *err)
{
	rfs_check(action != RUNNER_REMOVE || host_find_further(h, path) != NULL);
	if (!h->foreground)
		return host_service_mount(action, path, err);
	if (h->n_further == 0) /* release 1.3.0 understands this request too */
		return host_remote(h, action, HOST_MOUNT, err);
	return send_request(h, action, ONE_MOUNT, path, err);
}

int host_await_mount(const struct host *h, const char *path, bool must_be_fresh,
                     struct rfs_err *err)
{
	const uint64_t deadline_ms = machine_now_ms(h) + 3 * h->timeout_ms;
	bool is_ready;

	do {
		(void)machine_pause(h, POLL_MS, CLUSTER_NO_DEADLINE);
		is_ready = h->machine->has_mount(path, must_be_fresh);
		if (machine_check_interrupt(h, err) != 0 ||
		    host_control_mount(h, RUNNER_CHECK, path, err) != 0)
			return err->code;
	} while (!is_ready && machine_now_ms(h) < deadline_ms);
	if (!is_ready)
		return rfs_err_set(err, RFS_ENOQUORUM, "the mount at %s did not get ready in time",
		                   path);
	return 0;
}
