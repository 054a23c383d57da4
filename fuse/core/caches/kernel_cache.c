/* Decides which names and attributes the kernel may cache, and tracks them until they expire. */
#include "kernel_cache.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <utlist.h>
#include "busy_names.h"
#include "../locks/truncation.h"
#include "../open_files/handle.h"
#include "../open_files/sized_reads.h"
#include "../state/lost_inodes.h"
#include "../../../src/base/mem.h"
#include "../../../src/model/object.h"

#define CHECK_EVERY_MS 2u
/* Before the mount confirms a revocation to the leader, it may have to wait until a thread has processed a cacheable
 * reply. It does not wait for a reply of this age or older, because the leader has stopped waiting by then. */
#define REPLY_AGE_MS_MAX 1200u

struct timed_object {
	uint64_t object;
	uint64_t until_ms; /* when the kernel's copy expires, on the kernel's clock */
	UT_hash_handle hh;
};

static uint64_t kernel_now_ms(const struct mount *m)
{
	return m->shell->kernel.now_ms(m);
}

/* How long the kernel may really use a cached name or attributes. That is up to three ticks longer than the timeout in
 * the reply: the kernel rounds the timeout up to whole ticks, includes the last tick, and its clock may be read a tick
 * late. */
static uint64_t lifetime_ms(const struct mount *m)
{
	return KERNEL_CACHE_MS + 3 * m->kernel_cache.tick_ms;
}

/* ---- the names and attributes that the kernel has cached ---- */

static struct timed_object *find_object(const struct kernel_cache *c, uint64_t object)
{
	struct timed_object *o;

	HASH_FIND(hh, c->objects, &object, sizeof(object), o);
	return o;
}

static void free_object(struct kernel_cache *c, struct timed_object *o)
{
	HASH_DELETE(hh, c->objects, o);
	free(o);
}

static void free_expired(struct kernel_cache *c, uint64_t now_ms)
{
	while (c->objects != NULL && c->objects->until_ms <= now_ms)
		free_object(c, c->objects);
}

static void add_object(struct kernel_cache *c, uint64_t object, uint64_t until_ms)
{
	struct timed_object *o = find_object(c, object);

	if (o != NULL && o->until_ms == until_ms)
		return;
	if (o != NULL)
		free_object(c, o);
	o = mem_alloc(sizeof(*o));
	*o = (struct timed_object){.object = object, .until_ms = until_ms};
	HASH_ADD(hh, c->objects, object, sizeof(o->object), o);
}

static bool lists_object(const struct timed_reply *t, uint64_t object)
{
	for (size_t at = 0; at < t->listed.len; at += sizeof(object))
		if (object == OBJECT_ALL || get_le64(t->listed.data + at) == object)
			return true;
	return false;
}

/* A reply counts even before its thread is known to have processed it. */
bool kernel_cache_may_have(const struct mount *m, uint64_t object)
{
	const struct kernel_cache *c = &m->kernel_cache;
	const struct timed_object *o = find_object(c, object);

	if (o != NULL && o->until_ms > kernel_now_ms(m))
		return true;
	for (const struct timed_reply *t = c->replies; t < c->replies + KERNEL_CACHE_THREADS; t++)
		if (t->tid != 0 &&
		    (t->inode == object || t->name == object || lists_object(t, object)))
			return true;
	return false;
}

void kernel_cache_note_open(struct mount *m, const struct file *f, const struct fs_attr *attr)
{
	if (!kernel_cache_may_have(m, object_of_inode(view_cluster_ino(&m->view, attr->ino))))
		return;
	if (truncation_is_pending(f->inode) || !sized_reads_note_open(m, f, attr))
		(void)m->shell->kernel.expire_attributes(m, attr->ino);
}

/* ---- replies that the calling thread may not have processed yet ---- */

static struct timed_reply *reply_slot(struct kernel_cache *c, pid_t tid)
{
	return &c->replies[(unsigned)tid % KERNEL_CACHE_THREADS];
}

static void clear_reply(struct timed_reply *t)
{
	buf_free(&t->listed);
	*t = (struct timed_reply){};
}

static void note_handled(struct mount *m, struct timed_reply *t)
{
	struct kernel_cache *c = &m->kernel_cache;
	const uint64_t now = kernel_now_ms(m);

	rfs_check(t->tid != 0);
	c->until_ms = now + lifetime_ms(m);
	free_expired(c, now);
	if (t->inode != 0)
		add_object(c, t->inode, c->until_ms);
	if (t->name != 0)
		add_object(c, t->name, c->until_ms);
	for (size_t at = 0; at < t->listed.len; at += sizeof(uint64_t))
		add_object(c, get_le64(t->listed.data + at), c->until_ms);
	if (t->is_dropped)
		c->hold_until_ms = c->until_ms;
	clear_reply(t);
}

void kernel_cache_note_request(struct mount *m, pid_t tid)
{
	struct timed_reply *t = reply_slot(&m->kernel_cache, tid);

	if (t->tid == tid && tid != 0)
		note_handled(m, t);
}

/* Find out from /proc whether the calling thread has processed the reply `t`, which starts the reply's cache timeout.
 * This is needed if the thread sends no further request. */
static void check_if_handled(struct mount *m, struct timed_reply *t)
{
	const uint64_t age_ms = mount_now_ms(m) - t->at_ms;

	if (age_ms >= REPLY_AGE_MS_MAX)
		clear_reply(t);
	else if (age_ms >= CHECK_EVERY_MS &&
	         m->shell->processes->has_handled_reply(m, t->tid, &t->cpu_ns))
		note_handled(m, t);
}

/* ---- removing names and attributes from the kernel's cache ---- */

static void hold_confirmations(struct mount *m, uint64_t until_ms)
{
	struct kernel_cache *c = &m->kernel_cache;

	rfs_check(until_ms != 0); /* in hold_until_ms, 0 would mean "no delay" */
	if (c->hold_until_ms < until_ms)
		c->hold_until_ms = until_ms;
	mount_update_confirmations(m);
	if (!m->timer_is_set[MOUNT_TIMER_KERNEL_CACHE])
		mount_set_timer(m, MOUNT_TIMER_KERNEL_CACHE, CHECK_EVERY_MS);
}

static bool expire_attributes(struct mount *m, uint64_t object)
{
	return m->shell->kernel.expire_attributes(m, lost_inodes_kernel_ino(m, object));
}

static void drop_object(struct mount *m, struct timed_object *o)
{
	if (object_is_inode(o->object))
		(void)expire_attributes(m, o->object);
	else
		hold_confirmations(m, o->until_ms);
	free_object(&m->kernel_cache, o);
}

static bool includes(uint64_t dropped, uint64_t object)
{
	return object != 0 && (dropped == object || dropped == OBJECT_ALL);
}

/* The leader has revoked `object` (an inode or a name). The reply `t` lets the kernel cache that object, and the
 * calling thread may not have processed the reply yet. The kernel must stop using the object before the mount confirms
 * the revocation:
 *   - If the kernel already has the inode, expire its attributes. The kernel then ignores those of earlier replies.
 *   - For a name, or an inode that the kernel will only create from this reply, there is nothing to expire. Delay the
 *     confirmation until the reply's timeout has passed. Do the same for the objects of a listing. */
static void drop_from_reply(struct mount *m, struct timed_reply *t, uint64_t object)
{
	if (includes(object, t->inode) && expire_attributes(m, t->inode))
		t->inode = 0;
	if ((!includes(object, t->inode) && !includes(object, t->name) &&
	     !lists_object(t, object)) ||
	    mount_now_ms(m) - t->at_ms >= REPLY_AGE_MS_MAX)
		return;
	t->is_dropped = true;
	hold_confirmations(m, kernel_now_ms(m) + lifetime_ms(m));
}

void kernel_cache_drop(struct mount *m, uint64_t object)
{
	struct kernel_cache *c = &m->kernel_cache;
	struct timed_object *o;

	if (object_is_name(object)) {
		busy_names_note_change(m);
		if (kernel_cache_may_have(m, object))
			busy_names_rest(m, object);
	}
	if (c->objects != NULL)
		free_expired(c, kernel_now_ms(m));
	while ((o = object == OBJECT_ALL ? c->objects : find_object(c, object)) != NULL)
		drop_object(m, o);
	for (struct timed_reply *t = c->replies; t < c->replies + KERNEL_CACHE_THREADS; t++)
		if (t->tid != 0)
			drop_from_reply(m, t, object);
}

void kernel_cache_check(struct mount *m)
{
	struct kernel_cache *c = &m->kernel_cache;
	bool is_unhandled = false;

	for (struct timed_reply *t = c->replies; t < c->replies + KERNEL_CACHE_THREADS; t++) {
		if (t->is_dropped)
			check_if_handled(m, t);
		is_unhandled = is_unhandled || t->is_dropped;
	}
	if (is_unhandled || kernel_now_ms(m) < c->hold_until_ms) {
		mount_set_timer(m, MOUNT_TIMER_KERNEL_CACHE, CHECK_EVERY_MS);
		return;
	}
	c->hold_until_ms = 0;
	mount_update_confirmations(m);
	if (mount_is_stopping(m))
		m->on_request_ended(m);
}

/* ---- choosing timeouts ---- */

uint64_t kernel_cache_name_of(const struct mount *m, uint64_t dir, struct fs_str name)
{
	return object_of_name(view_cluster_ino(&m->view, dir), name);
}

static uint64_t name_of_request(const struct request *r)
{
	return kernel_cache_name_of(r->mount, r->parent, fs_str_of(r->name));
}

static_assert(BUSY_NAMES_REST_MS >= KERNEL_CACHE_MARGIN_MS);

void kernel_cache_note_rename(const struct request *r)
{
	struct mount *m = r->mount;

	if (r->args.moves_directory)
		m->kernel_cache.moved_until_ms = mount_now_ms(m) + KERNEL_CACHE_MARGIN_MS;
	else
		busy_names_rest(m, name_of_request(r));
}

/* Whether this mount is renaming `name` or a directory, or has done so a moment ago. The name may not be cached during
 * that time. Otherwise a lookup could find the old name again before the kernel has processed the rename. The kernel
 * would then move that cache entry, with its timeout, to the new name. */
static bool may_be_moving(const struct mount *m, uint64_t name, uint64_t now_ms)
{
	const struct request *r;

	DL_FOREACH (m->requests, r)
		if (r->args.moves_directory ||
		    (r->args.op.kind == FS_OP_RENAME && name_of_request(r) == name))
			return true;
	return now_ms < m->kernel_cache.moved_until_ms;
}

/* Whether the mount may report different sizes for the same version of the file. The size can depend on a pending
 * truncation (truncation.h), on the calling thread (optimistic_locks.h), or on the kernel's pages (pages.h). */
static bool has_varying_size(struct mount *m, uint64_t ino)
{
	const struct inode *i = inode_find(&m->inodes, ino);
	const struct file *f;

	DL_FOREACH (i != NULL ? i->files : NULL, f)
		if (i->pages != NULL || i->optimistic_locks != NULL ||
		    (f->flags & (O_ACCMODE | O_TRUNC)) != O_RDONLY)
			return true;
	return false;
}

/* Whether the kernel may cache these attributes. With -o acl it never may, because it would also keep using an access
 * control list that it has read earlier.
 *
 * Nor may the kernel cache the attributes of a file that the mount's certificate cannot write. access(2) with W_OK must
 * fail for such a file, but the kernel answers that call itself. The mount can only fail the GETATTR that comes
 * first. */
static bool may_keep_attributes(struct mount *m, const struct fs_attr *attr)
{
	const struct mount_options *o = m->options;

	if (o->acl || (S_ISREG(attr->mode) && ops_lacks_level(attr, ACCESS_WRITE) &&
	               o->check_permission && !o->ro))
		return false;
	return !has_varying_size(m, attr->ino) &&
	       !sized_reads_await_fstat(m, inode_find(&m->inodes, attr->ino));
}

/* Whether the kernel may cache the object `name`, which leads to `attr`. It may not in these cases:
 *   - The mount's certificate may not list the directory. op_opendir() learns that from the preceding lookup.
 *   - The file vanishes with its last descriptor. A lookup must wait for that removal (owned.h).
 *   - The kernel may not cache the file's attributes, so each call needs a request anyway. */
static bool may_keep_name(struct mount *m, uint64_t name, const struct fs_attr *attr)
{
	if (S_ISDIR(attr->mode))
		return !ops_lacks_level(attr, ACCESS_PASS);
	return attr->owner == 0 && may_keep_attributes(m, attr) &&
	       kernel_inodes_may_keep_name(&m->kernel_inodes, attr->ino, name, mount_now_ms(m));
}

/* Whether `r` is a LOOKUP, GETATTR or READDIRPLUS of the kernel that the mount has just answered from its own cache. A
 * SETATTR does not count, even if the mount answers it like a GETATTR. The kernel always uses the attributes in a
 * SETATTR reply, so the mount could not invalidate them in time. */
static bool is_cached_read(const struct request *r)
{
	const struct kernel_messages *all = &r->mount->messages;

	return r->source == SOURCE_CACHE && r->unique == all->current && r->args.op.at == 0 &&
	       (all->opcode == FUSE_LOOKUP || all->opcode == FUSE_GETATTR ||
	        all->opcode == FUSE_READDIRPLUS);
}

static bool may_send_timed_reply(const struct request *r, uint64_t now_ms, uint64_t lease_ms)
{
	struct mount *m = r->mount;
	struct timed_reply *t = reply_slot(&m->kernel_cache, r->caller);

	if (!is_cached_read(r) || r->caller == 0 || m->kernel_cache.tick_ms == 0 ||
	    mount_is_stopping(m) || now_ms + KERNEL_CACHE_MARGIN_MS >= lease_ms)
		return false;
	if (t->tid != 0)
		check_if_handled(m, t);
	return t->tid == 0 && m->kernel_cache.hold_until_ms == 0;
}

/* Returns false if the reply must have no timeouts. */
static bool add_reply(struct mount *m, const struct timed_reply *t, uint64_t lease_ms)
{
	if (!m->shell->kernel.set_reply_deadline(m, lease_ms - KERNEL_CACHE_MARGIN_MS))
		return false;
	rfs_check(t->tid != 0 && reply_slot(&m->kernel_cache, t->tid)->tid == 0);
	*reply_slot(&m->kernel_cache, t->tid) = *t;
	return true;
}

/* Returns the object of the name that `r` has looked up, if the kernel should cache it. Otherwise 0. With -o notify, each
 * lookup of the process that raises inotify events must reach the mount. */
static uint64_t choose_name(const struct request *r, const struct fs_attr *attr, uint64_t now_ms)
{
	struct mount *m = r->mount;
	uint64_t name;

	if (r->args.op.kind != FS_OP_LOOKUP || m->options->notify)
		return 0;
	name = name_of_request(r);
	if (!busy_names_note_lookup(m, name, attr) || may_be_moving(m, name, now_ms))
		return 0;
	return attr == NULL || may_keep_name(m, name, attr) ? name : 0;
}

struct kernel_timeouts kernel_cache_choose(const struct request *r, const struct fs_attr *attr)
{
	struct mount *m = r->mount;
	const uint64_t lease_ms = client_lease_until_ms(m->client);
	struct timed_reply t = {.tid = r->caller, .at_ms = mount_now_ms(m)};

	rfs_check(r->req != NULL);
	if (!may_send_timed_reply(r, t.at_ms, lease_ms))
		return (struct kernel_timeouts){0};
	t.name = choose_name(r, attr, t.at_ms);
	if (attr == NULL && t.name != 0 &&
	    !client_find_name(m->client, t.name, &(struct fs_attr){}))
		return (struct kernel_timeouts){.needs_grant = true};
	if (attr != NULL && may_keep_attributes(m, attr))
		t.inode = object_of_inode(view_cluster_ino(&m->view, attr->ino));
	if ((t.name == 0 && t.inode == 0) || !add_reply(m, &t, lease_ms))
		return (struct kernel_timeouts){0};
	return (struct kernel_timeouts){.name_s = t.name != 0 ? KERNEL_CACHE_S : 0,
	                                .attr_s = t.inode != 0 ? KERNEL_CACHE_S : 0};
}

bool kernel_cache_begin_listing(const struct request *r)
{
	struct mount *m = r->mount;
	const uint64_t lease_ms = client_lease_until_ms(m->client);
	const struct timed_reply t = {.tid = r->caller, .at_ms = mount_now_ms(m)};

	return may_send_timed_reply(r, t.at_ms, lease_ms) && !m->options->notify &&
	       busy_names_note_listing(m) && add_reply(m, &t, lease_ms);
}

bool kernel_cache_add_listed(const struct request *r, const struct fs_dirent *d,
                             struct fs_attr *attr)
{
	struct mount *m = r->mount;
	struct timed_reply *t = reply_slot(&m->kernel_cache, r->caller);
	const uint64_t name = kernel_cache_name_of(m, r->args.op.ino, d->name);
	const struct fs_op lookup = {
	        FS_OP_LOOKUP, .entry = {view_cluster_ino(&m->view, r->args.op.ino), d->name}};
	struct fs_result res;

	rfs_check(t->tid == r->caller);
	if (!client_look_up_ahead(m->client, &lookup, &res) || res.err != 0)
		return false;
	*attr = res.attr;
	view_attr(&m->view, attr);
	attr->ino = kernel_inodes_number(&m->kernel_inodes, attr->ino);
	/* The size of an open file needs more care (truncation.h), and so does a directory after a rollback. */
	if (inode_find(&m->inodes, attr->ino) != NULL ||
	    (S_ISDIR(attr->mode) && m->kernel_inodes.n_losses > 0) ||
	    !may_keep_attributes(m, attr) || !may_keep_name(m, name, attr) ||
	    busy_names_is_resting(m, name) || may_be_moving(m, name, t->at_ms))
		return false;
	buf_put_u64(&t->listed, name);
	buf_put_u64(&t->listed, object_of_inode(res.attr.ino));
	return true;
}

/* ---- startup and shutdown ---- */

/* After a handover, the kernel may still cache names and attributes from the previous process. That process's cache
 * lease keeps them valid, but the lease ends when this process first confirms a revocation to the leader. So confirm no
 * revocation until the kernel's cache entries have expired. */
void kernel_cache_start(struct mount *m)
{
	if (m->kernel_cache.until_ms != 0)
		hold_confirmations(m, m->kernel_cache.until_ms);
	kernel_cache_drop(m, OBJECT_ALL);
}

void kernel_cache_free(struct mount *m)
{
	for (size_t i = 0; i < KERNEL_CACHE_THREADS; i++)
		clear_reply(&m->kernel_cache.replies[i]);
	free_expired(&m->kernel_cache, UINT64_MAX);
	rfs_check(m->kernel_cache.objects == NULL);
}
