/* The saved copy of the mounted directory, in memory. It is a table of inodes, and answers the same
 * reads as the state machine. saver.h keeps it current, and copy_file.h stores it on disk.
 *
 * The copy can lack an inode, or the content of an inode. It never has only a part of a file or of
 * a listing. So ENOENT means that the name really did not exist when the directory was listed. */
#ifndef RFS_FUSE_AVAILABLE_COPY_H
#define RFS_FUSE_AVAILABLE_COPY_H

#include "../../src/base/op.h"
#include "../../src/base/hash.h"

/* What an inode adds to the size of the copy, besides its extended attributes and its content. */
#define COPY_INODE_BYTES 256u

/* The numbers are stored on disk. */
enum copy_flag {
	COPY_NO_CONTENT = 1u << 0,
	/* The inode changed while it was fetched, so `attr` does not show whether it is current. */
	COPY_FETCH_AGAIN = 1u << 1,
};

struct copy_inode {
	struct fs_attr attr;
	uint32_t flags;    /* enum copy_flag */
	struct buf xattrs; /* see copy_put_xattr() */
	/* A file's data, a symbolic link's target, or a directory's entries as READDIR returns
	 * them. */
	struct buf content;

	/* Only for copy.c: */
	uint64_t parent; /* 0: not reachable from the root */
	uint32_t *
	        by_name; /* offsets of a directory's entries, sorted by name; NULL: not built yet */
	size_t n_names;
	struct copy_inode *next_to_visit;
	UT_hash_handle hh;
};

/* All zeros is an empty copy. */
struct copy {
	struct copy_inode *inodes;
	uint64_t root;    /* inode of the mounted directory; 0: the copy is empty */
	uint64_t index;   /* no inode in the copy is older than this log index */
	uint64_t bytes;   /* sum of copy_inode_bytes() */
	uint64_t lacking; /* files and directories that are not saved; set by copy_prune() */
	struct buf out;   /* data of the last result */
};

void copy_clear(struct copy *c);
struct copy_inode *copy_find(const struct copy *c, uint64_t ino);
/* Add an inode, or replace the one with the same number. Takes `n`. */
void copy_put(struct copy *c, struct copy_inode *n);
/* Move all inodes of `update` into `c`, and take over its root and index. */
void copy_merge(struct copy *c, struct copy *update);
/* Free the inodes that no path reaches any more. Set c->lacking to the number of files and
 * directories whose inode or content is missing from the copy. */
void copy_prune(struct copy *c);

/* Execute a read. res->data is borrowed until the next call of a function with `c`. res->err is
 * RFS_ENOQUORUM if the copy does not contain the answer. */
void copy_read(struct copy *c, const struct fs_op *op, struct fs_result *res);

void copy_inode_free(struct copy_inode *n); /* `n` may be NULL */
uint64_t copy_inode_bytes(const struct copy_inode *n);
/* Whether the extended attributes and the content are well-formed, and agree with `attr`. Check
 * each inode from disk or network with this function before copy_put(). */
bool copy_inode_is_valid(const struct copy_inode *n);
/* Append an extended attribute: the lengths of name and value (u32 each), the name, the value. */
void copy_put_xattr(struct copy_inode *n, struct fs_str name, struct fs_str value);

#endif
