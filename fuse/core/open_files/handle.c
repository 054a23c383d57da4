/* Keeps track of the files that programs have opened through this mount. */
#include "handle.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../state/send_reply.h"
#include "../../../src/base/mem.h"

/* The largest write can take this long on a slow link. A timeout that the user has given also counts that time. */
#define LARGE_WRITE_MS 60000u

struct file *file_add(struct mount *m, struct inode *i, const struct file *from)
{
	struct file *f = mem_dup(from, sizeof(*f));
	struct file **list = i != NULL ? &i->files : &m->plain_files;

	RFS_MAGIC_SET(f, FILE_MAGIC);
	f->inode = i;
	DL_APPEND(*list, f);
	HASH_ADD(hh, m->by_handle, handle, sizeof(f->handle), f);
	if (f->truncation.state == TRUNCATION_PENDING)
		DL_APPEND2(m->truncations.pending, f, truncation.prev, truncation.next);
	if (f->directory != 0)
		open_directories_add(&m->directories, f->directory, f->handle);
	if (f->directory != 0 && i != NULL)
		i->is_directory = true;
	return f;
}

struct file *file_new(struct mount *m, uint64_t ino, int flags, pid_t pid)
{
	return file_add(m, inode_find_or_add(&m->inodes, ino),
	                &(struct file){.handle = ++m->last_handle, .flags = flags, .pid = pid});
}

struct file *file_new_plain(struct mount *m)
{
	return file_add(m, NULL, &(struct file){.handle = ++m->last_handle});
}

void file_attach_directory(struct mount *m, struct file *f)
{
	rfs_check(f->directory != 0);
	if (f->inode != NULL)
		return;
	DL_DELETE(m->plain_files, f);
	f->inode = inode_find_or_add(&m->inodes, f->directory);
	f->inode->is_directory = true;
	DL_APPEND(f->inode->files, f);
}

void file_free(struct mount *m, struct file *f)
{
	RFS_MAGIC_CHECK(f, FILE_MAGIC);
	if (f->truncation.state == TRUNCATION_PENDING)
		DL_DELETE2(m->truncations.pending, f, truncation.prev, truncation.next);
	if (f->directory != 0)
		open_directories_remove(&m->directories, f->directory, f->handle);
	HASH_DEL(m->by_handle, f);
	f->magic = 0;
	buf_free(&f->text);
	buf_free(&f->reading.bytes);
	free(f);
}

void file_free_plain(struct mount *m, struct file *f)
{
	rfs_check(f->inode == NULL);
	DL_DELETE(m->plain_files, f);
	file_free(m, f);
}

struct file *file_find(const struct mount *m, uint64_t handle)
{
	struct file *f;

	HASH_FIND(hh, m->by_handle, &handle, sizeof(handle), f);
	return f;
}

struct file *file_of(fuse_req_t req, const struct fuse_file_info *fi)
{
	struct file *f = file_find(mount_of(req), fi->fh);

	if (f == NULL)
		(void)send_reply_err(req, ENOTCONN);
	return f;
}

struct file *file_with_inode(fuse_req_t req, const struct fuse_file_info *fi, int errnum)
{
	struct file *f = file_of(req, fi);

	if (f == NULL || f->inode != NULL)
		return f;
	(void)send_reply_err(req, errnum);
	return NULL;
}

static bool matches_any(const char *patterns, size_t len, const char *name)
{
	for (size_t at = 0; at < len; at += strlen(patterns + at) + 1)
		if (fnmatch(patterns + at, name, 0) == 0)
			return true;
	return false;
}

/* Before Linux 6.6, a file can have either direct I/O or shared mappings, and open(2) must choose.
 * Only direct I/O makes reads atomic, so the names decide. */
static bool is_for_mapping(const struct mount *m, const struct file *f, const char *name)
{
	static const char usual[] = "*-shm\0*.mmdb\0*.cdb"; /* SQLite, MaxMind DB, cdb */
	const struct buf *more = &m->options->mapped_names;
	const struct known_name *known = NULL;

	if (!m->kernel_refuses_mappings || f->inode == NULL || (f->flags & O_ACCMODE) == O_WRONLY ||
	    (name == NULL && (known = inode_latest_name(&m->inodes, f->inode->ino)) == NULL))
		return false;
	name = name != NULL ? name : known->name;
	return matches_any(usual, sizeof(usual), name) ||
	       matches_any((const char *)more->data, more->len, name);
}

void file_fill_reply(const struct mount *m, struct file *f, const char *name,
                     struct fuse_file_info *fi)
{
	rfs_check(f->handle != 0);
	fi->fh = f->handle;
	fi->direct_io = !is_for_mapping(m, f, name);
	fi->keep_cache = 0;
	/* The kernel need not report close(2) if that releases no lock and truncates nothing. */
	fi->noflush = (f->flags & O_ACCMODE) == O_RDONLY &&
	              f->truncation.state == TRUNCATION_NONE && !m->has_byte_locks;
}

bool file_wants_large_blocks(const struct mount *m, const struct inode *i)
{
	if (m->options->has_timeout && m->options->timeout_ms < LARGE_WRITE_MS)
		return false;
	for (const struct file *f = i->files; f != NULL; f = f->next)
		if ((f->flags & (O_ACCMODE | O_APPEND)) != O_WRONLY)
			return false;
	return i->files != NULL;
}

bool file_is_gone(struct mount *m, const struct fs_attr *attr)
{
	const struct inode *i = inode_find(&m->inodes, attr->ino);

	return attr->nlink == 0 && (i == NULL || i->files == NULL);
}

/* The kernel reports no mmap(2). But it drops the pages at open(2), and writes back through the file that was mapped last. */
bool file_may_change_pages(const struct file *f)
{
	return f->may_be_mapped && (f->flags & O_ACCMODE) == O_RDWR;
}

uint32_t file_kill_suid(uid_t uid)
{
	return uid != 0 ? FS_F_KILL_SUID : 0;
}

/* ---- descriptors of other processes ---- */

bool file_looks_alike(const struct file *f, const struct file *other)
{
	return other != f && ((other->flags ^ f->flags) & (O_ACCMODE | O_APPEND)) == 0;
}

enum process_answer file_has_lookalike_in(const struct mount *m, const struct file *f, pid_t tid)
{
	return m->shell->processes->has_descriptor(m, tid, f->inode->ino, f->flags);
}

/* Whether a descriptor of thread `tid` that looks like `f` may belong to another open file. */
static bool has_similar_file(const struct file *f, pid_t tid)
{
	const struct file *other;

	DL_FOREACH (f->inode->files, other) {
		if (file_looks_alike(f, other) && (other->pid == tid || other->pid == f->pid))
			return true;
	}
	return false;
}

enum process_answer file_is_held_by(const struct mount *m, const struct file *f, pid_t tid)
{
	const enum process_answer answer = file_has_lookalike_in(m, f, tid);

	return answer == PROCESS_YES && has_similar_file(f, tid) ? PROCESS_UNKNOWN : answer;
}
