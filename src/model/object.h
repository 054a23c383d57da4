/* An object is the unit in which the leader grants and revokes what mounts may cache
 * (docs/internals/leases.md). Each object has a number. Two objects with the same number are revoked
 * together, which is harmless. */
#ifndef RFS_MODEL_OBJECT_H
#define RFS_MODEL_OBJECT_H

#include "op.h"

#define OBJECT_ALL UINT64_MAX /* stands for all objects together */

/* The attributes and extended attributes of an inode, and its contents or its listing. */
uint64_t object_of_inode(uint64_t ino);
bool object_is_inode(uint64_t object); /* an inode's object number is its inode number */
/* Which inode a name refers to, or that the name does not exist. */
uint64_t object_of_name(uint64_t dir, struct fs_str name);
bool object_is_name(uint64_t object);
/* All of the history. It does not change, but parts of it are dropped, destroyed or closed. */
uint64_t object_of_past(void);
/* The right to take the flock(2) lock of a file without asking the leader. */
uint64_t object_of_lock(uint64_t ino);
uint64_t object_locked_ino(uint64_t object); /* the reverse; 0: the object is of another kind */

/* The right to grant shared fcntl(2) locks of a file without asking the leader. Many mounts can have it. */
uint64_t object_of_shared_ranges(uint64_t ino);
/* The same for all fcntl(2) locks. No other mount has either right meanwhile. */
uint64_t object_of_all_ranges(uint64_t ino);
bool object_is_of_ranges(uint64_t object); /* one of these two */
/* The right that an UNLOCK asks for; 0: none. */
uint64_t object_wanted_by_unlock(const struct fs_op *op);

/* Whether the result of a read depends only on the inode op->ino, or for a LOOKUP only on the name
 * and on the inode that it refers to. */
bool object_read_is_cacheable(const struct fs_op *op);
/* Whether the result of a read depends only on object_of_past(). */
bool object_read_is_of_past(const struct fs_op *op);
/* Whether the mount needs the read's inode as an object even while others keep changing it. */
bool object_read_insists(const struct fs_op *op);
bool object_op_is_flock(const struct fs_op *op); /* LOCK or UNLOCK of a whole file */
bool object_op_is_about_ranges(const struct fs_op *op); /* LOCK, UNLOCK or LOCK_TEST of bytes */
bool object_op_takes_cover(const struct fs_op *op); /* see FS_F_COVER */
/* Whether `op` enters a lock into the log that a mount has already given to a process. The release of a cover counts
 * too, because a mount must also make it before it confirms a revocation. */
bool object_op_is_claim(const struct fs_op *op);
/* Get the rights to grant fcntl(2) locks that `op` conflicts with. Returns their number. */
#define OBJECT_RANGE_RIGHTS 2u
size_t object_range_rights_against(const struct fs_op *op, uint64_t rights[OBJECT_RANGE_RIGHTS]);

/* A name in a directory, and the inode that it refers to; 0: the name does not exist. */
struct object_name {
	uint64_t dir;
	struct fs_str name;
	uint64_t ino;
};
#define OBJECT_NAMES_MAX 2u

/* Get the names that a successful change has created or removed. Returns their number, which is 0 for
 * other operations. The strings point into `op`. */
size_t object_names_after(const struct fs_op *op, const struct fs_result *res,
                          struct object_name names[OBJECT_NAMES_MAX]);

/* An inode that the leader grants. */
struct object_inode {
	struct fs_attr attr;
	bool has_xattrs;
	uint64_t entries; /* directories: number of names */
	/* A directory that does not vanish with its last name, as those of etcd's API do. */
	bool stays_if_empty;
};

void object_inode_put(struct buf *b, const struct object_inode *n);
/* Read the next inode of a list. Returns false at its end or on an error. */
bool object_inode_next(struct reader *r, struct object_inode *n);

/* A name and its inode, which the leader grants before the mount has asked for them. */
struct object_entry {
	uint64_t dir;
	struct fs_str name;
	struct object_inode inode;
	struct fs_str contents; /* all of a file or symbolic link, or empty */
};

void object_entry_put(struct buf *b, const struct object_entry *e);
/* Like object_inode_next(). The strings point into the list. */
bool object_entry_next(struct reader *r, struct object_entry *e);

/* All extended attributes of an inode that the leader grants. */
struct object_xattrs {
	uint64_t ino;
	struct fs_str names;  /* the result of LISTXATTR */
	struct fs_str values; /* for each name, 2 bytes with the length of its value, and that value */
};

void object_xattrs_put(struct buf *b, const struct object_xattrs *x);
/* Like object_inode_next(). The strings point into the list. */
bool object_xattrs_next(struct reader *r, struct object_xattrs *x);

#define OBJECT_LISTED_NAMES_MAX 256u /* a larger directory does not come with its listing */

/* Append the complete listing of the directory `dir` to a list. `dirents`: the result of READDIR with the flag NAMES.
 * The list omits the attributes that are 0 there. */
void object_listing_put(struct buf *b, uint64_t dir, struct fs_str dirents);
/* Like object_inode_next(). Replaces the bytes of `dirents`. */
bool object_listing_next(struct reader *r, uint64_t *dir, struct buf *dirents);

#endif
