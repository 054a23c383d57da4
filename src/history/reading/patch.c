/* Reads two versions of a file, and describes how they differ. */
#include "patch.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>
#include "../../base/process/subprocess.h"
#include "../../base/text.h"
#include "../../cluster/dirs.h"
#include "../../cluster/local/value.h"
#include "../../cluster/xattrs.h"
#include "../../model/shown.h"
#include "../../sync/version.h"

/* git's hash of an empty file. patch(1) needs this hash to create or remove an empty file. */
#define EMPTY_HASH "e69de29"
/* A larger file counts as binary. Only the hashes of its pieces are kept in memory. */
#define SHOWN_BYTES_MAX (64u << 20)

struct version {
	const struct fs_attr *attr;
	const char *path;
	uint64_t point;
	/* If not NULL, the contents to use instead of reading them from the cluster. */
	const struct buf *given;
	struct buf data; /* the contents, or the target of a link */
	/* Why the contents could not be read, such as "not kept". NULL if they were read. */
	const char *lacks;
	/* The extended attributes as a map from names to raw bytes, or NULL if they were not read. */
	json_t *xattrs;
};

static bool has_data(const struct version *v)
{
	return S_ISREG(v->attr->mode) || S_ISLNK(v->attr->mode);
}

static bool is_too_large(const struct version *v)
{
	return v->attr->size > SHOWN_BYTES_MAX;
}

/* ---- reading ---- */

/* If the error `rc` only means that the contents of this version are unavailable, store the reason in v->lacks, and
 * return 0. Otherwise return `rc`. */
static int note_lack(struct version *v, int rc)
{
	if (rc == RFS_ENOTKEPT || rc == RFS_EDESTROYED)
		v->lacks = rc == RFS_ENOTKEPT ? "not kept" : "destroyed";
	else if (rc == -EACCES)
		v->lacks = "not readable by you";
	else if (v->point == PAST_NOW && (rc == -ENOENT || rc == -ESTALE))
		v->lacks = "no longer available";
	else
		return rc;
	return 0;
}

static int read_data(struct cluster *cluster, struct version *v)
{
	struct fs_op op = {FS_OP_READLINK, .ino = v->attr->ino, .at = cluster_at(v->point)};
	int rc;

	if (!has_data(v) || v->attr->size == 0)
		return 0;
	if (v->given != NULL && v->given->len < v->attr->size) {
		v->lacks = "too large to show";
		return 0;
	}
	if (v->given != NULL) {
		buf_put(&v->data, v->given->data, v->given->len);
		return 0;
	}
	if (S_ISREG(v->attr->mode)) {
		op.kind = FS_OP_READ;
		op.range.size = FS_READ_BYTES_MAX;
	}
	do {
		struct reader piece;

		rc = cluster_ask_data(cluster, &op, &piece);
		if (is_too_large(v))
			buf_put_u64(&v->data, XXH3_64bits(piece.p, reader_left(&piece)));
		else
			buf_put(&v->data, piece.p, reader_left(&piece));
		op.range.offset += FS_READ_BYTES_MAX;
	} while (rc == 0 && op.range.offset < v->attr->size);
	if (rc != RFS_ENOTKEPT || !cluster_is_too_large_to_keep(cluster, v->attr->size))
		return note_lack(v, rc);
	v->lacks = cluster->keeps_large ? "not kept above 1.5 MiB" : "not kept above 1 MiB";
	return 0;
}

static int add_xattr(void *xattrs, const char *name, const void *value, size_t len)
{
	return json_object_set_new_nocheck(xattrs, name, json_stringn_nocheck(value, len));
}

static int read_xattrs(struct cluster *cluster, struct version *v)
{
	int rc;

	v->xattrs = json_object();
	cluster->at = cluster_at(v->point);
	rc = xattrs_each(cluster, v->attr->ino, add_xattr, v->xattrs);
	cluster->at = 0;
	return note_lack(v, rc);
}

/* ---- names ---- */

/* Append `prefix` and `path`. A path with a space or a special character is quoted like a C string. */
static void put_name(struct buf *b, const char *prefix, const char *path)
{
	const bool is_printable = text_is_printable(path),
	           is_plain = is_printable && strpbrk(path, " \"\\") == NULL;

	buf_printf(b, "%s%s", is_plain ? "" : "\"", prefix);
	for (const uint8_t *c = (const uint8_t *)path; *c != '\0'; c++) {
		if (*c == '"' || *c == '\\')
			buf_put_u8(b, '\\');
		if (!is_printable && (*c < ' ' || *c > '~'))
			buf_printf(b, "\\%03o", *c);
		else
			buf_put_u8(b, *c);
	}
	buf_printf(b, "%s", is_plain ? "" : "\"");
}

static void put_side(struct buf *b, const char *before, const char *prefix, const struct version *v)
{
	buf_printf(b, "%s", before);
	if (v->attr->ino == 0)
		buf_printf(b, "/dev/null");
	else
		put_name(b, prefix, v->path);
}

/* Append "# PATH: " for the file `v`, and return the buffer for the rest of the line. Such a comment line describes a
 * difference that the patch format cannot express. `obstacle` is what patch(1) therefore cannot do, such as "change the
 * owner", or NULL. */
static struct buf *begin_note(struct history_patch *p, const struct version *v,
                              const char *obstacle)
{
	if (p->obstacle == NULL)
		p->obstacle = obstacle;
	buf_printf(&p->text, "# ");
	put_name(&p->text, "", shown_key(v->path));
	buf_printf(&p->text, ": ");
	return &p->text;
}

/* ---- attributes ---- */

/* Add a '#' line for each extended attribute that `v` has and `other` does not. With `lists_changed`, also add a line
 * for each attribute whose value differs. */
static void put_xattrs(struct history_patch *p, const struct version *v,
                       const struct version *other, bool lists_changed)
{
	const json_t *value;
	const char *name;

	json_object_foreach(v->xattrs, name, value)
	{
		const json_t *other_value = json_object_get(other->xattrs, name);
		const bool is_in_both = other_value != NULL;

		if (strcmp(name, SYNC_ORDER_XATTR) == 0)
			continue;
		if (is_in_both && (!lists_changed || json_equal(value, other_value)))
			continue;
		buf_printf(begin_note(p, v, "change extended attributes"), "%s the attribute ",
		           is_in_both      ? "changed"
		           : lists_changed ? "added"
		                           : "removed");
		put_name(&p->text, "", name);
		buf_put_u8(&p->text, '\n');
	}
}

static void put_attributes(struct history_patch *p, const struct version *a,
                           const struct version *b)
{
	const struct fs_attr *x = a->attr, *y = b->attr;

	if (x->uid != y->uid || x->gid != y->gid)
		buf_printf(begin_note(p, b, "change the owner"), "owner %u:%u -> %u:%u\n", x->uid,
		           x->gid, y->uid, y->gid);
	if (x->mode != y->mode && !S_ISREG(y->mode))
		buf_printf(begin_note(p, b, "change this mode"), "mode %04o -> %04o\n",
		           x->mode & 07777, y->mode & 07777);
	if (x->rdev != y->rdev)
		buf_printf(begin_note(p, b, "change a device"),
		           "device %" PRIx64 " -> %" PRIx64 "\n", x->rdev, y->rdev);
	if (a->lacks == NULL && b->lacks == NULL) {
		put_xattrs(p, a, b, false);
		put_xattrs(p, b, a, true);
	}
}

/* ---- hunks ---- */

/* Append the hunk for a file whose other version is empty: all lines of `text`, each with `sign` in front. */
static void put_whole(struct buf *out, const struct buf *text, char sign)
{
	const bool is_open = text->data[text->len - 1] != '\n';
	size_t lines = is_open;

	for (size_t i = 0; i < text->len; i++)
		lines += text->data[i] == '\n';
	if (sign == '+')
		buf_printf(out, "@@ -0,0 +1,%zu @@\n", lines);
	else
		buf_printf(out, "@@ -1,%zu +0,0 @@\n", lines);
	for (size_t i = 0; i < text->len; i++) {
		if (i == 0 || text->data[i - 1] == '\n')
			buf_put_u8(out, (uint8_t)sign);
		buf_put_u8(out, text->data[i]);
	}
	if (is_open)
		buf_printf(out, "\n\\ No newline at end of file\n");
}

/* Run diff(1). `fds` are the old text, the new text, and the output. The texts may be secret, so these files exist only
 * in memory and have no name. */
static int run_diff(const int fds[3])
{
	char *argv[] = {"diff", "-a", "-u", "/dev/fd/3", "-", NULL}, *env[] = {"LC_ALL=C", NULL};
	const int files[] = {fds[1], fds[2], STDERR_FILENO, fds[0]};
	const struct subprocess diff = {.argv = argv, .env = env, .fds = files, .n_fds = 4};
	const int code = subprocess_wait(subprocess_start(&diff));

	if (code < 0)
		return code;
	return code == 1 ? 0 : -EIO;
}

static int read_hunks(int fd, struct buf *out)
{
	const off_t size = lseek(fd, 0, SEEK_END);
	uint8_t *text = size > 0 ? buf_reserve(out, (size_t)size) : NULL, *first;

	if (text == NULL || pread(fd, text, (size_t)size, 0) != size ||
	    (first = memmem(text, (size_t)size, "\n@@ ", 4)) == NULL)
		return -EIO;
	first++;
	memmove(text, first, (size_t)(text + size - first));
	out->len += (size_t)(text + size - first);
	return 0;
}

/* Append the hunks that turn `old` into `now`, which must differ, without the lines "---" and "+++". */
static int append_hunks(struct buf *out, const struct buf *old, const struct buf *now,
                        struct rfs_err *err)
{
	const struct buf *texts[] = {old, now, &(struct buf){0}};
	int fds[3], rc = 0;

	if (old->len == 0 || now->len == 0) {
		put_whole(out, old->len == 0 ? now : old, old->len == 0 ? '+' : '-');
		return 0;
	}
	for (size_t i = 0; i < 3; i++)
		if ((fds[i] = value_memory_file(texts[i]->data, texts[i]->len)) < 0)
			rc = fds[i];
	if (rc == 0)
		rc = run_diff(fds);
	if (rc == 0)
		rc = read_hunks(fds[2], out);
	for (size_t i = 0; i < 3; i++)
		if (fds[i] >= 0)
			(void)close(fds[i]);
	return rc == 0 ? 0
	               : rfs_err_set(err, rc, "cannot run diff (from the package diffutils): %s",
	                             rfs_strerror(rc));
}

/* ---- contents ---- */

static bool is_binary(const struct version *v)
{
	return is_too_large(v) || (v->data.len > 0 && memchr(v->data.data, 0, v->data.len) != NULL);
}

static bool has_same_data(const struct version *a, const struct version *b)
{
	return a->data.len == b->data.len &&
	       (a->data.len == 0 || memcmp(a->data.data, b->data.data, a->data.len) == 0);
}

/* Returns the mode as git prints it, which has no permission bits for a symbolic link. */
static uint32_t git_mode(const struct fs_attr *attr)
{
	return S_ISLNK(attr->mode) ? S_IFLNK : attr->mode;
}

static void put_header(struct buf *out, const struct version *a, const struct version *b)
{
	const struct fs_attr *x = a->attr, *y = b->attr;

	buf_printf(out, "diff --git ");
	put_name(out, "a/", a->path);
	buf_put_u8(out, ' ');
	put_name(out, "b/", b->path);
	buf_put_u8(out, '\n');
	if (x->ino == 0)
		buf_printf(out, "new file mode %06o\n%s", git_mode(y),
		           y->size == 0 ? "index 0000000.." EMPTY_HASH "\n" : "");
	else if (y->ino == 0)
		buf_printf(out, "deleted file mode %06o\n%s", git_mode(x),
		           x->size == 0 ? "index " EMPTY_HASH "..0000000\n" : "");
	else if (x->mode != y->mode)
		buf_printf(out, "old mode %06o\nnew mode %06o\n", x->mode, y->mode);
	if (strcmp(a->path, b->path) != 0) {
		put_side(out, "rename from ", "", a);
		put_side(out, "\nrename to ", "", b);
		buf_put_u8(out, '\n');
	}
}

static int put_hunks(struct history_patch *p, const struct version *a, const struct version *b,
                     struct rfs_err *err)
{
	size_t at;
	int rc;

	put_side(&p->text, "--- ", "a/", a);
	put_side(&p->text, "\n+++ ", "b/", b);
	buf_put_u8(&p->text, '\n');
	at = p->text.len;
	rc = append_hunks(&p->text, &a->data, &b->data, err);
	for (; at < p->text.len; at++) {
		p->added += p->text.data[at - 1] == '\n' && p->text.data[at] == '+';
		p->removed += p->text.data[at - 1] == '\n' && p->text.data[at] == '-';
	}
	return rc;
}

/* Append the difference between `a` and `b`. Either both have the same file type, or only one of them exists. */
static int put_file(struct history_patch *p, const struct version *a, const struct version *b,
                    struct rfs_err *err)
{
	const bool is_in_both = a->attr->ino != 0 && b->attr->ino != 0;
	const struct version *v = b->attr->ino != 0 ? b : a;
	const char *lacks = a->lacks != NULL ? a->lacks : b->lacks;
	const bool differs = p->has_other_contents && (lacks != NULL || !has_same_data(a, b));

	if (!has_data(v)) {
		if (!is_in_both)
			buf_printf(begin_note(p, v,
			                      S_ISDIR(v->attr->mode)
			                              ? NULL
			                              : "create or remove a special file"),
			           "%s %s, mode %04o, owner %u:%u\n", v == b ? "new" : "removed",
			           file_type_name(v->attr->mode), v->attr->mode & 07777,
			           v->attr->uid, v->attr->gid);
		return 0;
	}
	if (differs && (lacks != NULL || is_binary(a) || is_binary(b))) {
		p->is_incomplete |= lacks != NULL;
		buf_printf(begin_note(p, v, lacks == NULL ? "change a binary file" : NULL),
		           "%s, %" PRIu64 " -> %" PRIu64 " bytes; the contents are %s\n",
		           is_in_both ? "changed"
		           : v == b   ? "created"
		                      : "removed",
		           a->attr->size, b->attr->size, lacks != NULL ? lacks : "binary");
		if (is_in_both && (a->attr->mode != b->attr->mode || strcmp(a->path, b->path) != 0))
			put_header(&p->text, a, b);
		return 0;
	}
	if (differs || a->attr->mode != b->attr->mode || strcmp(a->path, b->path) != 0)
		put_header(&p->text, a, b);
	return differs ? put_hunks(p, a, b, err) : 0;
}

/* Append the difference of any two versions. A change of the file's type, or of a symbolic link's target,
 * is written as a removal and a creation. */
static int put_versions(struct history_patch *p, const struct version *a, const struct version *b,
                        struct rfs_err *err)
{
	const struct version none = {&(struct fs_attr){0}, .path = b->path};
	const bool is_in_both = a->attr->ino != 0 && b->attr->ino != 0,
	           has_same_type = (a->attr->mode & S_IFMT) == (b->attr->mode & S_IFMT);
	int rc;

	if (is_in_both && has_same_type)
		put_attributes(p, a, b);
	if (!is_in_both || (has_same_type && !(S_ISLNK(a->attr->mode) && p->has_other_contents)))
		return put_file(p, a, b, err);
	if (S_ISDIR(a->attr->mode) || S_ISDIR(b->attr->mode))
		p->obstacle = "replace a directory with a file or a link, or vice versa";
	rc = put_file(p, a, &none, err);
	return rc != 0 ? rc : put_file(p, &none, b, err);
}

static bool has_same_shape(const struct fs_attr *x, const struct fs_attr *y)
{
	return (x->mode & S_IFMT) == (y->mode & S_IFMT) && (x->size == y->size || S_ISDIR(x->mode));
}

static int read_versions(struct cluster *cluster, struct version *a, struct version *b,
                         struct history_patch *p)
{
	const struct fs_attr *x = a->attr, *y = b->attr;
	int rc;

	if (x->ino == y->ino && x->version == y->version)
		return 0;
	if ((rc = read_data(cluster, a)) != 0)
		return rc;
	if (a->lacks != NULL && cluster_is_too_large_to_keep(cluster, y->size))
		b->lacks = a->lacks;
	else if ((rc = read_data(cluster, b)) != 0)
		return rc;
	/* If the history has not kept the contents, assume that they differ if the inode or the mtime differs. */
	p->has_other_contents =
	        !has_same_shape(x, y) || (a->lacks != NULL || b->lacks != NULL
	                                          ? x->ino != y->ino || x->mtime_ns != y->mtime_ns
	                                          : !has_same_data(a, b));
	if (x->ino == 0 || y->ino == 0 || b->given != NULL)
		return 0;
	return (rc = read_xattrs(cluster, a)) != 0 ? rc : read_xattrs(cluster, b);
}

int history_patch_make(struct cluster *cluster, const struct history_line *line, bool with_contents,
                       const struct buf *after, struct history_patch *p, struct rfs_err *err)
{
	struct version a = {&line->before, line->verb == HISTORY_RENAMED ? line->other : line->path,
	                    .point = line->from},
	               b = {&line->after, line->path, .point = line->to, .given = after};
	int rc = 0;

	*p = (struct history_patch){0};
	if (with_contents || has_same_shape(a.attr, b.attr))
		rc = read_versions(cluster, &a, &b, p);
	else
		p->has_other_contents = true;
	if (rc == 0 && (with_contents || !p->has_other_contents))
		rc = put_versions(p, &a, &b, err);
	else if (rc == 0)
		buf_printf(begin_note(p, &b, NULL), "differs\n");
	buf_free(&a.data);
	buf_free(&b.data);
	json_decref(a.xattrs);
	json_decref(b.xattrs);
	return rc;
}
