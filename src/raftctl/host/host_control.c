/* Lets leave, rebuild and upgrade control the programs of a raftctl that runs with --foreground.
 *
 * Each connection to the socket in the data directory carries one request of two bytes: the action
 * and the program. The reply is "ok" or an error message. */
#include "host_control.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum action {
	ACTION_START = 1,
	ACTION_STOP,
	ACTION_CHECK,
	ACTION_REMOVE,
	ACTION_PLAN_HANDOVER,
	ACTION_HAND_OVER
};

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

static int execute_action(const struct host *h, enum action action, enum host_program program,
                          struct rfs_err *err)
{
	switch (action) {
	case ACTION_START: return h->runner->start(h, program, err);
	case ACTION_STOP: return h->runner->stop(h, program, err);
	case ACTION_CHECK: return h->runner->check(h, program, err);
	case ACTION_REMOVE: return h->runner->remove(h, err);
	case ACTION_PLAN_HANDOVER: return 0; /* an older raftctl refuses this action */
	case ACTION_HAND_OVER: return h->runner->hand_over(h, err);
	}
	return rfs_err_set(
	        err, -EINVAL,
	        "the raftctl that runs this host with --foreground does not support this request");
}

bool host_control_serve(const struct host *h, int listener)
{
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	struct rfs_err err = {0};
	uint8_t request[2];

	if (fd < 0)
		return true;
	if (recv(fd, request, sizeof(request), 0) == sizeof(request) &&
	    request[1] < HOST_PROGRAMS) {
		const char *reply =
		        execute_action(h, request[0], request[1], &err) == 0 ? REPLY_OK : err.msg;

		if (request[0] == ACTION_REMOVE)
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

/* Errors: -ESRCH if no raftctl runs the programs, or if it has ended without a reply. */
static int request_action(const struct host *h, enum action action, enum host_program program,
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
	if (reply[0] == '\0')
		return rfs_err_set(err, -ESRCH, "'raftctl %s' no longer runs", h->origin);
	return strcmp(reply, REPLY_OK) == 0 ? 0 : rfs_err_set(err, -EIO, "%s", reply);
}

static int request_start(const struct host *h, enum host_program program, struct rfs_err *err)
{
	return request_action(h, ACTION_START, program, err);
}

static int request_stop(const struct host *h, enum host_program program, struct rfs_err *err)
{
	return request_action(h, ACTION_STOP, program, err);
}

static int request_check(const struct host *h, enum host_program program, struct rfs_err *err)
{
	return request_action(h, ACTION_CHECK, program, err);
}

static int request_remove(const struct host *h, struct rfs_err *err)
{
	int rc = request_action(h, ACTION_REMOVE, HOST_NODE, err);

	return rc == -ESRCH ? 0 : rc;
}

static int request_plan(const struct host *h, char options[HOST_ALL_OPTIONS_BYTES],
                        struct rfs_err *err)
{
	int rc = request_action(h, ACTION_PLAN_HANDOVER, HOST_MOUNT, err);

	host_mount_options(h, options);
	if (rc != -EIO)
		return rc;
	return rfs_err_set(err, -EOPNOTSUPP,
	                   "the raftctl that runs with --foreground is too old for a handover");
}

static int request_handover(const struct host *h, struct rfs_err *err)
{
	return request_action(h, ACTION_HAND_OVER, HOST_MOUNT, err);
}

const struct host_runner host_remote = {request_start,  request_stop, request_check,
                                        request_remove, request_plan, request_handover};
