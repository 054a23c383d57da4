/* Connects the core of a mount to the clocks, timers, kernel and processes of this host. */
#include "shell.h"

#include <unistd.h>
#include "available/available.h"
#include "core/core.h"
#include "core/caches/pages.h"
#include "device.h"
#include "fuse_protocol.h"
#include "page_cache.h"
#include "probe.h"
#include "proc/processes.h"
#include "reply_deadline.h"
#include "proc/submounts.h"
#include "../src/base/clock.h"

/* ---- time ---- */

static uint64_t now_ms(const struct mount *)
{
	return clock_mono_ms();
}

static uint64_t date_ns(const struct mount *)
{
	return clock_real_ns();
}

static void on_timer(uv_timer_t *t)
{
	struct linux_mount *m = linux_mount_of(t->data);

	mount_on_timer(&m->core, (enum mount_timer)(t - m->timers));
}

static void set_timer(struct mount *m, enum mount_timer timer, uint64_t after_ms)
{
	(void)uv_timer_start(&linux_mount_of(m)->timers[timer], on_timer, after_ms, 0);
}

/* ---- the kernel ---- */

/* Read the coarse clock, which advances with the kernel's ticks. The kernel expires cached names and attributes by
 * these ticks. */
static uint64_t kernel_now_ms(const struct mount *)
{
	struct timespec t;

	rfs_check(clock_gettime(CLOCK_MONOTONIC_COARSE, &t) == 0);
	return (uint64_t)fs_time_ns(t) / 1000000u;
}

uint64_t shell_tick_ms(void)
{
	struct timespec t;

	rfs_check(clock_getres(CLOCK_MONOTONIC_COARSE, &t) == 0);
	return ((uint64_t)fs_time_ns(t) + 999999u) / 1000000u;
}

static bool set_reply_deadline(struct mount *m, uint64_t deadline_ms)
{
	return protocol_orders_attributes(&linux_mount_of(m)->protocol) &&
	       reply_deadline_set(deadline_ms);
}

static bool expire_attributes(struct mount *m, uint64_t ino)
{
	return page_cache_expire_attributes(fuse_session_fd(linux_mount_of(m)->session), ino);
}

static void remove_pages_work(uv_work_t *work)
{
	const struct linux_mount *m = work->data;
	const struct mount_pages *pages = &m->core.pages;

	page_cache_remove(fuse_session_fd(m->session), pages->removing, pages->removing_offset,
	                  pages->removing_len);
	if (pages->stat_path.len > 0)
		probe_stat((const char *)pages->stat_path.data);
}

static void remove_pages_done(uv_work_t *work, int)
{
	struct linux_mount *m = linux_mount_of(work->data);

	if (m->core.closing)
		uv_close((uv_handle_t *)&m->timers[MOUNT_TIMER_PAGES], m->pages_closed);
	pages_note_removed(&m->core);
}

static void remove_pages(struct mount *core)
{
	struct linux_mount *m = linux_mount_of(core);

	(void)uv_queue_work(m->loop, &m->pages_work, remove_pages_work, remove_pages_done);
}

static void grow_file(struct mount *m, uint64_t ino, uint64_t size)
{
	page_cache_grow(fuse_session_fd(linux_mount_of(m)->session), ino, size);
}

static bool prune_inodes(struct mount *m, const struct buf *inos)
{
	return page_cache_prune(fuse_session_fd(linux_mount_of(m)->session), inos);
}

static bool has_submounts(struct mount *m, uint64_t parent, const char *name)
{
	return submounts_are_below(linux_mount_of(m), parent, name);
}

/* ---- the table of functions for the core ---- */

const struct mount_shell linux_shell = {
        .now_ms = now_ms,
        .date_ns = date_ns,
        .set_timer = set_timer,
        .processes = &linux_processes,
        .kernel = {.write_reply = device_write_reply,
                   .acknowledge_write = device_acknowledge_write,
                   .now_ms = kernel_now_ms,
                   .set_reply_deadline = set_reply_deadline,
                   .expire_attributes = expire_attributes,
                   .remove_pages = remove_pages,
                   .grow_file = grow_file,
                   .prune = prune_inodes,
                   .has_submounts = has_submounts},
        .available = {.route = available_choose_route,
                      .read = available_read_source,
                      .note_answer = available_note_quorum,
                      .note_stale_answer = available_note_source,
                      .set_root = available_set_root,
                      .note_lack_of_root = available_note_lack_of_root,
                      .put_status = available_describe},
};

void shell_open(struct linux_mount *m)
{
	for (unsigned i = 0; i < MOUNT_TIMERS; i++) {
		(void)uv_timer_init(m->loop, &m->timers[i]);
		m->timers[i].data = m;
	}
	m->pages_work.data = m;
}

void shell_close(struct linux_mount *m, uv_close_cb closed)
{
	m->pages_closed = closed;
	for (unsigned i = 0; i < MOUNT_TIMERS; i++) {
		(void)uv_timer_stop(&m->timers[i]);
		if (i != MOUNT_TIMER_PAGES || m->core.pages.removing == 0)
			uv_close((uv_handle_t *)&m->timers[i], closed);
	}
}
