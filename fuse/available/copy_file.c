/* Writes the saved copy of the mounted directory to disk, and loads it again. */
#include "copy_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/crc.h"
#include "../../src/base/mem.h"

#define FORMAT        4u
#define FORMAT_MIN    2u
#define HEAD_BYTES    8u         /* of a record */
#define SLACK_BYTES   (1u << 20) /* extra growth allowed before the file is rewritten */

enum { RECORD_HEADER = 'H', RECORD_INODE = 'I', RECORD_PATCH = 'P', RECORD_DELTA = 'D',
       RECORD_COMMIT = 'C' };

struct copy_file {
	char *path; /* of the directory, for messages */
	const struct copy_disk *disk;
	void *dir;
	bool is_locked;
	char *cluster, *subdir, *nodes; /* struct copy_origin */
	FILE *out;                      /* NULL: the next update writes a new file */
	bool may_append;
	uint64_t out_bytes;
	int out_error;   /* the first error of this update */
	struct buf body; /* the body of the record that is being read or written */
};

static uint64_t file_bytes_max(uint64_t copy_bytes)
{
	return 2 * copy_bytes + SLACK_BYTES;
}

/* ---- the directory ---- */

static int lock_dir(struct copy_file *f, bool waits, struct rfs_err *err)
{
	if (f->is_locked)
		return 0;
	if (f->disk->lock_dir(f->dir, waits) != 0)
		return rfs_err_set(err, -EBUSY, "another mount uses %s", f->path);
	f->is_locked = true;
	(void)f->disk->unlink(f->dir, COPY_NEW_NAME); /* a crash may have left it */
	return 0;
}

int copy_file_open(struct copy_file **out, const struct copy_disk *disk, const char *dir,
                   const struct copy_origin *origin, bool is_inherited, struct rfs_err *err)
{
	struct copy_file *f;
	void *opened;
	int rc = disk->open_dir(disk->ctx, dir, &opened, err);

	if (rc != 0)
		return rc;
	f = mem_alloc(sizeof(*f));
	*f = (struct copy_file){.path = mem_strdup(dir),
	                        .disk = disk,
	                        .dir = opened,
	                        .cluster = mem_strdup(origin->cluster),
	                        .subdir = mem_strdup(origin->subdir),
	                        .nodes = mem_strdup(origin->nodes)};
	if (!is_inherited)
		rc = lock_dir(f, false, err);
	if (rc == 0)
		*out = f;
	else
		copy_file_close(f);
	return rc;
}

static void close_output(struct copy_file *f)
{
	if (f->out != NULL)
		(void)fclose(f->out);
	f->out = NULL;
}

void copy_file_close(struct copy_file *f)
{
	close_output(f);
	f->disk->close_dir(f->dir);
	free(f->path);
	free(f->cluster);
	free(f->subdir);
	free(f->nodes);
	free(f);
}

/* ---- loading ---- */

/* Read the next record into f->body. `left`: the bytes up to the end of the file. */
static bool read_record(struct copy_file *f, FILE *in, uint64_t left)
{
	uint8_t head[HEAD_BYTES];
	uint32_t len;

	if (fread(head, sizeof(head), 1, in) != 1)
		return false;
	len = get_le32(head);
	buf_clear(&f->body);
	if (len == 0 || len > left || fread(buf_reserve(&f->body, len), len, 1, in) != 1)
		return false;
	f->body.len = len;
	return crc32c(0, f->body.data, len) == get_le32(head + 4);
}

static struct fs_str read_string(struct reader *r)
{
	return fs_str_read(r, reader_u32(r));
}

/* Move the first address of `list` to `address`. Returns false if there is none. */
static bool next_address(struct fs_str *list, struct fs_str *address)
{
	const char *space = memchr(list->p, ' ', list->len);

	if (space == NULL)
		return false;
	*address = (struct fs_str){list->p, (uint32_t)(space - list->p)};
	*list = (struct fs_str){space + 1, list->len - address->len - 1};
	return true;
}

static bool have_common_address(struct fs_str ours, struct fs_str theirs)
{
	struct fs_str a, b;

	while (next_address(&ours, &a))
		for (struct fs_str rest = theirs; next_address(&rest, &b);)
			if (fs_str_cmp(a, b) == 0)
				return true;
	return false;
}

static int check_header(const struct copy_file *f, struct reader *r)
{
	uint32_t format;

	if (reader_u8(r) != RECORD_HEADER)
		return RFS_ECORRUPT;
	format = reader_u32(r);
	if (format < FORMAT_MIN || format > FORMAT)
		return RFS_EVERSION;
	if (fs_str_cmp(fs_str_of(f->cluster), read_string(r)) != 0 ||
	    fs_str_cmp(fs_str_of(f->subdir), read_string(r)) != 0 ||
	    !have_common_address(fs_str_of(f->nodes), read_string(r)))
		return RFS_EIDENTITY;
	return 0;
}

static int load_inode(struct reader *r, uint8_t kind, struct copy_update *update)
{
	struct copy_inode *n = mem_zalloc(sizeof(*n));
	struct fs_str xattrs;

	fs_attr_get(r, &n->attr);
	n->flags = reader_u32(r);
	xattrs = read_string(r);
	buf_put(&n->xattrs, xattrs.p, xattrs.len);
	n->has_patch = kind == RECORD_PATCH;
	if (kind == RECORD_DELTA)
		buf_put(&n->delta, r->p, reader_left(r));
	else
		buf_put(n->has_patch ? &n->patch : &n->content, r->p, reader_left(r));
	if (r->bad || !copy_inode_is_valid(n)) {
		copy_inode_free(n);
		return RFS_ECORRUPT;
	}
	copy_update_add(update, n);
	return 0;
}

static int load_record(struct reader *r, struct copy_update *update, struct copy *c)
{
	uint8_t kind = reader_u8(r);

	if (kind == RECORD_INODE || kind == RECORD_PATCH || kind == RECORD_DELTA)
		return load_inode(r, kind, update);
	update->root = reader_u64(r);
	update->index = reader_u64(r);
	if (kind != RECORD_COMMIT || r->bad)
		return RFS_ECORRUPT;
	copy_merge(c, update);
	c->seen.pos.index = reader_u64(r); /* zeros in a file of an older release */
	c->seen.pos.term = reader_u64(r);
	c->seen.digest = reader_u64(r);
	c->seen.term_id = reader_u64(r);
	return 0;
}

static int load_records(struct copy_file *f, FILE *in, uint64_t size, struct copy *c)
{
	struct copy_update update = {0};
	int rc = 0;

	for (uint64_t at = 0; rc == 0 && at < size; at += HEAD_BYTES + f->body.len) {
		bool intact = read_record(f, in, size - at);
		struct reader r = reader_of(f->body.data, f->body.len);

		if (!intact)
			rc = RFS_ECORRUPT;
		else
			rc = at == 0 ? check_header(f, &r) : load_record(&r, &update, c);
	}
	buf_free(&f->body);
	copy_update_clear(&update);
	return rc;
}

static int set_load_error(const struct copy_file *f, int rc, struct rfs_err *err)
{
	const char *why = rfs_strerror(rc);

	if (rc == RFS_ECORRUPT)
		why = "a record is incomplete or damaged; only the updates before it are used";
	else if (rc == RFS_EIDENTITY)
		why = "the saved copy belongs to another cluster or another subdir=, and is not "
		      "used";
	else if (rc == -EFBIG)
		why = "the saved copy is larger than saved_max= allows, and is not used";
	return rfs_err_set(err, rc, "%s/" COPY_FILE_NAME ": %s", f->path, why);
}

int copy_file_load(struct copy_file *f, struct copy *c, uint64_t bytes_max, struct rfs_err *err)
{
	uint64_t size;
	FILE *in;
	int rc = f->disk->open(f->dir, COPY_FILE_NAME, &in, &size);

	if (rc != 0)
		return rc == -ENOENT ? 0 : set_load_error(f, rc, err);
	if (size > file_bytes_max(bytes_max) + bytes_max) /* the last update */
		rc = -EFBIG;
	else
		rc = load_records(f, in, size, c);
	(void)fclose(in);
	return rc == 0 ? 0 : set_load_error(f, rc, err);
}

/* ---- storing ---- */

/* Write f->body as a record, and empty it. write_commit() returns the error, if there is one. */
static void write_record(struct copy_file *f)
{
	uint8_t head[HEAD_BYTES];

	put_le32(head, (uint32_t)f->body.len);
	put_le32(head + 4, crc32c(0, f->body.data, f->body.len));
	if (f->out_error == 0 && (fwrite(head, sizeof(head), 1, f->out) != 1 ||
	                          fwrite(f->body.data, f->body.len, 1, f->out) != 1))
		f->out_error = -errno;
	f->out_bytes += sizeof(head) + f->body.len;
	buf_clear(&f->body);
}

static void put_string(struct buf *b, const void *p, size_t len)
{
	buf_put_u32(b, (uint32_t)len);
	buf_put(b, p, len);
}

static void write_header(struct copy_file *f)
{
	buf_put_u8(&f->body, RECORD_HEADER);
	buf_put_u32(&f->body, FORMAT);
	put_string(&f->body, f->cluster, strlen(f->cluster));
	put_string(&f->body, f->subdir, strlen(f->subdir));
	put_string(&f->body, f->nodes, strlen(f->nodes));
	write_record(f);
}

static void write_inode(struct copy_file *f, const struct copy_inode *n, uint8_t kind,
                        const struct buf *content)
{
	struct copy_listing_cursor at = copy_listing_seek(&n->listing, 0);
	struct fs_dirent d;

	buf_put_u8(&f->body, kind);
	fs_attr_put(&f->body, &n->attr);
	buf_put_u32(&f->body, n->flags);
	put_string(&f->body, n->xattrs.data, n->xattrs.len);
	buf_put(&f->body, content->data, content->len);
	while (kind == RECORD_INODE && copy_listing_next(&at, &d))
		fs_dirent_put(&f->body, &d);
	write_record(f);
}

static int write_commit(struct copy_file *f, const struct copy *c)
{
	buf_put_u8(&f->body, RECORD_COMMIT);
	buf_put_u64(&f->body, c->root);
	buf_put_u64(&f->body, c->index);
	buf_put_u64(&f->body, c->seen.pos.index);
	buf_put_u64(&f->body, c->seen.pos.term);
	buf_put_u64(&f->body, c->seen.digest);
	buf_put_u64(&f->body, c->seen.term_id);
	write_record(f);
	if (f->out_error == 0)
		f->out_error = fflush(f->out) != 0 ? -errno : f->disk->sync(f->dir, f->out);
	return f->out_error;
}

static int write_new_file(struct copy_file *f, const struct copy *c)
{
	int rc;

	close_output(f);
	(void)f->disk->unlink(f->dir, COPY_NEW_NAME);
	rc = f->disk->create(f->dir, COPY_NEW_NAME, &f->out);
	if (rc != 0)
		return rc;
	f->may_append = true;
	f->out_bytes = 0;
	f->out_error = 0;
	write_header(f);
	for (const struct copy_inode *n = c->inodes; n != NULL; n = n->hh.next)
		write_inode(f, n, RECORD_INODE, &n->content);
	rc = write_commit(f, c);
	if (rc == 0)
		rc = f->disk->rename(f->dir, COPY_NEW_NAME, COPY_FILE_NAME);
	if (rc == 0)
		rc = f->disk->sync_dir(f->dir);
	if (rc != 0)
		(void)f->disk->unlink(f->dir, COPY_NEW_NAME);
	return rc;
}

static int append_update(struct copy_file *f, const struct copy *c, const uint64_t *changed,
                         size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const struct copy_inode *inode = copy_find(c, changed[i]);

		if (inode == NULL)
			continue;
		if (inode->has_patch)
			write_inode(f, inode, RECORD_PATCH, &inode->patch);
		else if (inode->delta.len > 0)
			write_inode(f, inode, RECORD_DELTA, &inode->delta);
		else
			write_inode(f, inode, RECORD_INODE, &inode->content);
	}
	return write_commit(f, c);
}

static bool can_append(const struct copy_file *f, const struct copy *c)
{
	return f->out != NULL && f->may_append && f->out_bytes <= file_bytes_max(c->bytes) &&
	       f->disk->has_name(f->dir, f->out);
}

int copy_file_store(struct copy_file *f, const struct copy *c, const uint64_t *changed, size_t n,
                    struct rfs_err *err)
{
	int rc = lock_dir(f, true, err);

	if (rc != 0)
		return rc;
	rc = can_append(f, c) ? append_update(f, c, changed, n) : write_new_file(f, c);
	buf_free(&f->body);
	if (rc == 0)
		return 0;
	close_output(f);
	return rfs_err_set(err, rc, "cannot write %s/" COPY_FILE_NAME ": %s", f->path,
	                   rfs_strerror(rc));
}

void copy_file_stop_appending(struct copy_file *f)
{
	f->may_append = false;
}

int copy_file_replace(struct copy_file *f, const struct copy *c, struct rfs_err *err)
{
	int rc;

	close_output(f);
	rc = copy_file_store(f, c, NULL, 0, err);
	if (rc != 0)
		(void)copy_file_delete(f, err);
	return rc;
}

int copy_file_delete(struct copy_file *f, struct rfs_err *err)
{
	int rc;

	close_output(f);
	(void)f->disk->unlink(f->dir, COPY_NEW_NAME);
	rc = f->disk->unlink(f->dir, COPY_FILE_NAME);
	if (rc == 0 || rc == -ENOENT)
		rc = f->disk->sync_dir(f->dir);
	if (rc == 0)
		return 0;
	return rfs_err_set(err, rc, "cannot delete %s/" COPY_FILE_NAME ": %s", f->path,
	                   rfs_strerror(rc));
}
