/* Copies the whole tree of a store into memory, and searches such copies. */
#include "tree_copy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../../src/base/check.h"
#include "../../src/base/hash.h"
#include "../../src/base/mem.h"
#include "../../src/model/key_table.h"

/* A small page size for listing the history's directories, so that most listings need several pages. */
#define PAGE_BYTES 600u

struct copied_path {
	UT_hash_handle hh;
	char text[];
};

struct fs_result tree_read(struct sim *s, struct store *store, const struct fs_op *op)
{
	struct rfs_err err = {0};
	struct fs_result res;

	if (store_read(store, op, &res, &err) != 0)
		sim_fail(s, "a read finds a damaged store: %s", err.msg);
	return res;
}

/* ---- paths ---- */

static const char *join_path(struct tree_copier *c, const char *dir, struct fs_str name)
{
	char text[FS_PATH_BYTES_MAX];
	size_t len = strlen(dir);
	struct copied_path *p;

	rfs_check(len + 1 + name.len < sizeof(text));
	memcpy(text, dir, len);
	if (len > 0)
		text[len++] = '/';
	memcpy(text + len, name.p, name.len);
	len += name.len;
	HASH_FIND(hh, c->paths, text, len, p);
	if (p != NULL)
		return p->text;
	p = mem_zalloc(sizeof(*p) + len + 1);
	memcpy(p->text, text, len);
	HASH_ADD_KEYPTR(hh, c->paths, p->text, len, p);
	return p->text;
}

void tree_copier_free(struct tree_copier *c)
{
	struct copied_path *p = c->paths;

	HASH_CLEAR(hh, c->paths);
	while (p != NULL) {
		struct copied_path *next = p->hh.next;

		free(p);
		p = next;
	}
}

/* ---- copying ---- */

struct source {
	struct tree_copier *copier;
	struct store *store;
	uint64_t at;
};

static struct fs_result read_source(const struct source *from, struct fs_op op)
{
	op.at = from->at;
	return tree_read(from->copier->sim, from->store, &op);
}

/* Hash the result of a read into the contents or the extended attributes (`part`) of `f`. Returns whether the read has
 * succeeded. */
static bool add_to_part(struct copied_file *f, enum copied_part part, struct fs_result res)
{
	f->parts[part].err = res.err;
	if (res.err == 0)
		f->parts[part].hash =
		        XXH3_64bits_withSeed(res.data, res.data_len, f->parts[part].hash);
	return res.err == 0;
}

static void copy_content(const struct source *from, struct copied_file *f)
{
	struct fs_op op = {FS_OP_READ, .ino = f->attr.ino, .range.size = FS_READ_BYTES_MAX};

	if (S_ISLNK(f->attr.mode))
		(void)add_to_part(f, COPIED_CONTENT,
		                  read_source(from, (struct fs_op){FS_OP_READLINK, .ino = op.ino}));
	while (S_ISREG(f->attr.mode) && op.range.offset < f->attr.size &&
	       add_to_part(f, COPIED_CONTENT, read_source(from, op)))
		op.range.offset += op.range.size;
}

static void copy_xattrs(const struct source *from, struct copied_file *f)
{
	struct fs_op op = {FS_OP_LISTXATTR, .ino = f->attr.ino};
	const struct fs_result list = read_source(from, op);
	char *names;

	if (!add_to_part(f, COPIED_XATTRS, list) || list.data_len == 0)
		return;
	names = mem_dup(list.data, list.data_len);
	op.kind = FS_OP_GETXATTR;
	for (const char *name = names; name < names + list.data_len; name += strlen(name) + 1) {
		op.xattr.name = fs_str_of(name);
		if (!add_to_part(f, COPIED_XATTRS, read_source(from, op)))
			break;
	}
	free(names);
}

static void add_file(struct tree_copy *t, struct copied_file f)
{
	t->files = mem_grow(t->files, &t->cap, t->n + 1, sizeof(*t->files));
	t->files[t->n++] = f;
}

static void copy_names(const struct source *from, struct tree_copy *t, size_t dir)
{
	struct fs_op op = {FS_OP_READDIR, .ino = t->files[dir].attr.ino,
	                   .list.bytes_max = from->at != 0 ? PAGE_BYTES : FS_READ_BYTES_MAX};
	struct fs_result res;

	do {
		struct fs_dirent d;
		struct reader r;

		res = read_source(from, op);
		t->files[dir].list_err = res.err;
		for (r = reader_of(res.data, res.data_len); fs_dirent_next(&r, &d);) {
			op.list.after = d.cookie;
			if (d.attr.ino != 0)
				add_file(t,
				         (struct copied_file){join_path(from->copier,
				                                        t->files[dir].path, d.name),
				                              op.ino, d.cookie, .attr = d.attr});
		}
	} while (res.err == 0 && res.value == 0);
}

/* Add the file with this name in the root, if it exists. */
static void add_top_name(const struct source *from, struct tree_copy *t, struct fs_str name)
{
	const struct fs_result res =
	        read_source(from, (struct fs_op){FS_OP_LOOKUP, .entry = {FS_ROOT_INO, name}});

	if (res.err == 0)
		add_file(t, (struct copied_file){join_path(from->copier, "", name), FS_ROOT_INO,
		                                 .attr = res.attr});
}

struct tree_copy tree_list(struct tree_copier *c, struct store *store, const char *name)
{
	const struct source from = {c, store, 0};
	struct tree_copy t = {0};

	add_top_name(&from, &t, fs_str_of(name));
	for (size_t i = 0; i < t.n; i++)
		if (S_ISDIR(t.files[i].attr.mode))
			copy_names(&from, &t, i);
	return t;
}

struct tree_copy tree_copy(struct tree_copier *c, struct store *store, uint64_t at,
                           const struct tree_copy *earlier)
{
	const struct source from = {c, store, at};
	const struct fs_result root =
	        read_source(&from, (struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO});
	struct tree_copy t = {0};

	if (root.err != 0)
		sim_fail(c->sim, "the root of point %llu gives the error %d", ull(at), root.err);
	add_file(&t, (struct copied_file){join_path(c, "", FS_STR("")), .attr = root.attr});
	/* The listing of the root omits this directory. It holds the etcd keys that are not valid paths. */
	add_top_name(&from, &t, FS_STR(KEY_TABLE_NAME));
	for (size_t i = 0; i < t.n; i++) {
		struct copied_file *f = &t.files[i];
		const struct copied_file *old =
		        earlier != NULL ? tree_find_inode(earlier, f->attr.ino) : NULL;

		if (old != NULL && old->attr.version == f->attr.version) {
			memcpy(f->parts, old->parts, sizeof(f->parts));
		} else {
			copy_content(&from, f);
			copy_xattrs(&from, f);
		}
		if (S_ISDIR(f->attr.mode))
			copy_names(&from, &t, i);
	}
	return t;
}

/* ---- searching ---- */

const struct copied_file *tree_find_path(const struct tree_copy *t, struct fs_str path)
{
	for (size_t i = 0; i < t->n; i++)
		if (fs_str_cmp(fs_str_of(t->files[i].path), path) == 0)
			return &t->files[i];
	return NULL;
}

const struct copied_file *tree_find_inode(const struct tree_copy *t, uint64_t ino)
{
	for (size_t i = 0; i < t->n; i++)
		if (t->files[i].attr.ino == ino)
			return &t->files[i];
	return NULL;
}

const char *copied_name(const struct copied_file *f)
{
	const char *slash = strrchr(f->path, '/');

	return slash != NULL && f->dir != FS_ROOT_INO ? slash + 1 : f->path;
}

const struct copied_file *tree_find_name(const struct tree_copy *t, const struct copied_file *f)
{
	for (const struct copied_file *g = t->files; g < t->files + t->n; g++)
		if (g->dir == f->dir &&
		    (g->path == f->path || strcmp(copied_name(g), copied_name(f)) == 0))
			return g;
	return NULL;
}

bool copied_is_same(const struct copied_file *a, const struct copied_file *b)
{
	return a->attr.ino == b->attr.ino && a->attr.mode == b->attr.mode &&
	       a->attr.uid == b->attr.uid && a->attr.gid == b->attr.gid &&
	       a->parts[COPIED_CONTENT].hash == b->parts[COPIED_CONTENT].hash &&
	       a->parts[COPIED_XATTRS].hash == b->parts[COPIED_XATTRS].hash;
}
