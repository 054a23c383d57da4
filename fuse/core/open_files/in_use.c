/* Reports to the leader which removed files this mount uses. */
#include "in_use.h"

#include "handle.h"
#include "../../../src/base/minmax.h"

/* The leader lists newly removed files in batches. The mount pauses this long before it asks for the next batch, so
 * that the kernel has time to forget the files of the previous one. */
#define NEXT_PAGE_MS      50u
#define REPORT_TIMEOUT_MS 60000u

/* ---- reporting to the leader ---- */

static void ask_kernel_to_drop_unused(struct mount *m)
{
	SCOPED(buf_free) struct buf inos = {0};

	removed_files_get_held(&m->in_use.files, &m->kernel_inodes, &inos);
	m->in_use.is_pruned = inos.len == 0 || m->shell->kernel.prune(m, &inos);
}

static uint64_t choose_pause_ms(const struct mount *m, size_t n_new)
{
	if (n_new >= FS_IN_USE_PAGE)
		return NEXT_PAGE_MS;
	return n_new == 0 && !m->in_use.has_listed && client_is_in_crowd(m->client)
	               ? IN_USE_QUIET_MS
	               : IN_USE_EVERY_MS;
}

static void mark_open_files(struct mount *m, size_t n_new)
{
	const struct removed_files *files = &m->in_use.files;

	for (size_t k = files->n - min_u64(n_new, files->n); k < files->n; k++) {
		struct inode *i = inode_find(
		        &m->inodes, kernel_inodes_number(&m->kernel_inodes, files->at[k].ino));

		if (i != NULL)
			i->has_no_name = true;
	}
}

static void on_answer(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);
	struct in_use *u = &m->in_use;
	size_t n_new = 0;

	rfs_check(u->sent != NULL);
	u->sent = NULL;
	if (res->err == 0) {
		n_new = removed_files_add(&u->files, res);
		mark_open_files(m, n_new);
		u->seen = res->value;
		ask_kernel_to_drop_unused(m);
	}
	mount_set_timer(m, MOUNT_TIMER_IN_USE, choose_pause_ms(m, n_new));
}

void in_use_report(struct mount *m)
{
	struct in_use *u = &m->in_use;
	struct fs_op op = {.kind = FS_OP_IN_USE, .linger = {.mount = u->id, .seen = u->seen}};
	SCOPED(buf_free) struct buf inos = {0};

	rfs_check(u->sent == NULL);
	removed_files_report(&u->files, &m->kernel_inodes, &m->inodes, u->is_pruned, &inos);
	op.linger.inos = inos.data;
	op.linger.inos_len = (uint32_t)inos.len;
	u->has_listed = inos.len > 0;
	u->sent = client_submit(m->client, &op, REPORT_TIMEOUT_MS, on_answer, m);
}

/* ---- opening a removed file ---- */

/* As on a local disk, a removed file can still be opened through a bind mount, or through /proc/PID/fd of an O_PATH
 * descriptor. It cannot be opened with open_by_handle_at(2), or by name. An open by name can find the file removed if
 * the mount removed it just after the thread's lookup (owned.h). */
bool in_use_may_open(struct mount *m, pid_t tid, const struct fs_attr *attr)
{
	struct last_lookup *last = &m->lookups[(unsigned)tid % MOUNT_LOOKUPS];
	struct kernel_inode *k = kernel_inodes_find(&m->kernel_inodes, attr->ino);
	bool by_name = last->pid == tid && last->ino == attr->ino;

	/* An open(2) by name comes right after a lookup. Forget that lookup now, so that a second open(2) without a new
	 * lookup does not count as one by name. */
	if (by_name)
		last->ino = 0;
	if (file_is_gone(m, attr) && (by_name || m->shell->processes->opens_by_handle(m, tid)))
		return false;
	if (k != NULL && !by_name)
		k->opened_without_name = true;
	return true;
}
