#include "boot.h"

#include <stdlib.h>
#include "../../base/clock.h"
#include "../../base/process/service_manager.h"
#include "systemctl.h"

#define POLL_MS 200

static const char *get_own_unit(void)
{
	return getenv("RAFTFS_SYNC_PREPARE_UNIT"); // NOLINT(concurrency-mt-unsafe)
}

bool boot_is_blocking(struct connection *c, const char *unit)
{
	return get_own_unit() != NULL && systemctl_is_after(c, unit, get_own_unit());
}

/* Whether the service that reads the synced files has to wait for `unit` anyway, even if sync does not. That is the
 * case if systemd orders the service after `unit`. If systemd is not about to start the service, this function checks
 * the ordering of sysinit.target instead, because all ordinary services start after that target. */
static bool is_awaited_anyway(struct connection *c, const char *unit)
{
	const char *service = getenv("RAFTFS_SYNC_SERVICE"); // NOLINT(concurrency-mt-unsafe)
	const bool is_due = service != NULL && systemctl_has_job(c, service);

	return systemctl_is_after(c, is_due ? service : "sysinit.target", unit);
}

void boot_wait_for_unit(struct connection *c, const char *unit, uint64_t end_ms)
{
	if (get_own_unit() == NULL || !systemctl_has_job(c, unit) || boot_is_blocking(c, unit))
		return;
	if (is_awaited_anyway(c, unit))
		end_ms = UINT64_MAX;
	while (!interrupts_pending() && clock_mono_ms() < end_ms && systemctl_has_job(c, unit)) {
		/* Ask systemd for another 2 minutes, so that this process is not killed by TimeoutStartSec while it
		 * waits. */
		service_manager_notify("EXTEND_TIMEOUT_USEC=120000000");
		service_manager_flush();
		(void)connection_poll(c, -1, POLL_MS);
	}
}

void boot_wait_for_file_systems(struct connection *c)
{
	const uint64_t end_ms = clock_mono_ms() + c->cluster.timeout_ms;

	boot_wait_for_unit(c, "local-fs.target", end_ms);
	boot_wait_for_unit(c, "systemd-remount-fs.service", end_ms);
}
