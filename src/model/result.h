/* The result of an operation (op.h), and the formats of the bytes that it can contain. */
#ifndef RFS_MODEL_RESULT_H
#define RFS_MODEL_RESULT_H

#include <stdint.h>
#include <sys/stat.h>
#include <time.h>
#include "../base/buf.h"
#include "name.h"

struct fs_attr {
	uint64_t ino;
	uint64_t version;      /* index of the log entry that changed the file last */
	uint64_t size, blocks; /* size in bytes; blocks of 512 bytes */
	uint64_t rdev;
	uint32_t mode, nlink, uid, gid;
	int64_t atime_ns, mtime_ns, ctime_ns;
	uint64_t owner; /* the file is removed when this session ends; 0: none */
	uint64_t ttl_s; /* the file is removed if it is not written for this long; 0: never */
	/* Shows that the caller may not write this inode: it is the caller's enum access_level, if access rules or the
	 * caller's role allow less than ACCESS_WRITE. Otherwise 0. Set only in the reply to a read, and in the
	 * attributes that the leader sends for caching. */
	uint64_t limit;
	/* What the file's access control list withholds: FS_ACL_* and permission bits. See fs_attr_plain_mode(). The
	 * store computes it when it reads the inode. 0: the file has no list. */
	uint64_t acl_limits;
};

#define FS_ACL_EXISTS 0x100u
#define FS_ACL_NAMES  0x200u /* the list names users or groups, to which its mask applies */

/* Returns the mode that gives no user more than the file's access control list does, where that is not enforced. The group
 * bits of a->mode are the list's mask instead. */
uint32_t fs_attr_plain_mode(const struct fs_attr *a);
/* Narrow the mode and owner of `a`, so that it admits only the users that can also pass the directory `parent`. */
void fs_attr_close_like(struct fs_attr *a, const struct fs_attr *parent);

/* A cluster's id tells it from another one of the same name, and survives a restore. It is the date of its founding in
 * ns, or one of these. */
#define FS_CLUSTER_OLD   1u /* it was founded before protocol version 10 */
#define FS_CLUSTER_EMPTY 2u /* the node has applied no command yet */

struct stat fs_stat_of(const struct fs_attr *a);
/* Nanoseconds since the epoch. Times before 1678 or after 2262 become the nearest possible time. */
int64_t fs_time_ns(struct timespec t);

/* The result of an operation. `err`: 0, a negative errno, or a code of err.h. */
struct fs_result {
	int err;
	bool has_attr;
	struct fs_attr attr;
	uint64_t value;   /* a number whose meaning op.h describes for each kind of operation */
	uint64_t index;   /* log index of the change, or of the state that was read */
	const void *data; /* returned bytes, valid during the callback that gets the result */
	uint32_t data_len;
};

/* A directory entry in the result of READDIR. Another READDIR with its `cookie` returns the entries after it, even if
 * entries were added or removed in between. 3 <= cookie < 2^63. */
struct fs_dirent {
	uint64_t cookie; /* must be the first member, because compare_u64_items() sorts by it */
	struct fs_attr attr;
	struct fs_str name;
};

/* A name's READDIR cookie is derived from a hash of the name. To tell colliding names apart, each hash value has
 * FS_COOKIE_ORDINALS consecutive cookies. fs_name_cookie() returns the first of them. */
#define FS_COOKIE_ORDINALS 256u
uint64_t fs_name_cookie(struct fs_str name);

void fs_dirent_put(struct buf *b, const struct fs_dirent *d);
/* Read the next directory entry; its name points into the reader's bytes. Returns false at the end or on an error
 * (r->bad). */
bool fs_dirent_next(struct reader *r, struct fs_dirent *d);

/* Write and read attributes as they are stored in directory entries and in the store's records. */
#define FS_ATTR_BYTES 96u
void fs_attr_put(struct buf *b, const struct fs_attr *a);
void fs_attr_get(struct reader *r, struct fs_attr *a);

/* A lock, or a waiting request (flag LOCK_WAIT), in the results of LOCK_TEST and LOCK_LIST. */
struct fs_lock {
	uint64_t ino, id;
	uint64_t session, owner;
	uint64_t offset, size; /* size 0: to the end of the file */
	/* Index of the log entry that granted the lock, or that contains the waiting request. */
	uint64_t token;
	uint32_t flags; /* any of FS_F_LOCK_BYTES, FS_F_LOCK_SHARED and FS_F_LOCK_WAIT */
	uint32_t pid;
};

#define FS_LOCK_BYTES 64u
void fs_lock_put(struct buf *b, const struct fs_lock *l);
/* Read the next lock of a list. Returns false at its end or on an error (r->bad). */
bool fs_lock_next(struct reader *r, struct fs_lock *l);

/* The limit of a directory tree, in the result of QUOTA_LIST. `path` has no leading slash; "": the
 * whole file system. */
struct fs_quota {
	uint64_t bytes_max, inodes_max; /* 0: no limit */
	uint64_t bytes, inodes;         /* in use now */
	struct fs_str path;
};

/* Writes begin to fail before the last byte is used, so 99 % of the byte quota counts as reached. */
bool fs_quota_lacks_bytes(const struct fs_quota *q);
bool fs_quota_lacks_inodes(const struct fs_quota *q);

void fs_quota_put(struct buf *b, const struct fs_quota *q);
/* Read the next struct fs_quota of a list; its path points into the reader's bytes. Returns false at the end or on an
 * error (r->bad). */
bool fs_quota_next(struct reader *r, struct fs_quota *q);

struct fs_statfs {
	/* Size and free space of the disk that holds the answering node's data directory. A quota for the whole raftfs
	 * file system (QUOTA_SET) can lower both. */
	uint64_t bytes_total, bytes_free;
	uint64_t inodes_used;
	uint64_t bytes_used; /* sum of the sizes of all files */
};

void fs_statfs_put(struct buf *b, const struct fs_statfs *s);
bool fs_statfs_get(struct reader *r, struct fs_statfs *s);

#endif
