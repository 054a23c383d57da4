/* The inodes that are open on this mount or used by requests, and the latest results of lookups.
 * They are needed for three purposes:
 *   - When this mount unlinks or replaces an inode that is open here, it asks the nodes to keep
 *     the inode. The kernel looks a name up before it removes or replaces it, so only the latest
 *     names must be known.
 *   - Truncations that are sent with a first write are ordered with other changes of the same inode
 *     (truncation.h).
 *   - fsync(2) waits for the changes of the inode that have not ended.
 *
 * The node ids of FUSE are the cluster's inode numbers, which are never reused; but see lost_inodes.h. */
#ifndef RFS_FUSE_INODES_H
#define RFS_FUSE_INODES_H

#include <stdint.h>
#include <sys/types.h>
#include "../../../src/base/buf.h"
#include "../../../src/base/hash.h"
#include "../../../src/model/op.h"

struct file;
struct held_lock;
struct request;

#define INODE_NAMES_MAX 16384u /* results of lookups that are kept */

/* The result of a lookup. */
struct known_name {
	uint64_t ino;
	UT_hash_handle hh; /* in inode_table.by_name, the oldest lookup first */
	uint64_t parent;   /* this and the name are the key */
	char name[];
};

struct inode {
	uint64_t ino;
	bool is_directory;       /* see file_attach_directory() */
	bool was_locked;         /* since it was opened */
	bool nameless;           /* created with O_TMPFILE, and not linked yet */
	bool kept;               /* unlinked or unnamed, but open: FS_OP_RELEASE must follow */
	bool has_no_name;        /* another host has removed it */
	bool has_lost_name_in_outage; /* and a change was waiting meanwhile: all changes fail */
	bool may_be_owned;       /* a process has set user.raft.owner since the inode was opened */
	uint32_t owning_uid;     /* the user of that process */
	struct file *files;      /* that have it open */
	struct held_lock *locks; /* locks of local processes */
	struct pages *pages;     /* NULL: the kernel has read none */
	uint64_t kernel_size;    /* while the inode is open: the size that the kernel knows */
	uint64_t closed_index;   /* while it is open for writing: see WRITERS_REPORT */
	uint64_t broken_index;   /* of the last LOCK_BREAK that has hit this mount's locks; or 0 */
	struct request *truncation; /* the unanswered request that truncates the inode */
	struct optimistic_lock *optimistic_locks;
	struct sized_version *sized_versions; /* see sized_reads.h */
	/* Requests, in order of arrival: */
	struct request *lock_requests;      /* LOCK and UNLOCK that have not ended */
	struct request *waiters;            /* requests blocked by others; see locks.h, owned.h */
	struct request *changes;            /* changes and fsyncs that have not ended */
	unsigned n_users; /* requests and functions that use the inode; 0: may be freed */
	UT_hash_handle hh;
};

struct inode_table {
	struct inode *by_ino;
	struct known_name *by_name;
};

struct inode *inode_find(struct inode_table *t, uint64_t ino); /* NULL: unknown */
struct inode *inode_find_or_add(struct inode_table *t, uint64_t ino);

/* Record that a lookup has found this inode as `name` in directory `parent`. */
void inode_add_name(struct inode_table *t, const struct fs_attr *attr, uint64_t parent,
                    struct fs_str name);
/* Forget a name that was removed, or that now belongs to another inode. */
void inode_remove_name(struct inode_table *t, uint64_t parent, struct fs_str name);
/* Returns the inode that the last lookup of this name has found; 0: unknown. */
uint64_t inode_number_of(const struct inode_table *t, uint64_t parent, struct fs_str name);
/* Returns the file with this name if it is open on this mount; otherwise NULL. */
struct inode *inode_find_open(struct inode_table *t, uint64_t parent, struct fs_str name);

/* Returns the name by which the inode was looked up last, until the next change of the table. NULL: no
 * name is known. */
const struct known_name *inode_latest_name(const struct inode_table *t, uint64_t ino);
/* Append the cluster's path of the inode, as far as the latest lookups show it. `subdir` may be NULL. */
void inode_put_path(const struct inode_table *t, const char *subdir, uint64_t ino, struct buf *b);

void inode_free_if_unused(struct inode_table *t, struct inode *i);
void inode_table_free(struct inode_table *t);

#endif
