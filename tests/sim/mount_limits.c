/* See mount_limits.h. */
#include "mount_limits.h"

#include <errno.h>

uint64_t mount_draw_clock_rate(struct sim *s)
{
	return rng_between(&s->rng, EXCUSED(HOST_CLOCKS_KEEP_PACE) ? 910 : 300, 1200);
}

static bool means_outage(int code)
{
	return code == -ETIMEDOUT || code == -EROFS || code == RFS_ENOQUORUM ||
	       code == RFS_EUNKNOWN || code == RFS_ESESSION;
}

void mount_check_result(const struct sim_host *h, int result)
{
	if (result >= 0 || (means_outage(result) && EXCUSED(CALLS_MAY_TIME_OUT)) ||
	    ((result == -ENOSPC || result == -EDQUOT) && EXCUSED(CALLS_MAY_LACK_SPACE)))
		return;
	sim_fail(h->sim, "%s: a call fails without a cause: %s", h->name, rfs_strerror(result));
}
