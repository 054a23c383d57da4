/* Read and write values of any size. One operation carries at most 1 MiB. Larger values are read
 * in pieces that must have the same version. They are written to a file without a name, which
 * then replaces the key, so that readers never see an incomplete value. Holes in files are kept. */
#include "value.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/files.h"
#include "../../base/minmax.h"
#include "../../model/modes.h"
#include "../dirs.h"
#include "../staging.h"
#include "../xattrs.h"

#define SPARSE_BYTES_MIN 65536 /* smaller files are stored without looking for holes */

/* tmpfile(3) ignores TMPDIR. */
FILE *value_temporary_file(void)
{
	const int fd = files_open_temporary("/tmp");

	return fd >= 0 ? fdopen(fd, "w+") : NULL;
}

int value_memory_file(const void *p, size_t n)
{
	const int fd = memfd_create("raftctl", MFD_CLOEXEC);
	const ssize_t written = fd < 0 ? -1 : n > 0 ? pwrite(fd, p, n, 0) : 0;
	const int rc = written < 0 ? -errno : -ENOMEM;

	if (written == (ssize_t)n)
		return fd;
	if (fd >= 0)
		(void)close(fd);
	return rc;
}

static int set_local_error(struct rfs_err *err, const char *what)
{
	int code = errno != 0 ? -errno : -EIO;

	return rfs_err_set(err, code, "%s: %s", what, rfs_strerror(code));
}

/* ---- getting ---- */

/* Run `op`, which reads a file. Error: -EAGAIN if the file has changed since `attr` was read. */
static int read_file(struct cluster *c, const struct fs_op *op, const struct fs_attr *attr,
                     struct fs_result *result)
{
	int rc = cluster_ask(c, op, result);

	/* The file was removed. The key may name another file now, so the caller tries again. */
	if (c->at == 0 && (rc == -ENOENT || rc == -ESTALE))
		return -EAGAIN;
	if (rc == 0 && (!result->has_attr || result->attr.version != attr->version))
		return -EAGAIN;
	return rc;
}

/* Find the next data of a file at or after the offset *at, or with FS_F_HOLE the next hole. Sets
 * *at to its offset, or to the file's size if there is none. */
static int find_data(struct cluster *c, const struct fs_attr *attr, uint32_t flags, uint64_t *at)
{
	const struct fs_op op = {
	        .kind = FS_OP_SEEK, .ino = attr->ino, .range = {.offset = *at}, .flags = flags};
	struct fs_result found;
	int rc = read_file(c, &op, attr, &found);

	*at = rc == 0 ? found.value : attr->size;
	return rc == -ENXIO ? 0 : rc;
}

/* Copy the data of a value from the offset `at` on to a temporary file, which keeps the holes. */
static int read_rest(struct cluster *c, struct cluster_value *v, uint64_t at, struct rfs_err *err)
{
	const struct fs_op look = {.kind = FS_OP_GETATTR, .ino = v->attr.ino};
	struct fs_op op = {.kind = FS_OP_READ, .ino = v->attr.ino};
	struct fs_result piece;
	uint64_t end = at; /* offset of the next hole */
	int rc = 0;

	while (rc == 0 && at < v->attr.size) {
		if (at == end) {
			rc = find_data(c, &v->attr, 0, &at);
			end = at;
			if (rc == 0 && at < v->attr.size)
				rc = find_data(c, &v->attr, FS_F_HOLE, &end);
			if (fseeko(v->file, (off_t)at, SEEK_SET) != 0)
				return set_local_error(err, "temporary file");
			continue;
		}
		op.range.offset = at;
		op.range.size = min_u64(end - at, FS_WRITE_BYTES_MAX);
		rc = read_file(c, &op, &v->attr, &piece);
		if (rc == 0 && piece.data_len != op.range.size)
			rc = -EAGAIN;
		if (rc == 0 && fwrite(piece.data, 1, piece.data_len, v->file) != op.range.size)
			rc = set_local_error(err, "temporary file");
		at += op.range.size;
	}
	if (rc != 0)
		return rc;
	if (fflush(v->file) != 0 || ftruncate(fileno(v->file), (off_t)v->attr.size) != 0)
		return set_local_error(err, "temporary file");
	return read_file(c, &look, &v->attr, &piece); /* fails if the file has changed */
}

int cluster_value_finish(struct cluster *c, struct cluster_call *get, struct cluster_value *v,
                     struct rfs_err *err)
{
	int rc;

	*v = (struct cluster_value){.attr = get->result.attr};
	if (!get->result.has_attr)
		return -EIO;
	if (S_ISDIR(v->attr.mode))
		return -EISDIR;
	if (S_ISLNK(v->attr.mode))
		return -ELOOP;
	if (v->attr.size <= get->data.len) {
		v->data = get->data;
		get->data = (struct buf){0};
		return 0;
	}
	if (get->data.len != FS_READ_BYTES_MAX)
		return RFS_EPROTO;
	errno = 0;
	v->file = value_temporary_file();
	if (v->file == NULL || fwrite(get->data.data, 1, get->data.len, v->file) != get->data.len)
		rc = set_local_error(err, "temporary file");
	else
		rc = read_rest(c, v, get->data.len, err);
	if (rc != 0)
		cluster_value_free(v);
	return rc;
}

/* `dir` 0: `name` is a whole key. */
static int get_once(struct cluster *c, uint64_t dir, const char *name, struct cluster_value *v,
                    struct rfs_err *err)
{
	struct fs_op op = {.kind = FS_OP_GET, .path = fs_str_of(name)};
	struct cluster_call read = {0};
	struct fs_attr attr;
	int rc;

	if (dir != 0) {
		if ((rc = cluster_lookup(c, dir, op.path, &attr)) != 0)
			return rc;
		op = (struct fs_op){FS_OP_READ, .ino = attr.ino, .range.size = FS_READ_BYTES_MAX};
	}
	rc = cluster_do(c, &read, &op);
	if (rc == 0)
		rc = cluster_value_finish(c, &read, v, err);
	cluster_call_end(&read);
	/* In the present, the name may belong to another file now. */
	return rc == -ESTALE && dir != 0 && c->at == 0 ? -EAGAIN : rc;
}

int cluster_value_get_at(struct cluster *c, uint64_t dir, const char *name, struct cluster_value *v,
                     struct rfs_err *err)
{
	uint64_t give_up_ms = clock_mono_ms() + c->timeout_ms;
	int rc;

	*v = (struct cluster_value){0};
	do
		rc = get_once(c, dir, name, v, err);
	while (rc == -EAGAIN && clock_mono_ms() < give_up_ms);
	return rc;
}

int cluster_value_get(struct cluster *c, const char *key, struct cluster_value *v,
                      struct rfs_err *err)
{
	return cluster_value_get_at(c, 0, key, v, err);
}

bool cluster_is_gone(const struct cluster *c, int rc)
{
	return c->at == 0 && (rc == -ENOENT || rc == -ESTALE || rc == -EISDIR || rc == -ENOTDIR ||
	                        rc == -ELOOP || rc == -EINVAL);
}

int cluster_value_load(struct cluster_value *v, struct rfs_err *err)
{
	uint8_t *to;

	if (v->file == NULL)
		return 0;
	if (v->attr.size > SIZE_MAX / 2)
		return rfs_err_set(err, -EFBIG,
		                   "the value is too large: use raftctl get --out FILE");
	to = buf_reserve(&v->data, (size_t)v->attr.size);
	errno = 0;
	rewind(v->file);
	if (fread(to, 1, (size_t)v->attr.size, v->file) != v->attr.size)
		return set_local_error(err, "temporary file");
	v->data.len = (size_t)v->attr.size;
	(void)fclose(v->file);
	v->file = NULL;
	return 0;
}

static int write_piece(FILE *to, const void *p, size_t n, int *write_errno, struct rfs_err *err)
{
	errno = 0;
	if (n == 0 || fwrite(p, 1, n, to) == n)
		return 0;
	*write_errno = errno != 0 ? errno : EIO;
	return set_local_error(err, "cannot write the value");
}

int cluster_value_write(const struct cluster_value *v, FILE *to, int *write_errno,
                        struct rfs_err *err)
{
	char piece[65536];
	size_t n;
	int rc = 0;

	if (v->file == NULL)
		return write_piece(to, v->data.data, v->data.len, write_errno, err);
	rewind(v->file);
	while (rc == 0 && (n = fread(piece, 1, sizeof(piece), v->file)) > 0)
		rc = write_piece(to, piece, n, write_errno, err);
	if (rc == 0 && ferror(v->file) != 0)
		rc = set_local_error(err, "temporary file");
	return rc;
}

void cluster_value_free(struct cluster_value *v)
{
	if (v->file != NULL)
		(void)fclose(v->file);
	buf_free(&v->data);
	*v = (struct cluster_value){0};
}

/* ---- putting ---- */

static uint8_t next_bytes[FS_WRITE_BYTES_MAX]; /* of the value that is being stored */

struct fs_op cluster_put_op(const char *key, const struct cluster_modes *modes, const void *p,
                            size_t n)
{
	return (struct fs_op){.kind = FS_OP_PUT,
	                      .put = {.path = fs_str_of(key),
	                              .mode = modes->new_file,
	                              .modes = modes->more,
	                              .uid = geteuid(),
	                              .gid = getegid(),
	                              .data = p,
	                              .data_len = (uint32_t)n}};
}

/* Read `n` bytes, or less if the input ends. Returns their number, or -errno. */
static ssize_t read_full(struct cluster *c, int fd, uint8_t *to, size_t n, struct rfs_err *err)
{
	size_t have = 0;
	ssize_t got = 1;

	while (have < n && (got = connection_read(connection_of(c), fd, to + have, n - have)) > 0)
		have += (size_t)got;
	if (got == -EINTR)
		return rfs_err_set(err, -EINTR, "interrupted; nothing was stored");
	if (got < 0)
		return rfs_err_set(err, (int)got, "%s: %s",
		                   fd == STDIN_FILENO ? "standard input" : "the file",
		                   rfs_strerror((int)got));
	return (ssize_t)have;
}

/* Whether `fd` is a large file with holes, and its offset is still 0. */
static bool is_sparse(int fd)
{
	struct stat st;
	off_t hole;

	if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size < SPARSE_BYTES_MIN ||
	    lseek(fd, 0, SEEK_CUR) != 0)
		return false;
	hole = lseek(fd, 0, SEEK_HOLE);
	(void)lseek(fd, 0, SEEK_SET);
	return hole >= 0 && hole < st.st_size;
}

/* Go to the next data of a sparse file at or after the offset *at. Sets *at and *end to its begin
 * and end. Returns -ENXIO if there is no more data. */
static int next_data(int fd, uint64_t *at, uint64_t *end, struct rfs_err *err)
{
	off_t data = lseek(fd, (off_t)*at, SEEK_DATA);
	off_t hole = data >= 0 ? lseek(fd, data, SEEK_HOLE) : -1;

	if (data < 0 && errno == ENXIO)
		return -ENXIO;
	if (hole < 0 || lseek(fd, data, SEEK_SET) < 0)
		return set_local_error(err, "the file");
	*at = (uint64_t)data;
	*end = (uint64_t)hole;
	return 0;
}

int cluster_value_write_fd(struct cluster *c, uint64_t ino, uint64_t at, int fd,
                           struct rfs_err *err)
{
	struct fs_op op = {
	        .kind = FS_OP_WRITE, .ino = ino, .write = {.offset = at, .data = next_bytes}};
	uint64_t end = is_sparse(fd) ? at : UINT64_MAX; /* offset of the next hole in `fd` */
	int rc = 0;

	while (rc == 0) {
		ssize_t n;

		if (op.write.offset == end) {
			rc = next_data(fd, &op.write.offset, &end, err);
			continue;
		}
		n = read_full(c, fd, next_bytes,
		              min_u64(end - op.write.offset, sizeof(next_bytes)), err);
		if (n <= 0)
			return (int)n;
		op.write.data_len = (uint32_t)n;
		rc = cluster_ask(c, &op, NULL);
		op.write.offset += op.write.data_len;
	}
	if (rc != -ENXIO)
		return rc;
	op = (struct fs_op){
	        .kind = FS_OP_SETATTR,
	        .ino = ino,
	        .attr = {.valid = FS_SET_SIZE, .size = (uint64_t)lseek(fd, 0, SEEK_END)}};
	return cluster_ask(c, &op, NULL);
}

/* Get the attributes of the file that will be replaced. old->mode 0: there is no such file. */
static int look_at_old(struct cluster *c, const char *key, struct fs_attr *old)
{
	int rc = cluster_resolve(c, key, strlen(key), old);

	if (rc == -ENOENT)
		*old = (struct fs_attr){0};
	if (rc != 0 || S_ISREG(old->mode))
		return rc == -ENOENT ? 0 : rc;
	return S_ISDIR(old->mode) ? -EISDIR : S_ISLNK(old->mode) ? -ELOOP : -EINVAL;
}

/* Give the file `ino` everything that the key would keep if it were overwritten, or add a flag for it
 * to `rename`. `first` is the key's file from before the upload; mode 0: there was none. */
static int inherit_from_key(struct cluster *c, const struct cluster_put *put,
                            const struct fs_attr *first, uint64_t ino, struct fs_op *rename)
{
	struct fs_attr old;
	int rc = look_at_old(c, put->key, &old);
	bool is_removed = rc == 0 && old.mode == 0;

	if (rc != 0)
		return rc;
	rename->flags |= FS_F_KEEP_OWNER;
	if (is_removed)
		old = *first;
	if (old.mode == 0)
		return 0;
	fs_modes_apply(&put->modes.more, &old);
	rc = xattrs_copy_all(c, &old, ino);
	/* If the key was removed meanwhile, its extended attributes may be gone too. */
	return is_removed && rc == -ESTALE ? 0 : rc;
}

/* Find the directory `path`. If it is missing, create it with `modes`, as FS_OP_PUT does. If `modes` is NULL,
 * find the nearest directory above it instead. */
static int find_dir(struct cluster *c, struct fs_str path, const struct fs_modes *modes,
                    struct fs_attr *dir)
{
	struct fs_op mkdir = {FS_OP_MKNOD, FS_F_EXCL | FS_F_ACL,
	                      .create = {.uid = geteuid(), .gid = getegid()}};
	int rc = cluster_resolve(c, path.p, path.len, dir);

	if (rc != -ENOENT || path.len == 0 ||
	    (rc = find_dir(c, fs_path_parent(path), modes, dir)) != 0 || modes == NULL)
		return rc;
	mkdir = staging_with_name(mkdir, dir->ino, fs_path_last_name(path));
	mkdir.create.mode = S_IFDIR | (modes->dir_mode != 0 ? modes->dir_mode : 0755);
	mkdir.create.umask = modes->umask & ~(uint32_t)(S_IWUSR | S_IXUSR);
	rc = cluster_ask(c, &mkdir, NULL);
	return rc == 0 || rc == -EEXIST ? cluster_resolve(c, path.p, path.len, dir) : rc;
}

/* Create a file without a name, with the rights that FS_OP_PUT would give a new key. */
static int create_nameless(struct cluster *c, const struct cluster_put *put, uint64_t *ino)
{
	const struct fs_modes *more = &put->modes.more;
	const uint32_t mode = S_IFREG | (put->modes.new_file != 0 ? put->modes.new_file : 0644);
	struct fs_op op = {FS_OP_MKNOD, FS_F_TMPFILE | FS_F_ACL,
	                   .create = {.mode = mode, geteuid(), getegid(), more->umask}};
	struct fs_result made;
	struct fs_attr dir;
	int rc = find_dir(c, fs_path_parent(fs_str_of(put->key)), NULL, &dir);

	if (rc != 0)
		return rc;
	op.create.parent = dir.ino;
	if ((rc = cluster_ask(c, &op, &made)) != 0)
		return rc;
	*ino = made.attr.ino;
	op = (struct fs_op){FS_OP_SETATTR, .ino = *ino,
	                    .attr = {more->mode, more->uid, more->gid, more->valid}};
	return more->valid != 0 ? cluster_ask(c, &op, NULL) : 0;
}

/* Write a value to the new file *ino, which then replaces the key. `next_bytes` has the first `n`
 * bytes of the value, and `fd` has the rest. */
static int write_and_rename(struct cluster *c, const struct cluster_put *put, uint64_t *ino, int fd,
                            size_t n, struct fs_result *result, struct rfs_err *err)
{
	struct fs_op rename = {FS_OP_RENAME, .entry.new_name = fs_str_of(basename(put->key))},
	             first = {FS_OP_WRITE, .write = {0, next_bytes, (uint32_t)n}};
	struct fs_attr old, dir;
	uint64_t session;
	int rc = look_at_old(c, put->key, &old);

	if (rc == 0)
		rc = create_nameless(c, put, ino);
	session = client_session(c->client);
	first.ino = *ino;
	if (rc == 0 && n > 0)
		rc = cluster_ask(c, &first, NULL);
	if (rc == 0)
		rc = cluster_value_write_fd(c, *ino, n, fd, err);
	if (rc == 0)
		rc = inherit_from_key(c, put, &old, *ino, &rename);
	if (rc == 0)
		rc = find_dir(c, fs_path_parent(fs_str_of(put->key)), &put->modes.more, &dir);
	if (rc == -EINTR)
		return rfs_err_set(err, -EINTR, "interrupted; nothing was stored");
	/* The new file may have changed, or has ended with its session. But the key has certainly not changed. */
	if (rc == RFS_EUNKNOWN || rc == RFS_ESESSION || session != client_session(c->client))
		return RFS_ENOQUORUM;
	if (rc != 0)
		return rc;
	rename.entry.new_parent = dir.ino;
	if (put->only_if != NULL && put->only_if->is_set) {
		rename.flags |= FS_F_IF_VERSION;
		rename.version = put->only_if->version;
	}
	return cluster_create_and_rename(c, (struct fs_op){FS_OP_LINK, FS_F_TMPFILE, .ino = *ino},
	                             rename, result);
}

/* Store a large value. If raftctl is killed, the nodes free the new file when the session ends. */
static int upload(struct cluster *c, const struct cluster_put *put, int fd, size_t n,
                  struct fs_result *result, struct rfs_err *err)
{
	bool caught = interrupts_catch();
	uint64_t ino = 0;
	int rc = write_and_rename(c, put, &ino, fd, n, result, err);

	if (rc != 0 && !cluster_is_unanswered(rc)) {
		interrupts_forget();
		cluster_unstage(c, ino);
	}
	if (caught)
		interrupts_release();
	return rc;
}

int cluster_value_store_fd(struct cluster *c, const struct cluster_put *put, int fd,
                           struct fs_result *result, struct rfs_err *err)
{
	const bool sparse = is_sparse(fd);
	const ssize_t n = sparse ? 0 : read_full(c, fd, next_bytes, sizeof(next_bytes), err);

	if (n < 0)
		return (int)n;
	if (sparse || n == FS_WRITE_BYTES_MAX) /* `fd` may have more bytes */
		return upload(c, put, fd, (size_t)n, result, err);
	return cluster_change(c, cluster_put_op(put->key, &put->modes, next_bytes, (size_t)n),
	                  put->only_if, result);
}
