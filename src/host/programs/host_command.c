/* What all commands for this host do: find and lock the host. */
#include "host_command.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/file.h>

#include <unistd.h>
#include "../../base/clock.h"
#include "../state/host_offer.h"
#include "../state/host_origin.h"
#include "host_lost_settings.h"
#include "host_options.h"
#include "host_runner.h"

#define PROBE_WAIT_MS  5000u
#define PROBE_EVERY_MS 10

static int lock_fd = -1;

/* Commands take the lock in exclusive mode. `raftctl doctor` briefly takes it in shared mode, to check whether a
 * command is running. So retry as long as the lock is only held in shared mode. */
static bool take_lock(int fd)
{
	const uint64_t until_ms = clock_mono_ms() + PROBE_WAIT_MS;

	while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
		if (clock_mono_ms() >= until_ms || flock(fd, LOCK_SH | LOCK_NB) != 0)
			return false;
		(void)flock(fd, LOCK_UN);
		(void)poll(NULL, 0, PROBE_EVERY_MS);
	}
	return true;
}

int host_lock(const struct host *h, struct rfs_err *err)
{
	if (lock_fd < 0)
		lock_fd = open(h->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (lock_fd < 0)
		return errno == ENOENT ? 0 : host_errno(err, "open", h->data_dir);
	if (!take_lock(lock_fd))
		return rfs_err_set(err, -EBUSY,
		                   "another raftctl is changing %s. Wait for it to finish",
		                   h->data_dir);
	return 0;
}

void host_unlock(void)
{
	if (lock_fd >= 0)
		(void)close(lock_fd);
	lock_fd = -1;
}

int host_find(struct host *h, struct rfs_err *err)
{
	const char *given = h->choices.data_dir;
	char dir[HOST_DIR_BYTES] = HOST_DEFAULT_DATA_DIR;
	int rc;

	if (given != NULL && host_resolve_dir("--data-dir", given, dir, err) != 0)
		return err->code;
	rc = host_load(h, HOST_ETC_DIR, err);
	if (rc == -ENOENT || (given != NULL && strcmp(h->data_dir, dir) != 0))
		rc = host_load(h, dir, err);
	if (rc == -ENOENT && host_check_no_loss(given, err) != 0)
		return err->code;
	if (rc == -ENOENT)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "neither 'raftctl init' nor 'raftctl join' has set up a host in "
		                   "%s. For another directory, use --data-dir DIR",
		                   dir);
	h->runner = h->foreground ? host_remote : host_services;
	return rc;
}

int host_open(struct host *h, struct rfs_err *err)
{
	return host_find(h, err) != 0 ? err->code : host_lock(h, err);
}

int host_check_ready(const struct host *h, struct rfs_err *err)
{
	if (h->state != HOST_READY)
		return rfs_err_set(err, -EBUSY, "'%s' has not finished. Run it again first",
		                   h->state == HOST_UNFINISHED ? host_origin_command(h).text
		                                               : "raftctl leave");
	return 0;
}

static struct shell_line build_start_command(const struct host *h)
{
	const struct host_origin origin = host_origin_of(h);
	const bool has_joined = origin.kind == ORIGIN_JOIN;
	struct shell_line command = SHELL_LINE("raftctl", has_joined ? "join" : "init");

	if (has_joined)
		SHELL_ADD(&command, origin.operand, "TOKEN");
	SHELL_ADD(&command, host_has_node(h) ? NULL : "--mount-only", "--foreground", "--data-dir",
	          h->data_dir);
	return command;
}

/* Returns the words to insert between "run" and the start command in a message. */
static const char *explain_token(const struct host *h)
{
	return host_origin_of(h).kind == ORIGIN_JOIN ? " this, with any word as TOKEN" : "";
}

void host_print_start_command(const struct host *h)
{
	host_suggest(h, build_start_command(h).text, "to start this host, run%s", explain_token(h));
}

int host_open_ready(struct host *h, struct rfs_err *err)
{
	if (host_open(h, err) != 0 || host_check_ready(h, err) != 0)
		return err->code;
	if (!h->foreground || host_is_supervised(h))
		return 0;
	(void)rfs_err_set(err, -ESRCH,
	                  "raftfs is stopped on this host. First run%s:", explain_token(h));
	return host_offer(h, build_start_command(h), err);
}
