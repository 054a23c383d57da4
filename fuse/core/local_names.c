/* Remembers the latest lookups of a mount with read=local, and which of these names have changed. */
#include "local_names.h"

#include <stdlib.h>
#include "ops.h"
#include "../../src/base/mem.h"
#include "../../src/model/object.h"

/* After a lookup, the kernel can use its result for so long, if the thread is slow to handle it. */
#define IN_KERNEL_MS 1000u
#define REOPEN_MS    2000u /* from ESTALE, which may be held, to the second attempt of an open(2) */

/* A name, or an inode that a name has led to. */
struct local_name {
	uint64_t object;
	/* Of a name: its inode; 0: it is absent or has changed. Of an inode: the object of its name. */
	uint64_t other;
	uint64_t looked_up_ms;
	uint64_t n_lookups, kept_until_ms, calm_at_ms; /* only of a name; see struct local_names */
	UT_hash_handle hh;
};

/* Nodes before FS_VERSION_0_2 let the mount cache nothing. */
static bool has_cached_names(const struct mount *m)
{
	return mount_caches_local(m) && client_protocol_version(m->client) >= FS_VERSION_0_2;
}

static bool is_reopening(const struct mount *m, pid_t tid)
{
	const struct reopening *o = &m->local_names.reopenings[(unsigned)tid % MOUNT_REOPENINGS];

	return o->until_ms != 0 && o->tid == tid && mount_now_ms(m) < o->until_ms;
}

static void set_reopening(struct mount *m, pid_t tid, uint64_t until_ms)
{
	m->local_names.reopenings[(unsigned)tid % MOUNT_REOPENINGS] =
	        (struct reopening){tid, until_ms};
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
	return object_of_name(r->parent == FS_ROOT_INO ? r->mount->view.root : r->parent,
	                      fs_str_of(r->name));
}

void local_names_note_lookup(const struct request *r, uint64_t ino)
{
	struct local_names *t = &r->mount->local_names;
	uint64_t now_ms, name;

	if (!has_cached_names(r->mount) || r->args.op.kind != FS_OP_LOOKUP || r->args.op.at != 0)
		return;
	now_ms = mount_now_ms(r->mount);
	name = name_of(r);
	if (ino != 0)
		(void)renew_record(t, object_of_inode(ino), name, now_ms);
	else if (is_reopening(r->mount,
	                      r->caller)) /* the second attempt fails, or creates the file */
		set_reopening(r->mount, r->caller, 0);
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

void local_names_drop(struct mount *m, uint64_t object)
{
	struct local_names *t = &m->local_names;
	struct local_name *n = object_is_inode(object) ? NULL : find_record(t, object);

	if (n != NULL) {
		n->other = n->n_lookups = 0;
		if (mount_now_ms(m) < n->kept_until_ms)
			n->calm_at_ms = mount_now_ms(m) + LOCAL_NAMES_CALM_MS;
	} else if (object == OBJECT_ALL) {
		t->all_dropped_ms = mount_now_ms(m);
		if (t->all_dropped_ms < t->kept_until_ms)
			t->calm_at_ms = t->all_dropped_ms + LOCAL_NAMES_CALM_MS;
	}
}

/* ---- opening a file ---- */

static const struct local_name *find_inode(const struct mount *m, uint64_t ino)
{
	const struct local_name *n = find_record(&m->local_names, object_of_inode(ino));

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

bool local_names_may_be_old(const struct mount *m, pid_t tid)
{
	return has_cached_names(m) && !is_reopening(m, tid);
}

bool local_names_must_reopen(struct mount *m, pid_t tid, uint64_t ino)
{
	if (is_reopening(m, tid)) {
		set_reopening(m, tid, 0);
		return false;
	}
	if (!has_lost_name(m, ino))
		return false;
	set_reopening(m, tid, mount_now_ms(m) + REOPEN_MS);
	return true;
}
