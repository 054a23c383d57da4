/* Looks up .raft/status again after the kernel has evicted that name. */
#include "status_name.h"

#include "core/dot_raft/virtual.h"
#include "core/ops/ops.h"
#include "probe.h"

/* A probe keeps the mount busy for a moment. So it must not meet the umount(8) that a script runs right after a
 * remount or a handover. The delay also limits the number of probes under constant memory pressure. */
#define DELAY_MS 300u

static void on_refreshed(void *ctx, int)
{
	struct linux_mount *m = ctx;

	m->status_probe = NULL;
}

static void on_refresh_timer(uv_timer_t *timer)
{
	struct linux_mount *m = timer->data;

	if (m->status_probe != NULL)
		status_name_refresh(m);
	else if (!mount_is_stopping(&m->core))
		m->status_probe = probe_start(m->loop, m->core.mountpoint, on_refreshed, m,
		                              &(struct rfs_err){});
}

void status_name_refresh(struct linux_mount *m)
{
	if (!uv_is_active((uv_handle_t *)&m->status_timer))
		(void)uv_timer_start(&m->status_timer, on_refresh_timer, DELAY_MS, 0);
}

/* The kernel keeps the name .raft as long as it has a name below it. */
static void wrap_forget(fuse_req_t req, fuse_ino_t ino, uint64_t nlookup)
{
	if (ino == VIRTUAL_STATUS_INO || ino == VIRTUAL_DIR)
		status_name_refresh(linux_mount_of(mount_of(req)));
	op_forget(req, ino, nlookup);
}

void status_name_wrap_operations(struct fuse_lowlevel_ops *ops)
{
	ops->forget = wrap_forget;
}

void status_name_open(struct linux_mount *m)
{
	(void)uv_timer_init(m->loop, &m->status_timer);
	m->status_timer.data = m;
}

void status_name_close(struct linux_mount *m, uv_close_cb closed)
{
	if (m->status_probe != NULL)
		probe_end(m->status_probe);
	m->status_probe = NULL;
	uv_close((uv_handle_t *)&m->status_timer, closed);
}
