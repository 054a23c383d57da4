/* Removes outdated pages of files from the kernel's page cache. */
#include "pages.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <utlist.h>
#include "../locks/optimistic_locks.h"
#include "../locks/fencing.h"
#include "../locks/truncation.h"
#include "../open_files/handle.h"
#include "../state/last_error.h"
#include "../open_files/past_inodes.h"
#include "../requests/acknowledged.h"
#include "../requests/request.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"
#include "../../../src/model/object.h"

#define CHECK_MS_MIN 1u
/* The mount delays another host's change by at most this long while it removes the file's pages from the kernel.
 * Without a limit, that could deadlock: the kernel first writes a dirty page back, and the leader queues that write
 * behind the delayed change. */
#define HOLD_MS_MAX    100u
#define PROBE_EVERY_MS 10u
/* While the access rules are being changed, reads of pages wait, but at most this long. The leader may delay such a
 * change until the cache lease of a dead mount has expired, and this limit is longer than that delay. */
#define PROBE_MS_MAX      1500u
#define WRITE_BACK_MS_MAX 3000u /* longer than an election */

static void wake_up(struct mount *m)
{
	if (!m->closing)
		mount_set_timer(m, MOUNT_TIMER_PAGES, 0);
}

static void check_soon(struct mount *m, struct pages *p)
{
	p->check_every_ms = CHECK_MS_MIN;
	p->check_at_ms = mount_now_ms(m) + CHECK_MS_MIN;
	wake_up(m);
}

/* ---- messages to the kernel ---- */

void pages_tell_size(struct mount *m, struct inode *i, uint64_t size)
{
	if (size <= i->kernel_size || truncation_is_pending(i))
		return;
	m->shell->kernel.grow_file(m, i->ino, size);
	i->kernel_size = size;
}

/* Notify the kernel once each time the file grows, even if a reply already contained the new size. The kernel silently
 * ignores the size in a reply if the inode was invalidated since the request. */
static void tell_checked_size(struct mount *m, struct pages *p, uint64_t size)
{
	if (size > p->checked_size && size == p->inode->kernel_size)
		m->shell->kernel.grow_file(m, p->inode->ino, size);
	else
		pages_tell_size(m, p->inode, size);
	p->checked_size = size;
}

static uint64_t end_of_read(const struct request *r)
{
	const uint64_t end = r->args.offset + r->args.size;

	return end + -end % CLEAN_PAGE_BYTES;
}

/* Returns the first read of the inode's pages that reaches beyond `offset`, or NULL. */
static const struct request *find_next_read(const struct mount *m, const struct inode *i,
                                            uint64_t offset)
{
	const struct request *first = NULL;

	for (const struct request *r = m->requests; r != NULL; r = r->next) {
		if (r->inode != i || r->args.kind != REQUEST_PAGES || end_of_read(r) <= offset)
			continue;
		if (first == NULL || r->args.offset < first->args.offset)
			first = r;
	}
	return first;
}

/* An unanswered read keeps its pages locked, and their removal would wait for it. So in an outage, each step ends
 * before such a read. */
static void remove_from(struct mount *m, const struct pages *p, uint64_t offset)
{
	const struct request *read = p->is_distrusted ? find_next_read(m, p->inode, offset) : NULL;

	while (read != NULL && read->args.offset <= offset) {
		offset = end_of_read(read);
		read = find_next_read(m, p->inode, offset);
	}
	m->pages.removing = p->inode->ino;
	m->pages.removing_offset = offset;
	m->pages.removing_len = read != NULL ? read->args.offset - offset : 0;
	m->shell->kernel.remove_pages(m);
}

static void end_awaiting(struct mount *m, struct pages *p)
{
	m->pages.n_awaited -= p->is_awaited;
	p->is_awaited = false;
}

void pages_note_removed(struct mount *m)
{
	const struct inode *i = inode_find(&m->inodes, m->pages.removing);
	struct pages *p = i != NULL && !m->closing ? i->pages : NULL;

	rfs_check(m->pages.removing != 0);
	if (p != NULL && m->pages.removing_len != 0) {
		remove_from(m, p, m->pages.removing_offset + m->pages.removing_len);
		return;
	}
	if (p != NULL && !p->must_remove) {
		p->is_distrusted = false;
		end_awaiting(m, p);
	}
	m->pages.removing = 0;
	buf_free(&m->pages.stat_path);
	if (!m->closing && mount_is_stopping(m))
		m->on_request_ended(m);
	wake_up(m);
}

static void start_removing(struct mount *m, struct pages *p)
{
	/* The pages of only one file are removed at a time. */
	rfs_check(m->pages.removing == 0);
	p->must_remove = false;
	p->version = 0;
	if (p->is_too_large) {
		buf_printf(&m->pages.stat_path, "%s", m->mountpoint);
		inode_put_path(&m->inodes, NULL, p->inode->ino, &m->pages.stat_path);
		buf_put_u8(&m->pages.stat_path, 0);
		p->is_too_large = false;
	}
	remove_from(m, p, 0);
}

/* ---- polling files for changes ---- */

static bool is_unreadable(const struct request *r, int code)
{
	return code == -EACCES || (r->args.op.at != 0 && last_error_is_for_past(code));
}

/* The holder of such a lock must not get the current pages, but all programs share them. So they stay only for a
 * moment. */
static bool has_outdated_lock(const struct inode *i, uint64_t version)
{
	for (const struct held_lock *l = i->locks; l != NULL; l = l->next)
		if (l->lost)
			return true;
	return optimistic_has_other_version(i, version);
}

static bool are_outdated(const struct request *r, const struct pages *p,
                         const struct fs_result *res)
{
	if (res->err != 0)
		return is_unreadable(r, res->err);
	return p->version < res->attr.version || has_outdated_lock(p->inode, res->attr.version);
}

static void check_done(struct request *r, const struct fs_result *res)
{
	struct pages *p = r->inode->pages;
	struct mount *m = r->mount;

	if (p == NULL)
		return;
	p->is_checking = false;
	if (p->version != 0 && are_outdated(r, p, res)) {
		p->must_remove = true;
		check_soon(m, p);
	} else if (res->err == 0 && !p->must_remove && m->pages.removing != p->inode->ino) {
		tell_checked_size(m, p, res->attr.size);
	}
	wake_up(m);
}

static void start_check(struct mount *m, struct pages *p, uint64_t now)
{
	struct request_args a = {
	        .kind = REQUEST_QUIET,
	        .op = {.kind = FS_OP_GETATTR,
	               .ino = p->inode->ino,
	               .flags = p->was_read ? FS_F_LEASED : 0},
	        .done = check_done,
	        .handles_errors = true,
	        .ino = p->inode->ino,
	};

	rfs_check(!p->is_checking);
	/* Poll an old version of a file with a READ instead of a GETATTR. Its attributes stay readable after `raftctl
	 * destroy` has erased its contents. */
	if (past_has(m, a.ino))
		a.op = (struct fs_op){.kind = FS_OP_READ, .ino = a.ino, .range = {.size = 1}};
	p->is_checking = true;
	p->check_at_ms = now + p->check_every_ms;
	p->check_every_ms = p->check_every_ms < PAGES_CHECK_MS_MAX / 2 ? 2 * p->check_every_ms
	                                                               : PAGES_CHECK_MS_MAX;
	request_start(m, NULL, &a);
}

static bool has_object(struct mount *m, uint64_t ino)
{
	const struct fs_op getattr = {.kind = FS_OP_GETATTR, .ino = without_alias(ino)};
	struct fs_result res;

	return client_answer_cached(m->client, &getattr, &res);
}

/* Handle the reply to probe_if_due(), which finds out when a change of the access rules has been applied. The leader
 * allows no caching from its revocation until it has applied the change. So reads of pages can continue as soon as the
 * root's attributes are in the cache again. */
static void on_probe_result(void *ctx, const struct fs_result *res)
{
	struct mount *m = mount_of_session(ctx);
	uint64_t now = mount_now_ms(m);

	rfs_check(m->pages.probe != NULL && m->pages.all_revoked_ms != 0);
	m->pages.probe = NULL;
	m->pages.probe_at_ms = now + PROBE_EVERY_MS;
	if (res->err != 0 || has_object(m, FS_ROOT_INO) ||
	    now - m->pages.all_revoked_ms >= PROBE_MS_MAX) {
		m->pages.all_revoked_ms = 0;
		requests_resume_waiters(m);
	}
	wake_up(m);
}

/* Reads of pages wait during a change of the access rules. To learn when the change is over, poll the attributes of the
 * cluster's root, which every certificate may read. Returns the time of the next poll, or UINT64_MAX if no timer is
 * needed. */
static uint64_t probe_if_due(struct mount *m, uint64_t now)
{
	const struct fs_op op = {.kind = FS_OP_GETATTR, .ino = FS_ROOT_INO, .flags = FS_F_LEASED};

	if (m->pages.all_revoked_ms == 0 || m->pages.probe != NULL)
		return UINT64_MAX;
	if (now < m->pages.probe_at_ms)
		return m->pages.probe_at_ms;
	m->pages.probe = client_submit(m->client, &op, PROBE_MS_MAX, on_probe_result, m);
	client_allow_caching(m->pages.probe);
	return UINT64_MAX;
}

/* ---- outages ---- */

static void distrust(const struct mount *m, struct pages *p)
{
	if (p->is_distrusted)
		return;
	p->is_distrusted = p->must_remove = true;
	/* A program can exit once its write-backs are acknowledged. */
	for (const struct file *f = p->inode->files; f != NULL; f = f->next)
		if (file_may_change_pages(f))
			fencing_mark_file(m, f);
}

/* Remove the pages if their poll gets no answer, so that the next access waits. Returns when to call this again. */
static uint64_t distrust_unchecked(const struct mount *m, struct pages *p, uint64_t now)
{
	const uint64_t due_ms = p->check_at_ms + PAGES_CHECK_MS_MAX;
	const bool has_pages = p->version != 0 || m->pages.removing == p->inode->ino;

	if (now < due_ms)
		return due_ms;
	if (has_pages && m->options->read == READ_LINEARIZABLE)
		distrust(m, p);
	return now + PAGES_CHECK_MS_MAX;
}

/* Polls still get answers if only the disks of a majority hang. */
static void acknowledge_write_backs(struct mount *m, uint64_t now)
{
	for (struct request *r = m->requests; r != NULL; r = r->next) {
		if (r->args.kind != REQUEST_WRITE_BACK || r->args.is_acknowledged ||
		    r->inode->pages == NULL)
			continue;
		if (now - r->began_ms >= WRITE_BACK_MS_MAX + client_slack_ms(m->client))
			distrust(m, r->inode->pages);
		if (r->inode->pages->is_distrusted)
			acknowledged_add(r);
	}
}

/* ---- the timer ---- */

void pages_check(struct mount *m)
{
	uint64_t now = mount_now_ms(m), next = probe_if_due(m, now);
	struct pages *p;

	DL_FOREACH (!mount_is_stopping(m) ? m->pages.all : NULL, p) {
		if (!p->is_checking && now >= p->check_at_ms)
			start_check(m, p, now);
		next = min_u64(next,
		               p->is_checking ? distrust_unchecked(m, p, now) : p->check_at_ms);
	}
	acknowledge_write_backs(m, now);
	DL_FOREACH (!mount_is_stopping(m) ? m->pages.all : NULL, p)
		if (p->must_remove && m->pages.removing == 0)
			start_removing(m, p);
	if (!mount_has_unwritten_pages(m))
		requests_resume_queue(m, &m->pages.waiters);
	if (m->pages.hold_until_ms != 0 &&
	    (m->pages.removing == 0 || now >= m->pages.hold_until_ms)) {
		m->pages.hold_until_ms = 0;
		mount_update_confirmations(m);
	}
	if (m->pages.hold_until_ms != 0 && m->pages.hold_until_ms < next)
		next = m->pages.hold_until_ms;
	if (next != UINT64_MAX && !m->timer_is_set[MOUNT_TIMER_PAGES])
		mount_set_timer(m, MOUNT_TIMER_PAGES, next > now ? next - now : 1);
}

static void note_dropped(struct mount *m, struct pages *p, bool is_revoked)
{
	check_soon(m, p);
	if (!is_revoked || !p->was_read)
		return;
	p->revoked_ms = mount_now_ms(m);
	p->must_remove = p->version != 0;
	if (m->pages.hold_until_ms == 0 && (p->must_remove || m->pages.removing == p->inode->ino)) {
		m->pages.hold_until_ms = p->revoked_ms + HOLD_MS_MAX;
		mount_update_confirmations(m);
	}
}

void pages_note_dropped(struct mount *m, uint64_t object, bool is_revoked)
{
	struct inode *i =
	        object_is_inode(object)
	                ? inode_find(&m->inodes, kernel_inodes_number(&m->kernel_inodes, object))
	                : NULL;
	struct pages *p;

	if (object == OBJECT_ALL && is_revoked) {
		m->pages.all_revoked_ms = mount_now_ms(m);
		wake_up(m);
	}
	DL_FOREACH (object == OBJECT_ALL ? m->pages.all : NULL, p)
		note_dropped(m, p, is_revoked);
	if (i != NULL && i->pages != NULL && i->pages->was_read)
		note_dropped(m, i->pages, is_revoked);
}

/* ---- requests from the kernel ---- */

bool pages_try_growing(struct mount *m, struct inode *i, const struct fs_attr *attr)
{
	struct pages *p = i->pages;

	if (p == NULL || !p->was_read || attr->size <= i->kernel_size)
		return true;
	if (p->version != 0 && p->version < attr->version) {
		p->must_remove = true;
		check_soon(m, p);
	}
	if (p->must_remove || m->pages.removing == i->ino)
		return false;
	tell_checked_size(m, p, attr->size);
	return true;
}

bool pages_expect_change(struct mount *m, const struct inode *i)
{
	return i->pages != NULL && mount_now_ms(m) - i->pages->revoked_ms < HOLD_MS_MAX &&
	       !past_has(m, i->ino) && !has_object(m, i->ino);
}

static struct pages *find_or_add(struct mount *m, struct inode *i)
{
	if (i->pages == NULL) {
		i->pages = mem_zalloc(sizeof(*i->pages));
		i->pages->inode = i;
		i->pages->checked_size = i->kernel_size;
		if (m->pages.all == NULL)
			m->pages.clean_copies = mem_zalloc(sizeof(*m->pages.clean_copies));
		i->pages->clean_pages.copies = m->pages.clean_copies;
		DL_APPEND(m->pages.all, i->pages);
	}
	return i->pages;
}

void pages_note_empty(struct mount *m, struct inode *i)
{
	rfs_check(i->files != NULL);
	if (i->pages != NULL)
		return;
	find_or_add(m, i)->check_every_ms = PAGES_CHECK_MS_MAX;
	i->pages->check_at_ms = mount_now_ms(m) + PAGES_CHECK_MS_MAX / 2;
	if (!m->timer_is_set[MOUNT_TIMER_PAGES])
		wake_up(m);
}

void pages_note_truncated(struct inode *i)
{
	rfs_check(i->files != NULL);
	i->kernel_size = 0;
	if (i->pages != NULL) {
		i->pages->version = 0;
		i->pages->must_remove = false;
	}
}

void pages_note_read(struct mount *m, struct inode *i, uint64_t offset, size_t size,
                     const struct fs_result *res)
{
	struct pages *p = find_or_add(m, i);
	const bool was_writable = p->is_writable;
	const struct file *f;

	rfs_check(res->err == 0);
	p->was_read = true;
	DL_FOREACH (i->files, f)
		p->is_writable = p->is_writable || (f->flags & O_ACCMODE) == O_RDWR;
	if (p->is_writable && !was_writable)
		for (struct held_lock *l = m->lost_locks; l != NULL; l = l->lost_next)
			fencing_mark_mapped_files(m, l, i);
	if (p->is_writable)
		clean_pages_add(&p->clean_pages, offset, size, res->data, res->data_len);
	if (p->version == 0 || res->attr.version < p->version)
		p->version = res->attr.version;
	if (p->version == res->attr.version && !p->must_remove)
		pages_tell_size(m, i, res->attr.size);
	if (res->data_len < size && res->attr.size < i->kernel_size)
		i->kernel_size = res->attr.size;
	check_soon(m, p);
}

void pages_note_unknown(struct mount *m, struct inode *i)
{
	struct pages *p = find_or_add(m, i);

	p->was_read = true;
	p->version = 1;
	check_soon(m, p);
}

void pages_note_edited(struct inode *i, uint64_t offset, size_t len)
{
	if (i != NULL && i->pages != NULL)
		clean_pages_drop_digests(&i->pages->clean_pages, offset, len);
}

void pages_note_written(const struct mount *m, struct inode *i, const struct fs_result *res)
{
	struct pages *p = i->pages;

	rfs_check(p != NULL && res->err == 0);
	if (p->version == res->value)
		p->version = res->attr.version;
	/* p->version is 0, so the mount believes that it has removed all pages. Yet the kernel has just written one
	 * back: a program dirtied that page during the removal, so the kernel kept it. Record the oldest possible
	 * version, 1, so that the next poll removes the page. */
	else if (p->version == 0 && m->pages.removing != i->ino)
		p->version = 1;
}

void pages_note_refused(struct mount *m, struct pages *p)
{
	p->must_remove = true;
	wake_up(m);
}

/* ---- locks ---- */

void pages_remove_for_lock(struct mount *m, struct pages *p)
{
	p->must_remove |= p->version != 0;
	if (p->is_awaited || (!p->must_remove && m->pages.removing != p->inode->ino))
		return;
	p->is_awaited = true;
	m->pages.n_awaited++;
	wake_up(m);
}

void pages_update_for_lock(struct mount *m, struct inode *i, const struct fs_attr *attr)
{
	struct pages *p = i->pages;

	if (attr->size < i->kernel_size && m->shell->kernel.remove_pages != NULL) {
		p = find_or_add(m, i);
		p->is_too_large = p->must_remove = true;
		check_soon(m, p);
	}
	if (p != NULL && (p->must_remove || p->version < attr->version))
		pages_remove_for_lock(m, p);
}

/* ---- startup and shutdown ---- */

void pages_restore(struct mount *m, struct inode *i, const struct pages *saved)
{
	struct pages *p = find_or_add(m, i);

	rfs_check(i->files != NULL);
	p->version = saved->version;
	p->is_writable = saved->is_writable;
	p->was_read = saved->was_read;
	p->must_remove = saved->must_remove;
	p->revoked_ms = saved->revoked_ms;
	p->check_every_ms = CHECK_MS_MIN;
}

void pages_end(struct mount *m, struct inode *i)
{
	rfs_check(i->files == NULL);
	if (i->pages == NULL)
		return;
	rfs_check(i->pages->inode == i);
	if (i->pages->is_awaited)
		wake_up(m);
	end_awaiting(m, i->pages);
	DL_DELETE(m->pages.all, i->pages);
	clean_pages_free(&i->pages->clean_pages);
	free(i->pages);
	i->pages = NULL;
	if (m->pages.all == NULL) {
		free(m->pages.clean_copies);
		m->pages.clean_copies = NULL;
	}
}

void pages_start(struct mount *m)
{
	if (m->pages.all != NULL || m->pages.all_revoked_ms != 0)
		wake_up(m);
}
