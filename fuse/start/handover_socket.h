/* The socket between the old and the new process in a handover.
 *
 * Each mount listens on the abstract Unix socket "raftfs/MAJOR:MINOR/RANDOM", with the mount's device number. The new
 * process finds that name in /proc/net/unix. So no file is left after a crash, and another user cannot take the name
 * first. Both sides accept only a process of their own user. */
#ifndef RFS_FUSE_START_HANDOVER_SOCKET_H
#define RFS_FUSE_START_HANDOVER_SOCKET_H

#include <sys/types.h>
#include "../../src/base/err.h"
#include "../../src/base/fields.h"
#include "../../src/roster/name.h"

/* The messages between the old and the new process in a handover, in their order. Later releases must understand
 * them. */
enum handover_kind {
	/* The old process describes the mount, in a memory file with a struct handover_offer. */
	HANDOVER_OFFER = 'O',
	/* The new process asks the old one to stop its node and the helper process of -o notify. */
	HANDOVER_PREPARE = 'P',
	/* The old process has stopped its node and the helper process. */
	HANDOVER_PREPARED = 'p',
	/* The new process asks the old one to stop serving, and to send its state. */
	HANDOVER_PAUSE = 'S',
	/* The old process sends a memory file with its state (saved_mount.h), and /dev/fuse. */
	HANDOVER_STATE = 's',
	/* The new process has loaded the state. It serves the mount once it has sent this. */
	HANDOVER_TAKEN = 'T',
	/* The old process may send this instead of any other message, with a text that says why it refuses. */
	HANDOVER_REFUSED = 'R',
	/* A guardian (guardian.h) passes the mount's descriptors to the next raftfs, one in each such message. A
	 * handover does not use this kind. */
	HANDOVER_KEPT = 'K',
};

/* The values of `socket_name` below. They are the prefixes of the socket names of a raftfs and of a guardian. */
#define HANDOVER_SERVER   "raftfs"
#define HANDOVER_GUARDIAN "raftfs-standby"

#define HANDOVER_FDS 2u

struct handover_offer {
	/* The mount's saved state without open files, locks and session, from mount_save_connection(). */
	const uint8_t *mount;
	const uint8_t *args; /* the command line; each word ends with a NUL */
	uint32_t mount_len, args_len;
	/* `directory` is the working directory in which the old process was started. */
	char mountpoint[4096], directory[4096];
	/* Empty if the mount has no cluster file, and uses an embedded node. */
	char cluster_file[4096];
	bool runs_node, has_leader;
	uint64_t watchdog_ms; /* the timeout of the service's watchdog (guardian.h) */
	/* The name in the mount's certificate. It is empty without TLS, and for a node's certificate. */
	char cert_name[CERT_WORD_MAX + 1];
};
extern const struct fields handover_offer_fields;

/* The next three functions return a non-blocking socket, or -errno. */
[[nodiscard]] int handover_listen(const char *mountpoint, const char *socket_name);
/* Accept a connection, and store the id of the connecting process in *pid. The id is 0 if that process is in another
 * PID namespace. Returns -EPERM if it belongs to another user. */
[[nodiscard]] int handover_accept(int listener, pid_t *pid);
/* Connect to the process that listens for this mountpoint. Returns -ESRCH if no process of this user listens. */
[[nodiscard]] int handover_connect(const char *mountpoint, const char *socket_name);

/* Send the message `kind` with `n_fds` descriptors, which the caller keeps. Returns 0 or -errno. */
[[nodiscard]] int handover_send(int channel, enum handover_kind kind, const int *fds, size_t n_fds);
void handover_refuse(int channel, const char *why);

/* Wait for the message `kind` with exactly `n_fds` descriptors, which the caller must close. Returns 0, -ETIMEDOUT,
 * -ECONNRESET if the other process has exited, -ECONNREFUSED if it sent HANDOVER_REFUSED, or RFS_EPROTO for any other
 * message. */
[[nodiscard]] int handover_receive(int channel, enum handover_kind kind, int *fds, size_t n_fds,
                                   uint64_t timeout_ms, struct rfs_err *err);

#endif
