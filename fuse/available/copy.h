/* The saved copy of the mounted directory, in memory. It is a table of inodes, and answers the same
 * reads as the state machine. saver.h keeps it current, and copy_file.h stores it on disk.
 *
 * The copy can lack an inode, or the content of an inode. It never has only a part of a file or of
 * a listing. So ENOENT means that the name really did not exist when the directory was listed. */
#ifndef RFS_FUSE_AVAILABLE_COPY_H
#define RFS_FUSE_AVAILABLE_COPY_H

#include "copy_listing.h"
#include "../../src/wire/codec.h"
#include "../../src/base/hash.h"

/* What an inode adds to the size of the copy, besides its extended attributes and its content. */
#define COPY_INODE_BYTES 256u

/* The numbers are stored on disk. */
enum copy_flag {
	COPY_NO_CONTENT = 1u << 0,
	/* The inode changed while it was fetched, so `attr` does not show whether it is current. */
	COPY_FETCH_AGAIN = 1u << 1,
	/* Directories that this host may not read (model/access.h). The listing of a way has only the
	 * names that lead to readable directories. A closed directory has no listing. */
	COPY_ONLY_WAY = 1u << 2,
	COPY_CLOSED = 1u << 3,
	COPY_LOCKED = 1u << 4, /* see copy_locks.h */
};

struct copy_inode {
	struct fs_attr attr;
	uint32_t flags;    /* enum copy_flag */
	struct buf xattrs; /* see copy_put_xattr() */
	/* A file's data, a symbolic link's target, or a directory's entries as READDIR returns
	 * them. copy_put() moves the entries to `listing`. */
	struct buf content;
	struct copy_listing listing;
	/* A directory can have a patch instead of content: the changes to the listing that is in the
	 * copy. See copy_put_group(). copy_put() applies the patch, and keeps it for copy_file.h. */
	bool has_patch;
	struct buf patch;
	/* How a file differs from the one that it replaces (model/delta.h); or empty. copy_put() derives the
	 * content from the delta, or else the delta from the content, for copy_file.h. */
	struct buf delta;

	/* Only for copy.c: */
	uint64_t names;          /* number of entries in the copy that refer to this inode */
	uint64_t parent;         /* the directory with the latest of these entries */
	struct copy_inode *next; /* in an update */
	UT_hash_handle hh;
};

/* Inodes that become part of the copy together. All zeros is an empty update. */
struct copy_update {
	struct copy_inode *inodes;
	uint64_t root, index; /* see struct copy */
};

/* All zeros is an empty copy. */
struct copy {
	struct copy_inode *inodes;
	uint64_t root;    /* inode of the mounted directory; 0: the copy is empty */
	uint64_t index;   /* no inode in the copy is older than this log index */
	struct wire_fingerprint seen; /* no inode in the copy is newer than this; index 0: unknown */
	uint64_t bytes;   /* sum of copy_inode_bytes() */
	uint64_t lacking; /* entries whose inode or content is not saved */

	/* Only for copy.c: */
	struct copy_missing *missing; /* inodes that entries refer to, but that are not saved */
	uint64_t named_root;          /* the root, as copy_prune() has counted it in `names` */
	struct buf unnamed;           /* numbers of inodes that may have no name, 8 bytes each */
	struct buf out;               /* data of the last result */
};

void copy_clear(struct copy *c);
struct copy_inode *copy_find(const struct copy *c, uint64_t ino);
/* Add an inode, or replace the one with the same number. Takes `n`. */
void copy_put(struct copy *c, struct copy_inode *n);
/* Free the inodes that no path reaches any more. Call this after copy_put(). */
void copy_prune(struct copy *c);

void copy_update_add(struct copy_update *update, struct copy_inode *n); /* takes `n` */
void copy_update_clear(struct copy_update *update);
/* Move all inodes of `update` into `c`, take over its root and index, and prune `c`. */
void copy_merge(struct copy *c, struct copy_update *update);

/* Execute a read. res->data is borrowed until the next call of a function with `c`. res->err is
 * RFS_ENOQUORUM if the copy does not contain the answer, and -EACCES where a node would refuse. */
void copy_read(struct copy *c, const struct fs_op *op, struct fs_result *res);

void copy_inode_free(struct copy_inode *n); /* `n` may be NULL */
uint64_t copy_inode_bytes(const struct copy_inode *n);
/* Whether the extended attributes and the content are well-formed, and agree with `attr`. Check
 * each inode from disk or network with this function before copy_put(). */
bool copy_inode_is_valid(const struct copy_inode *n);
/* Append an extended attribute: the lengths of name and value (u32 each), the name, the value. */
void copy_put_xattr(struct copy_inode *n, struct fs_str name, struct fs_str value);
/* Append the new entries of a group (copy_listing.h) to the patch: the group's number (u64), the
 * length of the entries (u32), the entries. copy_next_group() reads that; false: end or error. */
void copy_put_group(struct copy_inode *n, uint64_t group, const struct buf *entries);
bool copy_next_group(struct reader *patch, uint64_t *group, struct reader *entries);

#endif
