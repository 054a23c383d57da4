/* Starts and stops the core of a mount, and lists its operations for libfuse. */
#include "core.h"

#include "open_files/in_use.h"
#include "caches/kernel_cache.h"
#include "caches/going_back.h"
#include "handover/messages.h"
#include "locks/lock_probes.h"
#include "locks/truncation_order.h"
#include "ops/directory_mirrors.h"
#include "ops/ops.h"
#include "caches/pages.h"
#include "requests/checks.h"
#include "requests/request.h"
#include "requests/top_query.h"
#include "requests/usage.h"
#include "dot_raft/virtual.h"
#include "open_files/writing.h"

/* There is no fsyncdir, so fsync(2) of a directory succeeds at once. That is correct, because a change
 * is already durable when its system call returns. */
const struct fuse_lowlevel_ops mount_operations = {
        .lookup = op_lookup,
        .forget = op_forget,
        .getattr = op_getattr,
        .setattr = op_setattr,
        .readlink = op_readlink,
        .statfs = op_statfs,
        .access = op_access,
        .mknod = op_mknod,
        .mkdir = op_mkdir,
        .symlink = op_symlink,
        .create = op_create,
        .link = op_link,
        .unlink = op_unlink,
        .rmdir = op_rmdir,
        .rename = op_rename,
        .open = op_open,
        .read = op_read,
        .write = op_write,
        .flush = op_flush,
        .fsync = op_fsync,
        .release = op_release,
        .flock = op_flock,
        .setlk = op_setlk,
        .getlk = op_getlk,
        .opendir = op_opendir,
        .readdir = op_readdir,
        .readdirplus = op_readdir,
        .releasedir = op_releasedir,
        .fallocate = op_fallocate,
        .lseek = op_lseek,
        .copy_file_range = op_copy_file_range,
        .setxattr = op_setxattr,
        .getxattr = op_getxattr,
        .listxattr = op_listxattr,
        .removexattr = op_removexattr,
};

void mount_init(struct mount *m, const struct mount_setup *s)
{
	*m = (struct mount){.magic = MOUNT_MAGIC,
	                    .shell = s->shell,
	                    .client = s->client,
	                    .options = s->options,
	                    .view = s->options->view,
	                    .at = s->at,
	                    .mountpoint = s->mountpoint,
	                    .cluster = s->cluster,
	                    .pid = s->pid,
	                    .uid = s->uid,
	                    .gid = s->gid,
	                    .in_use = {.id = s->id},
	                    .kernel_cache = {.tick_ms = s->tick_ms},
	                    /* File handles start at a random number, because the kernel may still
	                     * use those of a crashed raftfs. */
	                    .last_handle = s->id >> 1,
	                    .kernel_drops_names = s->kernel_drops_names};
	m->view.has_acl = s->options->acl;
	m->view.root = s->root != 0 ? s->root : FS_ROOT_INO;
	m->commands.last_number = (uint32_t)s->id;
	m->started_s = (time_t)(m->shell->date_ns(m) / 1000000000u);
}

static void on_object_dropped(void *ctx, uint64_t object, bool is_revoked)
{
	struct mount *m = mount_of_session(ctx);

	kernel_cache_drop(m, object);
	pages_note_dropped(m, object, is_revoked);
}

void mount_begin(struct mount *m)
{
	rfs_check(m->requests == NULL && !m->closing);
	client_on_drop(m->client, on_object_dropped, m);
	client_on_unclaimed(m->client, lock_on_unclaimed, m);
	client_on_top(m->client, usage_put_sample, m);
	top_query_start(m);
	kernel_cache_start(m);
	mount_set_timer(m, MOUNT_TIMER_IN_USE, 0);
	mount_set_timer(m, MOUNT_TIMER_LOCKS, 0);
	writing_start(m);
	pages_start(m);
	truncation_order_watch(m);
	directory_mirrors_start(m);
}

void mount_on_timer(struct mount *m, enum mount_timer timer)
{
	rfs_check(timer < MOUNT_TIMERS && m->timer_is_set[timer]);
	m->timer_is_set[timer] = false;
	switch (timer) {
	case MOUNT_TIMER_REQUESTS: requests_check(m); break;
	case MOUNT_TIMER_PAGES: pages_check(m); break;
	case MOUNT_TIMER_IN_USE:
		in_use_report(m);
		going_back_look_up(m);
		break;
	case MOUNT_TIMER_WRITING: writing_report(m); break;
	case MOUNT_TIMER_LOCKS: lock_probes_on_timer(m); break;
	case MOUNT_TIMER_DIRECTORIES: directory_mirrors_on_timer(m); break;
	case MOUNT_TIMER_TRUNCATIONS: requests_send_due_truncations(m); break;
	case MOUNT_TIMER_KERNEL_CACHE: kernel_cache_check(m); break;
	}
}

void mount_close(struct mount *m)
{
	rfs_check(!m->closing);
	m->closing = true;
	requests_abandon(m);
	virtual_abandon(m);
	client_cancel_and_clear(&m->in_use.sent);
	client_cancel_and_clear(&m->lost.root_lookup);
	client_cancel_and_clear(&m->writing.sent);
	client_cancel_and_clear(&m->pages.probe);
	lock_probes_cancel(m);
	top_query_stop(m);
	client_on_drop(m->client, NULL, NULL);
	client_on_unclaimed(m->client, NULL, NULL);
	client_on_top(m->client, NULL, NULL);
	client_hold_confirmations(m->client, false);
}

void mount_free(struct mount *m)
{
	files_drop_all(m);
	inode_table_free(&m->inodes);
	kernel_inodes_free(&m->kernel_inodes);
	kernel_cache_free(m);
	removed_files_free(&m->in_use.files);
	seen_files_clear(&m->seen);
	repeated_calls_clear(&m->repeated_calls);
	messages_free(m);
	usage_free(m);
	buf_free(&m->pages.stat_path);
	buf_free(&m->lost_lock_lines);
	buf_free(&m->last_error);
	buf_free(&m->last_error_nameless);
	m->magic = 0;
}
