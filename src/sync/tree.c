/* Lists and reads a synced directory. A listing takes several requests, so it is not atomic, and is repeated until two
 * consecutive listings are equal. Each change raises the version of a file or directory, so equal listings prove that
 * nothing changed between them. This works even if the cluster keeps no history. */
#include "tree.h"

#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../cluster/batch.h"
#include "../cluster/dirs.h"
#include "../model/deploy.h"
#include "../model/editor_files.h"
#include "../model/exact.h"
#include "listing.h"

#define LISTINGS_MAX 8u
#define ORDER_BYTES  64u

static const char *const order_names[] = {[SYNC_RETRY] = "retry ", [SYNC_URGENT] = "urgent "};

bool sync_is_outage(int code)
{
	return code == RFS_ENOQUORUM || code == RFS_EUNKNOWN || code == RFS_ESESSION ||
	       code == RFS_ESHUTDOWN || code == RFS_EBUSYLIMIT || code == RFS_EIDENTITY ||
	       code == RFS_EVERSION || code == -EINTR;
}

bool sync_ignores_name(struct fs_str name)
{
	char text[FS_NAME_BYTES_MAX + 1];

	(void)snprintf(text, sizeof(text), "%.*s", (int)name.len, name.len > 0 ? name.p : "");
	return editor_file_is(text, EDITOR_SWAP | EDITOR_LOCK | EDITOR_AUTOSAVE | EDITOR_BACKUP);
}

void sync_tree_free(struct sync_tree *t)
{
	for (size_t i = 0; i < t->n; i++)
		free(t->files[i].path);
	free(t->files);
	*t = (struct sync_tree){0};
}

static char *join_path(const char *dir, struct fs_str name)
{
	return mem_printf("%s%s%.*s", dir, dir[0] != '\0' && name.len > 0 ? "/" : "", (int)name.len,
	                  name.p);
}

static int explain_error(int code, const char *key, const char *path, struct rfs_err *err)
{
	char *whole = join_path(key, fs_str_of(path));

	if (code == -ENOENT)
		(void)rfs_err_set(err, code, "the cluster has no directory %s", whole);
	else if (code == -ENOTDIR)
		(void)rfs_err_set(err, code, "%s is not a directory", whole);
	else if (code == -EACCES)
		(void)rfs_err_set(err, code, "this host does not have read access to /%s", whole);
	else if (code == RFS_EVERSION)
		(void)rfs_err_set(err, code,
		                  "cannot read %s: this release does not support the cluster's "
		                  "protocol version. Run 'raftctl doctor'",
		                  whole);
	else if (code == -EAGAIN)
		(void)rfs_err_set(err, code, "%s changes faster than it can be read", whole);
	else if (code == -E2BIG)
		(void)rfs_err_set(err, code,
		                  "%s has more than %u files and directories, which is the limit "
		                  "for a synced directory",
		                  key, DEPLOY_NAMES_MAX);
	else
		(void)rfs_err_set(err, code, "cannot read %s: %s", whole, rfs_strerror(code));
	free(whole);
	return code;
}

static int explain_loss(const struct sync_version *v, struct rfs_err *err)
{
	return rfs_err_set(
	        err, RFS_ENOTKEPT,
	        "cannot fetch version %" PRIu64
	        ", which passed its test earlier, because the cluster's history no longer has it",
	        v->number);
}

/* ---- listing the synced directory once ---- */

/* Hash the path and the attributes of one file, as its part of sync_version.id. All releases must compute the same
 * hash.
 * A directory's version and ctime are left out, because they also change when an ignored file, such as an editor's
 * backup, is created there.
 * A file's ctime is included, because a cluster that was restored from a backup can reuse version numbers. */
static uint64_t hash_file(const char *path, const struct fs_attr *a)
{
	const bool is_dir = S_ISDIR(a->mode);
	const uint64_t numbers[] = {
	        htole64(a->ino), htole64(a->mode), htole64((uint64_t)a->uid << 32 | a->gid),
	        htole64(is_dir ? 0 : a->version), htole64(is_dir ? 0 : (uint64_t)a->ctime_ns)};

	return XXH3_64bits_withSeed(path, strlen(path), XXH3_64bits(numbers, sizeof(numbers)));
}

static void add_file(struct sync_tree *t, char *path, const struct fs_attr *a)
{
	t->files = mem_grow(t->files, &t->cap, t->n + 1, sizeof(*t->files));
	t->files[t->n++] = (struct sync_file){path, *a};
	t->version.id += hash_file(path, a);
	if (a->version >= t->version.number) {
		t->version.number = a->version;
		t->changed_ns = a->ctime_ns;
	}
}

static bool is_copied(const struct fs_dirent *e)
{
	if (S_ISDIR(e->attr.mode))
		return fs_str_cmp(e->name, FS_STR(SYNC_GIT)) != 0;
	return (S_ISREG(e->attr.mode) || S_ISLNK(e->attr.mode)) && !sync_ignores_name(e->name);
}

/* Prefetched replies for the directories that walk_tree() will visit next. Each reply has the first page of one
 * directory's listing. */
struct first_pages {
	struct cluster_batch batch;
	uint64_t inos[BATCH_CALLS_MAX]; /* the directory of each call */
	size_t used;
};

/* Fill the batch with the directories from t->files[i] on, and wait for it. */
static void fetch_first_pages(struct cluster *c, const struct sync_tree *t, size_t i, uint64_t at,
                              struct first_pages *p)
{
	for (; i < t->n && p->batch.n < BATCH_CALLS_MAX; i++) {
		const struct fs_op op = sync_list_op(t->files[i].attr.ino, at);

		if (!S_ISDIR(t->files[i].attr.mode))
			continue;
		p->inos[p->batch.n] = op.ino;
		cluster_batch_send(c, &p->batch, &op);
	}
	cluster_batch_wait(c, &p->batch);
}

/* Look up the synced directory `key`. In the same batch of requests, prefetch directory listings into `p`. The set of
 * directories rarely changes between scans, so this function prefetches the directories in `t`, the result of the
 * previous scan. Returns the result of the lookup, with `index` set to the lowest log index among the batch's
 * replies. */
static struct fs_result resolve_top(struct cluster *c, const char *key, uint64_t at,
                                    const struct sync_tree *t, struct first_pages *p)
{
	struct fs_result top;

	cluster_batch_send(c, &p->batch,
	                   &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(key), .at = at});
	p->used = 1;
	fetch_first_pages(c, t, 0, at, p);
	top = p->batch.calls[0].result;
	for (size_t i = 1; i < p->batch.n; i++)
		if (p->batch.calls[i].result.err == 0)
			top.index = min_u64(top.index, p->batch.calls[i].result.index);
	return top;
}

/* Returns the first page of the listing of the directory t->files[i]. Call this for each directory, in order. */
static struct cluster_call *take_first_page(struct cluster *c, const struct sync_tree *t, size_t i,
                                            struct first_pages *p)
{
	if (p->used == p->batch.n || p->inos[p->used] != t->files[i].attr.ino) {
		cluster_batch_clear(&p->batch);
		p->used = 0;
		fetch_first_pages(c, t, i, t->at, p);
	}
	return &p->batch.calls[p->used++];
}

static int add_entries(struct cluster *c, struct sync_tree *t, struct sync_file dir,
                       struct cluster_call *first_page)
{
	SCOPED(buf_free) struct buf entries = {0};
	int rc = sync_list_rest(c, sync_list_op(dir.attr.ino, t->at), first_page, ACCESS_READ,
	                        &entries);
	struct reader r = reader_of(entries.data, entries.len);
	struct fs_dirent e;

	while (rc == 0 && fs_dirent_next(&r, &e)) {
		if (e.attr.ino != 0 && (rc = fs_name_check(e.name)) == 0 && is_copied(&e))
			add_file(t, join_path(dir.path, e.name), &e.attr);
		t->has_git |= fs_str_cmp(e.name, FS_STR(SYNC_GIT)) == 0 && S_ISDIR(e.attr.mode);
	}
	return rc == -ENOENT || rc == -ESTALE ? -EAGAIN : rc;
}

static bool is_too_deep(const char *path)
{
	size_t levels = 1;

	for (; *path != '\0'; path++)
		levels += *path == '/';
	return levels > DEPLOY_DEPTH_MAX;
}

static int walk_tree(struct cluster *c, const char *key, uint64_t at, struct sync_tree *t,
                     struct first_pages *pages, struct rfs_err *err)
{
	struct fs_result top;
	struct fs_attr closed;
	uint64_t bytes = 0;
	int rc;

	cluster_resolve_parents_ahead(c, key, at);
	top = resolve_top(c, key, at, t, pages);
	closed = top.attr;
	rc = cluster_close_like_parents(c, key, at, &closed);
	if (top.err != 0)
		rc = top.err;
	sync_tree_free(t);
	if (rc == 0 && S_ISLNK(top.attr.mode))
		return rfs_err_set(err, -ENOTDIR, "%s is a symbolic link, not a directory", key);
	if (rc != 0 || !S_ISDIR(top.attr.mode))
		return explain_error(rc != 0 ? rc : -ENOTDIR, key, "", err);
	t->at = at;
	t->version.seen = top.index;
	add_file(t, mem_strdup(""), &top.attr);
	t->files[0].attr = closed; /* the parents are no part of the version's id */
	for (size_t i = 0; i < t->n; i++) {
		const struct sync_file f = t->files[i];

		if (S_ISDIR(f.attr.mode))
			rc = add_entries(c, t, f, take_first_page(c, t, i, pages));
		else
			bytes += f.attr.size;
		if (bytes > SYNC_TREE_BYTES_MAX)
			return rfs_err_set(err, -E2BIG,
			                   "%s is larger than %llu GiB, which is the limit for a "
			                   "synced directory",
			                   key, SYNC_TREE_BYTES_MAX >> 30);
		if (is_too_deep(f.path))
			return rfs_err_set(err, -E2BIG,
			                   "%s is more than %u levels deep, which is the limit for "
			                   "a synced directory",
			                   key, DEPLOY_DEPTH_MAX);
		if (t->n > DEPLOY_NAMES_MAX + 1)
			rc = -E2BIG;
		if (rc != 0)
			return explain_error(rc, key, f.path, err);
	}
	/* While `git clone` is fetching, the directory contains only .git. sync ignores .git, so this version is empty,
	 * and loading it would delete the hosts' files. The agent skips an empty directory that is newly created, which
	 * it recognizes by an mtime equal to the atime (is_placeholder() in agent/agent_step.c). So make the two times equal
	 * in this listing. */
	if (t->n == 1 && t->has_git)
		t->files[0].attr.mtime_ns = t->files[0].attr.atime_ns;
	t->version.id |= 1;
	return 0;
}

static int list_tree(struct cluster *c, const char *key, uint64_t at, struct sync_tree *t,
                     struct rfs_err *err)
{
	struct first_pages pages = {0};
	const int rc = walk_tree(c, key, at, t, &pages, err);

	cluster_batch_clear(&pages.batch);
	return rc;
}

/* ---- requests of `raftctl rollout retry` and `urgent` ---- */

/* Parse the request that `raftctl rollout retry` or `urgent` has stored in an extended attribute of the synced
 * directory. The request contains a log index. In this cluster, that index cannot be higher than the log index of the
 * directory's last change (attr.version). A request with a higher index must have been imported from another cluster,
 * and is ignored. */
static struct sync_order parse_order(const struct fs_result *res)
{
	char text[ORDER_BYTES] = "", *end;

	if (res->data_len > 0 && res->data_len < sizeof(text))
		memcpy(text, res->data, res->data_len);
	for (struct sync_order o = {.kind = SYNC_RETRY}; o.kind <= SYNC_URGENT; o.kind++) {
		const size_t len = strlen(order_names[o.kind]);

		if (strncmp(text, order_names[o.kind], len) != 0)
			continue;
		o.id = strtoull(text + len, &end, 10);
		o.index = strtoull(end, &end, 10);
		if (*end == '\0' && o.index <= res->attr.version)
			return o;
	}
	return (struct sync_order){0};
}

int sync_tree_get_order(struct cluster *c, uint64_t ino, struct sync_order *order)
{
	const struct fs_op op = {FS_OP_GETXATTR, .ino = ino,
	                         .xattr.name = FS_STR(SYNC_ORDER_XATTR)};
	struct fs_result res;
	const int rc = cluster_ask(c, &op, &res);

	*order = parse_order(&res);
	return rc == -ENODATA ? 0 : rc;
}

static int read_order(struct cluster *c, const char *key, struct sync_tree *t, struct rfs_err *err)
{
	int rc = sync_tree_get_order(c, t->files[0].attr.ino, &t->order);

	rc = rc == -ENOENT || rc == -ESTALE ? -EAGAIN : rc;
	return rc == 0 ? 0 : explain_error(rc, key, "", err);
}

int sync_tree_give_order(struct cluster *c, const struct sync_tree *t, enum sync_order_kind kind)
{
	char text[ORDER_BYTES];
	const int len = snprintf(text, sizeof(text), "%s%" PRIu64 " %" PRIu64, order_names[kind],
	                         t->version.id, t->version.seen + 1);

	return cluster_ask(
	        c,
	        &(struct fs_op){FS_OP_SETXATTR, .ino = t->files[0].attr.ino,
	                        .xattr = {FS_STR(SYNC_ORDER_XATTR), text, (uint32_t)len}},
	        NULL);
}

/* ---- consistent listings ---- */

static uint64_t sum_versions(const struct sync_tree *t)
{
	uint64_t sum = t->version.id;

	for (size_t i = 0; i < t->n; i++)
		sum += t->files[i].attr.version;
	return sum;
}

int sync_tree_scan(struct cluster *c, const char *key, struct sync_tree *t, struct rfs_err *err)
{
	int rc = 0;

	for (unsigned i = 0; i < LISTINGS_MAX && (rc == 0 || rc == -EAGAIN); i++) {
		const uint64_t before = sum_versions(t);
		const struct sync_order order = t->order;

		rc = list_tree(c, key, 0, t, err);
		if (rc == 0 && sum_versions(t) == before) {
			t->order = order;
			return 0;
		}
		rc = rc == 0 ? read_order(c, key, t, err) : rc;
		if (rc != 0)
			sync_tree_free(t);
	}
	sync_tree_free(t);
	return rc != 0 ? rc : explain_error(-EAGAIN, key, "", err);
}

int sync_tree_scan_roughly(struct cluster *c, const char *key, struct sync_tree *t,
                           struct rfs_err *err)
{
	int rc = sync_tree_scan(c, key, t, err);

	if (rc == -EAGAIN && (rc = list_tree(c, key, 0, t, err)) == 0)
		rc = read_order(c, key, t, err);
	if (rc != 0)
		sync_tree_free(t);
	return rc;
}

int sync_tree_find(struct cluster *c, const char *key, const struct sync_version *v,
                   struct sync_tree *t, struct rfs_err *err)
{
	const int rc = list_tree(c, key, v->seen | EXACT_BETWEEN, t, err);

	if (rc == 0 && t->version.id == v->id) {
		t->version = *v;
		return 0;
	}
	sync_tree_free(t);
	return sync_is_outage(rc) ? rc : explain_loss(v, err);
}

int sync_tree_is_destroyed(struct cluster *c, const char *key, const struct sync_version *v,
                           const char *path)
{
	char *whole = join_path(key, fs_str_of(path));
	int rc = cluster_ask(c, &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(whole)}, NULL);

	if (rc == -ENOENT)
		rc = cluster_ask(c,
		                 &(struct fs_op){FS_OP_GET, .path = fs_str_of(whole),
		                                 .at = v->seen | EXACT_BETWEEN},
		                 NULL);
	free(whole);
	return sync_is_outage(rc) ? rc : rc == RFS_EDESTROYED;
}

/* ---- reading the contents of files ---- */

struct piece {
	const struct sync_file *file;
	uint64_t offset;
};

static uint64_t size_of_piece(struct piece p)
{
	return S_ISDIR(p.file->attr.mode) ? 0
	                                  : min_u64(p.file->attr.size - p.offset, SYNC_PIECE_BYTES);
}

static struct piece next_piece(struct piece p)
{
	p.offset += SYNC_PIECE_BYTES;
	return S_ISREG(p.file->attr.mode) && p.offset < p.file->attr.size
	               ? p
	               : (struct piece){p.file + 1, 0};
}

static struct fs_op op_for_piece(struct piece p, uint64_t at)
{
	if (S_ISLNK(p.file->attr.mode))
		return (struct fs_op){FS_OP_READLINK, .ino = p.file->attr.ino, .at = at};
	return (struct fs_op){FS_OP_READ, .ino = p.file->attr.ino, .at = at,
	                      .range = {.offset = p.offset, .size = size_of_piece(p)}};
}

static int check_piece(const struct sync_tree *t, struct piece p, const struct fs_result *res,
                       struct rfs_err *err)
{
	const struct sync_file *f = p.file;
	const bool is_same =
	        S_ISLNK(f->attr.mode) || hash_file("", &res->attr) == hash_file("", &f->attr);

	if (res->err == 0 && is_same && res->data_len == size_of_piece(p))
		return 0;
	if (t->at != 0 && !sync_is_outage(res->err))
		return explain_loss(&t->version, err);
	return explain_error(res->err == 0 || res->err == -ENOENT || res->err == -ESTALE ? -EAGAIN
	                                                                                 : res->err,
	                     "", f->path, err);
}

/* Replace the replies in `batch` by those for the next pieces that are not empty, from `p` on. */
static void fetch_pieces(struct cluster *c, const struct sync_tree *t, struct piece p,
                         struct cluster_batch *batch)
{
	cluster_batch_clear(batch);
	for (; p.file < t->files + t->n && batch->n < BATCH_CALLS_MAX; p = next_piece(p)) {
		const struct fs_op op = op_for_piece(p, t->at);

		if (size_of_piece(p) > 0)
			cluster_batch_send(c, batch, &op);
	}
	cluster_batch_wait(c, batch);
}

int sync_tree_read(struct cluster *c, const struct sync_tree *t, sync_piece_fn *take, void *ctx,
                   struct rfs_err *err)
{
	const struct sync_file *end = t->files + t->n;
	struct cluster_batch batch = {0};
	size_t used = 0;
	int rc = 0;

	for (struct piece p = {t->files, 0}; rc == 0 && p.file < end; p = next_piece(p)) {
		if (size_of_piece(p) == 0) {
			rc = take(ctx, p.file, 0, FS_STR(""), err);
			continue;
		}
		if (used == batch.n) {
			fetch_pieces(c, t, p, &batch);
			used = 0;
		}
		rc = check_piece(t, p, &batch.calls[used].result, err);
		if (rc == 0)
			rc = take(ctx, p.file, p.offset, fs_str_of_buf(&batch.calls[used++].data),
			          err);
	}
	cluster_batch_clear(&batch);
	return rc;
}
