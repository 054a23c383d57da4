/* Keeps the truncation of a file that was opened with O_TRUNC until a request takes it along. */
#include "truncation.h"

#include <errno.h>
#include <fcntl.h>
#include <utlist.h>
#include "../state/reply.h"

static bool is_pending(const struct file *f)
{
	return f->truncation.state == TRUNCATION_PENDING;
}

static void set_state(struct mount *m, struct file *f, enum truncation_state state)
{
	if (is_pending(f))
		DL_DELETE2(m->truncations.pending, f, truncation.prev, truncation.next);
	f->truncation.state = state;
	if (is_pending(f))
		DL_APPEND2(m->truncations.pending, f, truncation.prev, truncation.next);
}

static void take_attributes(struct truncation *t, const struct fs_attr *attr)
{
	t->version = attr->version;
	t->size = attr->size;
	t->mtime_ns = attr->mtime_ns;
}

void truncation_begin_created(struct file *f, const struct fs_attr *attr)
{
	rfs_check((f->flags & O_TRUNC) != 0 && f->truncation.state == TRUNCATION_NONE);
	f->truncation.may_overwrite = true;
	take_attributes(&f->truncation, attr);
}

void truncation_begin(struct mount *m, struct file *f, const struct fs_attr *attr)
{
	truncation_begin_created(f, attr);
	f->opened_ms = mount_now_ms(m);
	set_state(m, f, TRUNCATION_PENDING);
}

/* Returns the pending truncation that covers the others of its inode, or NULL. */
static struct truncation *find_newest(const struct inode *i)
{
	struct truncation *newest = NULL;

	for (struct file *f = i->files; f != NULL; f = f->next)
		if (is_pending(f) && (newest == NULL || f->truncation.version > newest->version))
			newest = &f->truncation;
	return newest;
}

/* ---- before a request ---- */

static bool nodes_decide_emptying(const struct mount *m)
{
	return client_protocol_version(m->client) >= FS_VERSION_2_0;
}

/* Whether `r` changes contents through its open file, and needs none of the old ones. */
static bool is_own_change(const struct request *r)
{
	const struct fs_op *op = &r->args.op;

	return r->args.file != NULL && r->args.kind == REQUEST_ORDINARY &&
	       fs_op_changes_contents(op) &&
	       (op->kind != FS_OP_COPY || op->range.from_ino != op->ino);
}

static bool is_overwrite(const struct request *r)
{
	const struct fs_op *op = &r->args.op;
	const struct file *f = r->args.file;

	if (!is_own_change(r) || (f->flags & O_APPEND) != 0)
		return false;
	if (f->truncation.state == TRUNCATION_NONE && !f->truncation.may_overwrite)
		return false;
	if (op->kind == FS_OP_WRITE)
		return op->write.offset == 0 && (op->flags & FS_F_APPEND) == 0;
	return op->kind == FS_OP_COPY && op->range.offset == 0;
}

static bool is_unapplied(const struct file *f)
{
	return is_pending(f) || f->truncation.state == TRUNCATION_FAILED;
}

bool truncation_can_carry(const struct request *r)
{
	if (is_overwrite(r))
		return true;
	/* With the old protocol, FS_F_TRUNC would erase what others have written since open(2). After a failure, nothing
	 * else is left. */
	return is_own_change(r) && is_unapplied(r->args.file) &&
	       (nodes_decide_emptying(r->mount) || !is_pending(r->args.file));
}

static struct fs_emptying choose_emptying(const struct request *r)
{
	const struct truncation *own = &r->args.file->truncation, *newest = find_newest(r->inode);
	const struct truncation *t =
	        newest != NULL && (newest->version > own->version || !is_unapplied(r->args.file))
	                ? newest
	                : own;
	struct fs_emptying e = {.version = t->version};

	if (is_overwrite(r))
		e.flags |= FS_EMPTY_OVERWRITES;
	if (newest != NULL || is_unapplied(r->args.file)) {
		e.flags |= FS_EMPTY_OLD_BYTES;
		e.size = t->size;
	}
	return e;
}

void truncation_note_sending(struct request *r)
{
	rfs_check(r->inode->truncation == NULL); /* an inode has one under way at a time */
	r->inode->truncation = r;
	r->truncates = true;
}

void truncation_add_to_op(struct request *r, struct fs_op *op)
{
	struct fs_emptying e;

	if (!truncation_can_carry(r))
		return;
	e = choose_emptying(r);
	if ((e.flags & FS_EMPTY_OLD_BYTES) != 0 ||
	    r->args.file->truncation.state == TRUNCATION_OVERTAKEN)
		truncation_note_sending(r);
	if (nodes_decide_emptying(r->mount))
		op->emptying = e;
	else if (r->truncates)
		op->flags |= FS_F_TRUNC;
}

struct fs_op truncation_op(const struct mount *m, const struct file *f)
{
	const struct truncation *t = find_newest(f->inode);

	rfs_check(is_pending(f));
	return (struct fs_op){
	        .kind = FS_OP_SETATTR,
	        .ino = f->inode->ino,
	        .flags = file_kill_suid(f->uid) | FS_F_DEFERRED,
	        .version = t->version,
	        .emptying = {.mtime_ns = nodes_decide_emptying(m) ? t->shown_ns : 0},
	        .attr = {.valid = FS_SET_SIZE, .size = t->size, .mtime_ns = t->mtime_ns}};
}

/* ---- after a request ---- */

void truncation_fail(struct mount *m, struct file *f)
{
	if (is_pending(f))
		set_state(m, f, TRUNCATION_FAILED);
}

/* A file that was opened on the resulting version is not concerned: the reply was merely late. A change that has carried
 * no truncation was under way during open(2), so it counts as earlier. */
static void note_change(const struct request *r, const struct fs_attr *attr)
{
	const enum truncation_state next = is_overwrite(r) ? TRUNCATION_OVERTAKEN : TRUNCATION_NONE;

	for (struct file *f = r->inode->files; f != NULL; f = f->next) {
		if (f->truncation.state == TRUNCATION_OVERTAKEN && !r->truncates)
			set_state(r->mount, f, TRUNCATION_NONE);
		if (!is_pending(f) || f->truncation.version >= attr->version)
			continue;
		if (r->truncates)
			set_state(r->mount, f, next);
		else
			take_attributes(&f->truncation, attr);
	}
}

/* A local disk would refuse such a change too, and the file would stay empty there. */
static bool is_about_arguments(int code)
{
	return code == -EINVAL || code == -EFBIG || code == -EOPNOTSUPP;
}

void truncation_note_end(const struct request *r, const struct fs_result *res)
{
	const bool is_alone = r->args.kind == REQUEST_TRUNCATION;
	struct file *f = r->args.file;

	if (!fs_op_changes_contents(&r->args.op))
		return;
	if (res->err == 0 && res->has_attr)
		note_change(r, &res->attr);
	if (f == NULL || r->args.kind == REQUEST_WRITE_BACK)
		return;
	if (res->err == 0) {
		if (f->truncation.state == TRUNCATION_FAILED && !f->may_be_mapped)
			f->deferred_errno = 0;
		f->truncation.may_overwrite &= is_alone;
		set_state(r->mount, f, TRUNCATION_NONE);
		return;
	}
	if (is_alone) /* perhaps no call waits for it */
		file_defer_error(f, reply_errno_ino(res->err, true));
	if (is_alone || !is_about_arguments(res->err))
		truncation_fail(r->mount, f);
}

/* ---- questions of the kernel ---- */

bool truncation_is_pending(const struct inode *i)
{
	return i != NULL && find_newest(i) != NULL;
}

bool truncation_is_pending_for(const struct inode *i, pid_t tid)
{
	for (const struct file *f = i->files; f != NULL; f = f->next)
		if (is_pending(f) && f->pid == tid)
			return true;
	return false;
}

bool truncation_hides_size(const struct inode *i, const struct fs_attr *attr)
{
	const struct truncation *t = i != NULL && i->changes == NULL ? find_newest(i) : NULL;

	return t != NULL && t->size > 0 && attr->version > t->version &&
	       (attr->size != t->size || attr->mtime_ns != t->mtime_ns);
}

void truncation_show(struct mount *m, struct fs_attr *attr)
{
	const struct inode *i =
	        m->truncations.pending != NULL ? inode_find(&m->inodes, attr->ino) : NULL;
	struct truncation *t = i != NULL ? find_newest(i) : NULL;

	if (t == NULL || (t->size == 0 && attr->size > 0)) /* another host has written since */
		return;
	attr->size = attr->blocks = 0;
	if (t->mtime_ns != attr->mtime_ns)
		return;
	if (t->shown_ns == 0)
		t->shown_ns = (int64_t)m->shell->date_ns(m);
	attr->mtime_ns = t->shown_ns;
	if (attr->ctime_ns < t->shown_ns)
		attr->ctime_ns = t->shown_ns;
}

bool truncation_answers_capability(const struct inode *i, pid_t tid)
{
	struct file *f;

	DL_FOREACH (i->files, f) {
		if (f->pid == tid && is_pending(f) && !f->truncation.capability_asked) {
			f->truncation.capability_asked = true;
			return true;
		}
	}
	return false;
}
