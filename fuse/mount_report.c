/* Collects what a mount reports about itself. */
#include "mount_report.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "../src/base/clock.h"

#define CUT_MARK "..."

void mount_report(struct client *c, const char *mountpoint, const struct available *a)
{
	static uint64_t run;
	struct wire_mount m = {.version = RAFTFS_VERSION};
	const size_t size = sizeof(m.mount_point);

	if (run == 0)
		run = clock_random_u64();
	m.run = run;
	(void)gethostname(m.hostname, sizeof(m.hostname) - 1);
	if ((size_t)snprintf(m.mount_point, size, "%s", mountpoint) >= size)
		memcpy(m.mount_point + size - sizeof(CUT_MARK), CUT_MARK, sizeof(CUT_MARK));
	if (a != NULL) {
		m.state = available_state(a).stale ? WIRE_MOUNT_STALE : WIRE_MOUNT_OK;
		m.fallback = available_has_copy(a) ? WIRE_FALLBACK_COPY : WIRE_FALLBACK_NODE;
	}
	client_set_mount(c, &m);
}
