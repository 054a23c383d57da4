/* Writes a mount's state as records (records.h), and loads it in the new process of a handover. */
#include "saved_core.h"

#include <string.h>
#include <utlist.h>
#include "../open_files/commands.h"
#include "../locks/locks.h"
#include "records.h"
#include "resume.h"
#include "../../../src/client/handover.h"

/* ---- saving ---- */

static void put_record(struct buf *out, enum record_kind kind, const void *from)
{
	buf_put_u8(out, (uint8_t)kind);
	fields_put_item(out, record_fields(kind), from);
}

static void put_bytes(struct buf *out, enum record_kind kind, const void *p, size_t len)
{
	if (len > 0)
		put_record(out, kind, &(struct saved_bytes){.p = p, .len = (uint32_t)len});
}

/* Save what the mount remembers about the latest system calls of each thread. */
static void save_threads(const struct mount *m, struct buf *out)
{
	for (size_t k = 0; k < MOUNT_LOOKUPS; k++)
		if (m->lookups[k].ino != 0)
			put_record(out, RECORD_LOOKUP, &m->lookups[k]);
	for (size_t k = 0; k < KERNEL_CACHE_THREADS; k++)
		if (m->kernel_cache.replies[k].tid != 0)
			put_record(out, RECORD_TIMED_REPLY, &m->kernel_cache.replies[k]);
	for (size_t k = 0; k < MOUNT_FOUND_FILES; k++)
		if (m->found[k].pid != 0)
			put_record(out, RECORD_FOUND_FILE, &m->found[k]);
	for (size_t k = 0; k < MOUNT_LOCKERS; k++)
		if (m->lockers[k].seq != 0)
			put_record(out, RECORD_LOCKER, &m->lockers[k]);
	for (size_t k = 0; k < PAST_WALKS_MAX; k++)
		if (m->walks.at[k].point != 0)
			put_record(out, RECORD_WALK, &m->walks.at[k]);
}

static void save_kernel_inodes(const struct mount *m, struct buf *out)
{
	for (const struct kernel_inode *k = m->kernel_inodes.by_ino; k != NULL; k = k->hh.next) {
		struct saved_kernel_inode s = {.k = *k};

		if (k->dir != NULL)
			s.dir = *k->dir;
		put_record(out, RECORD_KERNEL_INODE, &s);
	}
}

static void save_names(const struct mount *m, struct buf *out)
{
	for (const struct known_name *n = m->inodes.by_name; n != NULL; n = n->hh.next)
		put_record(out, RECORD_NAME,
		           &(struct saved_bytes){(const uint8_t *)n->name,
		                                 (uint32_t)strlen(n->name), .number = n->ino,
		                                 .parent = n->parent});
}

static void save_files(const struct file *list, struct buf *out)
{
	const struct file *f;

	DL_FOREACH (list, f) {
		put_record(out, RECORD_FILE, f);
		put_bytes(out, RECORD_FILE_TEXT, f->text.data, f->text.len);
		put_bytes(out, RECORD_FILE_READING, f->reading.bytes.data, f->reading.bytes.len);
	}
}

static void save_pages(const struct mount *m, const struct pages *p, struct buf *out)
{
	struct saved_pages s = {.pages = *p};
	SCOPED(buf_free) struct buf digests = {0};

	s.pages.must_remove = p->must_remove || m->pages.removing == p->inode->ino;
	clean_pages_save_digests(&p->clean_pages, &digests);
	s.digests = fs_str_of_buf(&digests);
	put_record(out, RECORD_PAGES, &s);
	for (const struct clean_page *t = p->clean_pages.by_offset; t != NULL; t = t->hh.next)
		if (t->bytes != NULL)
			put_record(out, RECORD_CLEAN_PAGE,
			           &(struct saved_bytes){t->bytes, CLEAN_PAGE_BYTES,
			                                 .number = t->offset});
}

static void save_inode(const struct mount *m, const struct inode *i, struct buf *out)
{
	const struct held_lock *l;

	put_record(out, RECORD_INODE, i);
	save_files(i->files, out);
	DL_FOREACH (i->locks, l)
		put_record(out, RECORD_LOCK,
		           &(struct saved_lock){*l, l->file->handle, fs_str_of_buf(&l->ranges),
		                                fs_str_of_buf(&l->marked_handles),
		                                .has_ranges = true});
	for (const struct optimistic_lock *o = i->optimistic_locks; o != NULL; o = o->next)
		put_record(out, RECORD_OPTIMISTIC_LOCK,
		           &(struct saved_optimistic_lock){*o, o->file->handle,
		                                           fs_str_of_buf(&o->copy)});
	if (i->pages != NULL)
		save_pages(m, i->pages, out);
}

void saved_core_write(const struct mount *m, struct buf *out)
{
	SCOPED(buf_free) struct buf part = {0}, commands = {0}, seen = {0};

	rfs_check(m->messages.current == 0 && m->resumed == NULL);
	put_record(out, RECORD_MOUNT, m);
	put_bytes(out, RECORD_ROOT_ACL, m->top.acl, m->top.acl_len);
	put_bytes(out, RECORD_LAST_ERROR, m->last_error.data, m->last_error.len);
	put_bytes(out, RECORD_LAST_ERROR_NAMELESS, m->last_error_nameless.data,
	          m->last_error_nameless.len);
	save_threads(m, out);
	for (size_t k = 0; k < m->in_use.files.n; k++)
		put_record(out, RECORD_REMOVED_FILE, &m->in_use.files.at[k]);
	save_kernel_inodes(m, out);
	save_names(m, out);
	save_files(m->plain_files, out);
	for (const struct inode *i = m->inodes.by_ino; i != NULL; i = i->hh.next)
		save_inode(m, i, out);
	put_record(out, RECORD_NEEDS_1_3, &(struct saved_bytes){0});
	if (m->pages.n_acknowledged > 0)
		put_record(out, RECORD_NEEDS_2_0, &(struct saved_bytes){});
	resume_save(m, &part);
	put_bytes(out, RECORD_REQUESTS, part.data, part.len);
	buf_clear(&part);
	client_save(m->client, &part);
	commands_save(m, &commands);
	seen_files_save(&m->seen, &seen);
	repeated_calls_save(&m->repeated_calls, &seen);
	put_record(out, RECORD_CLIENT,
	           &(struct saved_bytes){
	                   part.data, (uint32_t)part.len,
	                   .commands = {(const char *)commands.data, (uint32_t)commands.len},
	                   .lost_lock_lines = fs_str_of_buf(&m->lost_lock_lines),
	                   .seen = fs_str_of_buf(&seen)});
}

/* ---- loading; each load_*() function returns false if its record is invalid ---- */

struct loader {
	struct mount *mount;
	struct inode *inode; /* the inode that was loaded last, or NULL */
	struct file *file;   /* the open file that was loaded last, or NULL */
	size_t n_walks;
	struct reader requests, client;
};

/* Large enough for the decoded contents of any record except RECORD_MOUNT. */
union record {
	struct saved_bytes bytes;
	struct last_lookup lookup;
	struct timed_reply reply;
	struct found_file found;
	struct last_lock locker;
	struct past_walk_of_thread walk;
	struct removed_file removed;
	struct saved_kernel_inode kernel_inode;
	struct inode inode;
	struct file file;
	struct saved_lock lock;
	struct saved_optimistic_lock optimistic_lock;
	struct saved_pages pages;
};

static bool load_root_acl(struct mount *m, const struct saved_bytes *s)
{
	if (s->len == 0 || s->len > sizeof(m->top.acl))
		return false;
	memcpy(m->top.acl, s->p, s->len);
	m->top.acl_len = s->len;
	return true;
}

static bool load_kernel_inode(struct mount *m, const struct saved_kernel_inode *s)
{
	struct fs_attr attr = s->dir;
	struct kernel_inode *k;

	attr.ino = s->k.ino;
	k = kernel_inodes_add(&m->kernel_inodes, &attr);
	if (k == NULL)
		return false;
	k->n_lookups = s->k.n_lookups;
	k->opened_without_name = s->k.opened_without_name;
	k->is_lost = s->k.is_lost;
	m->lost.has_names |= k->is_lost;
	k->point = s->k.point;
	k->past_base = s->k.past_base;
	return true;
}

static bool load_name(struct mount *m, const struct saved_bytes *s)
{
	if (s->len == 0 || s->len > FS_NAME_BYTES_MAX)
		return false;
	inode_add_name(&m->inodes, &(struct fs_attr){.ino = s->number}, s->parent,
	               (struct fs_str){(const char *)s->p, s->len});
	return true;
}

static bool load_inode(struct loader *l, struct inode saved)
{
	if (inode_find(&l->mount->inodes, saved.ino) != NULL)
		return false;
	l->inode = inode_find_or_add(&l->mount->inodes, saved.ino);
	saved.hh = l->inode->hh;
	*l->inode = saved;
	return true;
}

static bool load_file(struct loader *l, const struct file *saved)
{
	if (saved->handle == 0 || file_find(l->mount, saved->handle) != NULL ||
	    saved->truncation.state > TRUNCATION_FAILED)
		return false;
	l->file = file_add(l->mount, l->inode, saved);
	l->file->may_be_mapped = true;
	return true;
}

static bool load_file_bytes(struct loader *l, enum record_kind kind, const struct saved_bytes *s)
{
	if (l->file == NULL)
		return false;
	buf_put(kind == RECORD_FILE_TEXT ? &l->file->text : &l->file->reading.bytes, s->p, s->len);
	if (kind == RECORD_FILE_READING)
		l->mount->reading_bytes += s->len;
	return true;
}

static bool load_lock(struct loader *l, const struct saved_lock *s)
{
	struct file *f = file_find(l->mount, s->handle);
	struct held_lock *lock;

	if (f == NULL || l->inode == NULL || f->inode != l->inode ||
	    s->marked_handles.len % sizeof(f->handle) != 0)
		return false;
	lock = held_lock_find_or_add(f, s->lock.owner, s->lock.bytes);
	buf_put(&lock->ranges, s->ranges.p, s->ranges.len);
	buf_put(&lock->marked_handles, s->marked_handles.p, s->marked_handles.len);
	lock->released_after = s->lock.released_after;
	if ((s->lock.lost || s->is_broken) && !lock->lost)
		held_lock_restore_loss(l->mount, lock);
	lock->is_unclaimed = s->lock.is_unclaimed;
	lock->loss_is_reported = s->lock.loss_is_reported;
	lock->pid = s->lock.pid;
	lock->token = s->lock.token;
	lock->since_index = s->lock.since_index != 0 ? s->lock.since_index : s->lock.token;
	lock->confirmed_index = s->lock.confirmed_index;
	lock->is_shared = s->lock.is_shared;
	return true;
}

static bool load_optimistic_lock(struct loader *l, struct saved_optimistic_lock s)
{
	s.lock.file = file_find(l->mount, s.handle);
	if (s.lock.file == NULL || l->inode == NULL || s.lock.file->inode != l->inode)
		return false;
	optimistic_restore(l->mount, &s.lock, s.copy);
	return true;
}

static bool load_pages(struct loader *l, const struct saved_pages *s)
{
	if (l->inode == NULL || l->inode->files == NULL)
		return false;
	pages_restore(l->mount, l->inode, &s->pages);
	clean_pages_load_digests(&l->inode->pages->clean_pages,
	                         reader_of(s->digests.p, s->digests.len));
	return true;
}

static bool load_clean_page(struct loader *l, const struct saved_bytes *s)
{
	if (l->inode == NULL || l->inode->pages == NULL || s->len != CLEAN_PAGE_BYTES)
		return false;
	clean_pages_add(&l->inode->pages->clean_pages, s->number, CLEAN_PAGE_BYTES, s->p,
	                CLEAN_PAGE_BYTES);
	return true;
}

static void load_seen(struct mount *m, struct fs_str saved)
{
	struct reader in = reader_of(saved.p, saved.len);

	seen_files_load(&m->seen, &in);
	repeated_calls_load(&m->repeated_calls, &in, mount_now_ms(m));
}

static bool load_record(struct loader *l, enum record_kind kind, const union record *r)
{
	const struct saved_bytes *bytes = &r->bytes;
	struct mount *m = l->mount;

	switch (kind) {
	case RECORD_MOUNT: return false; /* only the first record has this kind */
	case RECORD_ROOT_ACL: return load_root_acl(m, bytes);
	case RECORD_LAST_ERROR: buf_put(&m->last_error, bytes->p, bytes->len); break;
	case RECORD_LAST_ERROR_NAMELESS:
		buf_put(&m->last_error_nameless, bytes->p, bytes->len);
		break;
	case RECORD_LOOKUP: m->lookups[(unsigned)r->lookup.pid % MOUNT_LOOKUPS] = r->lookup; break;
	case RECORD_TIMED_REPLY:
		m->kernel_cache.replies[(unsigned)r->reply.tid % KERNEL_CACHE_THREADS] = r->reply;
		break;
	case RECORD_FOUND_FILE:
		m->found[(unsigned)r->found.pid % MOUNT_FOUND_FILES] = r->found;
		break;
	case RECORD_LOCKER: m->lockers[(unsigned)r->locker.pid % MOUNT_LOCKERS] = r->locker; break;
	case RECORD_WALK: m->walks.at[l->n_walks++ % PAST_WALKS_MAX] = r->walk; break;
	case RECORD_REMOVED_FILE: removed_files_add_one(&m->in_use.files, r->removed); break;
	case RECORD_KERNEL_INODE: return load_kernel_inode(m, &r->kernel_inode);
	case RECORD_NAME: return load_name(m, bytes);
	case RECORD_INODE: return load_inode(l, r->inode);
	case RECORD_FILE: return load_file(l, &r->file);
	case RECORD_FILE_TEXT:
	case RECORD_FILE_READING: return load_file_bytes(l, kind, bytes);
	case RECORD_LOCK: return load_lock(l, &r->lock);
	case RECORD_OPTIMISTIC_LOCK: return load_optimistic_lock(l, r->optimistic_lock);
	case RECORD_PAGES: return load_pages(l, &r->pages);
	case RECORD_CLEAN_PAGE: return load_clean_page(l, bytes);
	case RECORD_NEEDS_1_3:
	case RECORD_NEEDS_2_0: break;
	case RECORD_REQUESTS: l->requests = reader_of(bytes->p, bytes->len); break;
	case RECORD_CLIENT:
		l->client = reader_of(bytes->p, bytes->len);
		buf_put(&m->lost_lock_lines, bytes->lost_lock_lines.p, bytes->lost_lock_lines.len);
		load_seen(m, bytes->seen);
		return commands_load(m, reader_of(bytes->commands.p, bytes->commands.len));
	}
	return true;
}

bool saved_core_predates_1_3(const void *state, size_t n)
{
	struct reader in = reader_of(state, n);
	struct saved_bytes last;

	while (!in.bad && reader_u8(&in) != RECORD_CLIENT)
		(void)reader_bytes(&in, reader_u32(&in));
	return !in.bad && fields_next_item(&in, record_fields(RECORD_CLIENT), &last) &&
	       last.seen.len == 0;
}

/* Load RECORD_MOUNT into `m`. This avoids fields_next_item(), which would clear the members that
 * mount_init() has set. */
static bool load_first_record(struct mount *m, struct reader *in)
{
	const unsigned kind = reader_u8(in);
	const uint32_t len = reader_u32(in);
	const uint8_t *item = reader_bytes(in, len);

	return !in->bad && kind == RECORD_MOUNT &&
	       fields_get(item, len, record_fields(kind), m, NULL) == 0;
}

int saved_core_load(struct mount *m, const void *state, size_t n, struct reader *requests,
                    struct rfs_err *err)
{
	struct reader in = reader_of(state, n);
	struct loader l = {.mount = m};
	unsigned kind = RECORD_MOUNT;
	bool is_valid = load_first_record(m, &in);
	union record r;

	rfs_check(m->requests == NULL && m->by_handle == NULL && m->inodes.by_ino == NULL);
	while (is_valid && kind != RECORD_CLIENT && reader_left(&in) > 0) {
		kind = reader_u8(&in);
		if (record_fields(kind) == NULL)
			return rfs_err_set(err, RFS_EVERSION,
			                   "the saved state has a record of unknown kind %u", kind);
		is_valid = kind != RECORD_MOUNT && fields_next_item(&in, record_fields(kind), &r) &&
		           load_record(&l, (enum record_kind)kind, &r);
	}
	if (!is_valid || kind != RECORD_CLIENT || reader_left(&in) > 0)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "the saved state is invalid at a record of kind %u", kind);
	if (!resume_check(m, l.requests))
		return rfs_err_set(err, RFS_ECORRUPT, "the saved state has an invalid request");
	/* The kernel may have checked a waiting call against a remembered mode. */
	if (reader_left(&l.requests) > 0 && m->options->check_permission &&
	    !mount_reads_available(m))
		m->top.state = TOP_UNCHECKED;
	*requests = l.requests;
	return client_load(m->client, l.client.p, reader_left(&l.client), err);
}
