/* Copies a file from the history into memory, and from there into a current inode. */
#include "old_file.h"

#include <errno.h>
#include <string.h>
#include "../../inodes/acl.h"
#include "../../inodes/content.h"
#include "../../inodes/file.h"
#include "../../inodes/inode.h"
#include "../../inodes/xattr.h"
#include "../../lifetime/inode_free.h"
#include "../../lifetime/orphan.h"
#include "../../past/past_rights.h"
#include "../../past/past_tree.h"
#include "../../records/notes.h"
#include "../files/op_files.h"

static void copy_name(struct past_tree *t, const struct store_inode *n, struct store_old_file *old)
{
	struct record_dentry d;

	old->name = (struct record_name){n->parent, n->cookie};
	if (store_past_dentry(t, n->parent, n->cookie, &d) != 0 || d.ino != n->attr.ino)
		return;
	old->spelling = d.spelling;
	record_put_table_key(&old->key, &d);
}

/* Returns -EFBIG if a client can read the file's contents, and otherwise the reason why it cannot. */
static int judge_large_file(struct past_tree *t, const struct past_inode *file)
{
	int rc;

	if (!store_has(t->s, FEATURE_WHOLE_SNAPSHOTS) || file->state == IMAGE_NOT_KEPT)
		return RFS_ENOTKEPT;
	rc = store_past_read(t, file, file->n.attr.size, 0, NULL);
	return rc != 0 ? rc : -EFBIG;
}

static int copy_from_tree(struct past_tree *t, uint64_t ino, struct store_old_file *old)
{
	struct engine_bytes xattrs;
	struct past_inode file;
	int rc = store_past_choose_inode(t, ino, &file);

	if (rc != 0 || file.n.attr.nlink == 0)
		return rc != 0 ? rc : -ENOENT;
	if (!store_past_may_read(t, &file))
		return -EACCES;
	if ((rc = store_past_xattrs(t, &file, &xattrs)) != 0)
		return rc;
	buf_put(&old->xattrs, xattrs.p, xattrs.len);
	old->attr = file.n.attr;
	old->rewritten_at = file.n.rewritten_at;
	old->zone = file.n.zone;
	old->vanishes_if_empty = file.n.vanishes_if_empty;
	old->put_with_slash = file.n.put_with_slash;
	old->new_spelling = file.n.new_spelling;
	if (S_ISREG(old->attr.mode))
		copy_name(t, &file.n, old);
	if (old->attr.size > store_past_content_max(t->s, t->point))
		old->content_err = judge_large_file(t, &file);
	else if (S_ISREG(old->attr.mode) || S_ISLNK(old->attr.mode))
		old->content_err = store_past_read(t, &file, 0, old->attr.size, &old->content);
	return store_status(t->s);
}

int store_old_file_load(struct store *s, uint64_t point, uint64_t ino, struct store_old_file *old)
{
	struct past_tree t;
	int rc = store_past_open(s, point, &t);

	if (rc == 0)
		rc = point != PAST_NOW ? copy_from_tree(&t, ino, old) : -ESTALE;
	store_past_close(&t);
	return rc;
}

void store_old_file_free(struct store_old_file *old)
{
	buf_free(&old->content);
	buf_free(&old->xattrs);
	buf_free(&old->key);
}

/* ---- comparing ---- */

static bool has_bytes(const struct buf *b, const void *p, size_t len)
{
	return b->len == len && (len == 0 || memcmp(b->data, p, len) == 0);
}

static bool has_old_content(struct store *s, const struct store_old_file *old,
                            const struct store_inode *n)
{
	if (n->attr.size != old->attr.size)
		return false;
	if (n->attr.ino == old->attr.ino && n->rewritten_at == old->rewritten_at)
		return true;
	if (old->content_err != 0)
		return false;
	if (!S_ISREG(n->attr.mode))
		return !S_ISLNK(n->attr.mode) || has_bytes(&old->content, n->data, n->attr.size);
	buf_clear(&s->value);
	store_file_read(s, n, 0, n->attr.size, &s->value);
	return has_bytes(&old->content, s->value.data, s->value.len);
}

static bool has_old_attributes(struct store *s, const struct store_old_file *old,
                               const struct store_inode *n)
{
	const struct fs_attr *a = &old->attr, *b = &n->attr;
	struct engine_bytes xattrs;

	return a->mode == b->mode && a->uid == b->uid && a->gid == b->gid &&
	       (S_ISDIR(a->mode) || a->mtime_ns == b->mtime_ns) &&
	       store_xattr_get_all(s, n, &xattrs) == 0 &&
	       has_bytes(&old->xattrs, xattrs.p, xattrs.len);
}

enum restore_likeness store_old_file_compare(struct store *s, const struct store_old_file *old,
                                             const struct store_inode *n, bool *has_content)
{
	const bool is_alike =
	        ((n->attr.mode ^ old->attr.mode) & S_IFMT) == 0 && n->attr.rdev == old->attr.rdev;

	*has_content = is_alike && has_old_content(s, old, n);
	/* A symbolic link whose target differs cannot be updated in place, because kernels assume that the target never
	 * changes. */
	if (!is_alike || (!*has_content && !S_ISREG(n->attr.mode)))
		return RESTORE_UNLIKE;
	return *has_content && has_old_attributes(s, old, n) ? RESTORE_SAME : RESTORE_DIFFERS;
}

bool store_old_file_is_other_key(struct store *s, const struct store_old_file *old,
                                 const struct store_inode *n)
{
	struct record_dentry d;

	if (store_dir_get(s, n->parent, n->cookie, &d) != 1 ||
	    (!etcd_is_exact(old->spelling) && !etcd_is_exact(d.spelling)))
		return false;
	return d.spelling != old->spelling ||
	       (n->attr.ino == old->attr.ino &&
	        (n->parent != old->name.dir || n->cookie != old->name.cookie));
}

/* ---- writing ---- */

int store_old_file_check_content(struct store *s, const struct store_old_file *old)
{
	struct store_inode staged;

	if (old->staged_ino == 0)
		return old->content_err;
	if (store_load_staged(s, old->staged_ino, &staged) != 0 ||
	    staged.attr.size != old->attr.size ||
	    store_content_tail(s, staged.content) != UINT64_MAX)
		return RFS_EPRECONDITION;
	return 0;
}

static void take_staged(struct store *s, uint64_t ino, struct store_inode *n)
{
	struct store_inode staged;

	if (store_inode_read(s, ino, STORE_FAILED, &staged) != 0)
		return;
	store_file_take_content(s, n, &staged);
	store_orphan_forget(s, ino);
	store_inode_free(s, &staged);
}

void store_old_file_put_content(struct store *s, const struct store_old_file *old,
                                struct store_inode *n)
{
	if (S_ISLNK(n->attr.mode) && old->content.len > 0) {
		memcpy(n->data, old->content.data, old->content.len);
		n->attr.size = old->content.len;
	} else if (old->staged_ino != 0) {
		take_staged(s, old->staged_ino, n);
	} else if (S_ISREG(n->attr.mode)) {
		store_file_resize(s, n, 0);
		store_file_write(s, n, 0, old->content.data, old->content.len);
	}
}

/* Whether the old access control list agrees with the old permission bits. They can disagree if the history was turned
 * off for the file's directory, because the two may then have been saved at different times. */
static bool acl_fits_mode(const struct store_old_file *old)
{
	struct reader r = reader_of(old->xattrs.data, old->xattrs.len);
	struct store_acl_facts facts = {0};
	struct record_xattr x;

	while (record_next_xattr(&r, &x))
		(void)store_acl_check(&x, &facts);
	return !facts.has_access || facts.mode == (old->attr.mode & 0777);
}

void store_old_file_put_attributes(struct store *s, const struct store_old_file *old,
                                   struct store_inode *n)
{
	if (!S_ISDIR(n->attr.mode))
		n->attr.mtime_ns = old->attr.mtime_ns;
	n->attr.atime_ns = old->attr.atime_ns;
	n->attr.mode = old->attr.mode;
	n->attr.uid = old->attr.uid;
	n->attr.gid = old->attr.gid;
	n->attr.rdev = old->attr.rdev;
	n->put_with_slash = old->put_with_slash;
	store_xattr_set_all(s, n, (struct engine_bytes){old->xattrs.data, old->xattrs.len});
	if (!acl_fits_mode(old))
		store_acl_chmod(s, n);
}
