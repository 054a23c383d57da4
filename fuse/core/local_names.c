/* Remembers the latest lookups of a mount with read=local, and which of these names have changed. */
#include "local_names.h"

#include <stdlib.h>
#include "ops.h"
#include "../../src/base/mem.h"
#include "../../src/model/object.h"

/* After a lookup, the kernel can use its result for so long, if the thread is slow to handle it. */
#define IN_KERNEL_MS 1000u
/* A second walk begins within this time after ESTALE, which may be held. The kernel does not report its
 * end, except for open(2). */
#define WALK_BEGINS_MS 2000u
#define WALK_LASTS_MS  1000u /* a reply for each part of the path may be held */

/* A name, or an inode that a name has led to. */
struct local_name {
	uint64_t object;
	/* Of a name: its inode; 0: it is absent or has changed. Of an inode: the object of its name. */
	uint64_t other;
	uint64_t looked_up_ms, changed_ms;
	/* Only of a name: */
	uint64_t n_lookups;
	uint64_t kept_until_ms, calm_at_ms; /* as in struct local_names */
	uint64_t n_changes;                 /* local_names.n_changes after its last change */
	UT_hash_handle hh;
};

/* Nodes before FS_VERSION_0_2 let the mount cache nothing. */
static bool has_cached_names(const struct mount *m)
{
	return mount_caches_local(m) && client_protocol_version(m->client) >= FS_VERSION_0_2;
}

/* ---- threads that walk their path again ---- */

/* See second_walk.name. NULL: the thread is not in this state. */
static struct second_walk *find_walk(struct mount *m, pid_t tid, uint64_t name)
{
	struct second_walk *w = &m->local_names.second_walks[(unsigned)tid % MOUNT_LOCAL_THREADS];

	return w->until_ms != 0 && w->tid == tid && w->name == name && mount_now_ms(m) < w->until_ms
	               ? w
	               : NULL;
}

static void expect_walk(struct mount *m, pid_t tid, uint64_t name)
{
	m->local_names.second_walks[(unsigned)tid % MOUNT_LOCAL_THREADS] =
	        (struct second_walk){tid, name, mount_now_ms(m) + WALK_BEGINS_MS};
}

void local_names_note_estale(struct mount *m, pid_t tid)
{
	expect_walk(m, tid, 0);
	m->local_names.old_walks[(unsigned)tid % MOUNT_LOCAL_THREADS].until_ms = 0;
}

/* All threads of other PID namespaces have the id 0, so the walk may be that of another thread. */
void local_names_note_opened(struct mount *m, pid_t tid)
{
	struct second_walk *w = find_walk(m, tid, 0);

	if (w != NULL && tid != 0)
		w->until_ms = 0;
}

/* ---- the table ---- */

static struct local_name *find_record(const struct local_names *t, uint64_t object)
{
	struct local_name *n;

	HASH_FIND(hh, t->by_object, &object, sizeof(object), n);
	return n;
}

static void free_oldest(struct local_names *t)
{
	struct local_name *n = t->by_object;

	HASH_DELETE(hh, t->by_object, n);
	free(n);
}

/* Move the record to the end of the table, or add it there. */
static struct local_name *renew_record(struct local_names *t, uint64_t object, uint64_t other,
                                       uint64_t now_ms)
{
	struct local_name *n = find_record(t, object);

	if (n != NULL)
		HASH_DELETE(hh, t->by_object, n);
	else
		n = mem_zalloc(sizeof(*n));
	while (t->by_object != NULL && (HASH_COUNT(t->by_object) >= LOCAL_NAMES_MAX ||
	                                now_ms - t->by_object->looked_up_ms > LOCAL_NAMES_CALM_MS))
		free_oldest(t);
	if (n->other != other || now_ms - n->looked_up_ms > LOCAL_NAMES_GAP_MS)
		n->n_lookups = 0;
	n->object = object;
	n->other = other;
	n->looked_up_ms = now_ms;
	HASH_ADD(hh, t->by_object, object, sizeof(n->object), n);
	return n;
}

void local_names_free(struct mount *m)
{
	while (m->local_names.by_object != NULL)
		free_oldest(&m->local_names);
}

/* ---- which names the kernel keeps ---- */

static uint64_t name_of(const struct request *r)
{
	return object_of_name(view_cluster_ino(&r->mount->view, r->parent), fs_str_of(r->name));
}

void local_names_note_lookup(const struct request *r, uint64_t ino)
{
	struct local_names *t = &r->mount->local_names;
	struct second_walk *w;
	uint64_t now_ms, name;

	if (!has_cached_names(r->mount) || r->args.op.kind != FS_OP_LOOKUP || r->args.op.at != 0)
		return;
	now_ms = mount_now_ms(r->mount);
	name = name_of(r);
	if (ino != 0)
		(void)renew_record(t, object_of_inode(without_alias(ino)), name, now_ms);
	w = find_walk(r->mount, r->caller, 0);
	if (w != NULL && w->until_ms > now_ms + WALK_LASTS_MS)
		w->until_ms = now_ms + WALK_LASTS_MS;
	renew_record(t, name, ino, now_ms)->n_lookups++;
}

/* opendir(3) needs the lookup of a closed directory, and a lookup of an owned file may have to wait for
 * the file's removal (owned.h). */
bool local_names_may_keep(const struct request *r, const struct fs_attr *attr)
{
	struct local_names *t = &r->mount->local_names;
	struct local_name *n = r->args.op.kind == FS_OP_LOOKUP ? find_record(t, name_of(r)) : NULL;

	if (n == NULL || n->n_lookups < LOCAL_NAMES_LOOKUPS || n->looked_up_ms < n->calm_at_ms ||
	    n->looked_up_ms < t->calm_at_ms || ops_lacks_level(attr, ACCESS_PASS) ||
	    attr->owner != 0)
		return false;
	t->kept_until_ms = n->kept_until_ms = n->looked_up_ms + IN_KERNEL_MS;
	return true;
}

static void drop_name(struct local_names *t, struct local_name *n)
{
	if (n->other != 0 && n->changed_ms - n->looked_up_ms < IN_KERNEL_MS)
		n->n_changes = ++t->n_changes;
	if (n->changed_ms < n->kept_until_ms)
		n->calm_at_ms = n->changed_ms + LOCAL_NAMES_CALM_MS;
	n->other = n->n_lookups = 0;
}

void local_names_drop(struct mount *m, uint64_t object)
{
	struct local_names *t = &m->local_names;
	struct local_name *n = find_record(t, object);

	if (n != NULL) {
		n->changed_ms = mount_now_ms(m);
		if (!object_is_inode(object))
			drop_name(t, n);
	} else if (object == OBJECT_ALL) {
		t->all_dropped_ms = mount_now_ms(m);
		t->n_changes++;
		if (t->all_dropped_ms < t->kept_until_ms)
			t->calm_at_ms = t->all_dropped_ms + LOCAL_NAMES_CALM_MS;
	}
}

/* ---- opening a file ---- */

static const struct local_name *find_inode(const struct mount *m, uint64_t ino)
{
	const struct local_name *n =
	        find_record(&m->local_names, object_of_inode(without_alias(ino)));

	return n != NULL && mount_now_ms(m) - n->looked_up_ms < IN_KERNEL_MS ? n : NULL;
}

uint64_t local_names_find(const struct mount *m, uint64_t ino)
{
	const struct local_name *n = find_inode(m, ino);

	return n != NULL ? n->other : 0;
}

static bool has_lost_name(const struct mount *m, uint64_t ino)
{
	const struct local_name *inode = find_inode(m, ino), *name;

	if (inode == NULL)
		return false;
	name = find_record(&m->local_names, inode->other);
	return name == NULL || name->other != ino ||
	       m->local_names.all_dropped_ms >= inode->looked_up_ms;
}

bool local_names_may_be_old(struct mount *m, pid_t tid)
{
	return has_cached_names(m) && find_walk(m, tid, 0) == NULL;
}

bool local_names_must_reopen(struct mount *m, pid_t tid, uint64_t ino)
{
	const bool must = local_names_may_be_old(m, tid) && has_lost_name(m, ino);

	if (must)
		expect_walk(m, tid, 0);
	else
		local_names_note_opened(m, tid);
	return must;
}

/* ---- missing names ---- */

static bool may_have_changed(const struct mount *m, uint64_t dir)
{
	const struct local_names *t = &m->local_names;
	const struct local_name *n = find_record(t, object_of_inode(without_alias(dir)));
	const uint64_t now_ms = mount_now_ms(m);

	return n == NULL || now_ms - n->changed_ms < IN_KERNEL_MS ||
	       now_ms - t->all_dropped_ms < IN_KERNEL_MS;
}

/* The kernel still has a changed name, or the mount has learned of one while `r` was waiting. */
static bool may_follow_old_name(const struct request *r, uint64_t name)
{
	const struct local_names *t = &r->mount->local_names;
	const struct local_name *own = find_record(t, name);
	const uint64_t n_own = own != NULL && own->n_changes > r->name_changes;

	return r->mount->kernel_cache.hold_until_ms != 0 || t->n_changes - r->name_changes > n_own;
}

void local_names_note_answer(const struct request *r)
{
	struct mount *m = r->mount;

	if (!r->own && !r->is_change && has_cached_names(m) &&
	    may_follow_old_name(r, r->parent != 0 ? name_of(r) : 0))
		m->local_names.old_walks[(unsigned)r->caller % MOUNT_LOCAL_THREADS] =
		        (struct old_walk){r->caller, mount_now_ms(m) + WALK_LASTS_MS};
}

/* An earlier step of the thread's walk has brought the newer state. */
static bool is_old_walk(const struct mount *m, pid_t tid)
{
	const struct old_walk *w = &m->local_names.old_walks[(unsigned)tid % MOUNT_LOCAL_THREADS];

	return w->tid == tid && mount_now_ms(m) < w->until_ms;
}

/* If the kernel revalidates a name, older kernels treat ESTALE like ENOENT. A new lookup follows then. */
static bool is_revalidation(const struct request *r)
{
	const uint64_t ino = inode_number_of(&r->mount->inodes, r->parent, fs_str_of(r->name));

	return r->args.op.kind == FS_OP_LOOKUP &&
	       kernel_inodes_find(&r->mount->kernel_inodes, ino) != NULL;
}

bool local_names_must_walk_again(const struct request *r)
{
	struct mount *m = r->mount;
	uint64_t name;

	if (r->caller == 0 || r->parent == 0 || !local_names_may_be_old(m, r->caller))
		return false;
	name = name_of(r);
	if (find_walk(m, r->caller, name) != NULL)
		return true;
	if (!may_have_changed(m, r->parent) ||
	    !(is_old_walk(m, r->caller) || (!r->is_cached && may_follow_old_name(r, name))))
		return false;
	if (!is_revalidation(r))
		return true;
	expect_walk(m, r->caller, name);
	return false;
}
