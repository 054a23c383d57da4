/* Prevents a host that has left its cluster from setting itself up again when its container or service restarts. */
#include "host_permanent.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "host_machine.h"
#include "host_offer.h"

#define LEFT_FILE "has-left"
#define POLL_MS   200

bool host_is_permanent(const struct host *h)
{
	const char *value = getenv("RAFTFS_PERMANENT"); // NOLINT(concurrency-mt-unsafe)

	return h->foreground && value != NULL && strcmp(value, "1") == 0;
}

int host_note_leaving(const struct host *h, struct rfs_err *err)
{
	char path[PATH_MAX];

	/* The marker file is empty, so that it can be created even if the disk has no free blocks. */
	return host_is_permanent(h) ? host_write_file(host_data_path(h, LEFT_FILE, path), "", err)
	                            : 0;
}

bool host_wait_while_left(const struct host *h)
{
	char path[PATH_MAX];

	if (access(host_data_path(h, LEFT_FILE, path), F_OK) != 0)
		return true;
	if (!host_is_permanent(h)) {
		(void)unlink(path);
		return true;
	}
	host_suggest(
	        h, SHELL_LINE("rm", path).text,
	        "this host has left its cluster, so raftfs was not started. Remove the container "
	        "or service that starts raftfs. To set the host up again instead, run");
	while (access(path, F_OK) == 0 && machine_pause(h, POLL_MS, CLUSTER_NO_DEADLINE))
		continue;
	return !interrupts_pending();
}
