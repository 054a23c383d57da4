/* The inodes that the kernel holds: a reply has given them to the kernel, and the kernel has not
 * forgotten them since. Every inode that a process uses is among them, whether it is open, mapped,
 * bind-mounted or a working directory. The others are only in the kernel's cache.
 *
 * The nodes free a removed directory at once, because it has no contents. So the mount remembers the
 * attributes of directories, and answers for a removed one as a local file system does. */
#ifndef RFS_FUSE_KERNEL_INODES_H
#define RFS_FUSE_KERNEL_INODES_H

#include <stdint.h>
#include "../../../src/base/hash.h"
#include "../../../src/model/op.h"

/* The following bits are never set in the cluster's inode numbers, so the mount can use them to tag its own numbers. */

/* Tags .raft and the virtual files in it (virtual.h). */
#define VIRTUAL_BIT (1ull << 63)
/* Tags an old version of a file in .raft/history (past_inodes.h). Together with VIRTUAL_BIT, it tags .raft/history
 * itself and its symbolic links (past_dir.h). */
#define PAST_BIT    (1ull << 62)
#define ALIAS_SHIFT 54u
/* A cluster that is rolled back to an older state, as after a restore, may reuse inode numbers. So the mount counts the
 * rollbacks, and puts the count into these bits of each ordinary inode number that it gives to the kernel. The old and
 * the new file then have different numbers (lost_inodes.h). */
#define ALIAS_BITS (0xffull << ALIAS_SHIFT)

static inline uint64_t without_alias(uint64_t ino)
{
	return (ino & (VIRTUAL_BIT | PAST_BIT)) != 0 ? ino : ino & ~ALIAS_BITS;
}

/* Counts the recent lookups of a name during which its inode has not changed (busy_names.h). */
struct recent_lookups {
	uint64_t n, version, until_ms;
};

struct kernel_inode {
	uint64_t ino;
	/* FUSE's lookup count: replies with this inode, minus those that the kernel has forgotten. */
	uint64_t n_lookups;
	/* A process has opened the inode without looking up a name, as through a bind mount. */
	bool opened_without_name;
	/* The kernel got the inode before the cluster was rolled back, so its requests fail with ESTALE
	 * (lost_inodes.h). */
	bool is_lost;
	/* The last known attributes if the inode is a directory; otherwise NULL. */
	struct fs_attr *dir;
	/* For an old version of a file: the history point that it shows, and the offset that was added to its inode
	 * number (past_inodes.h). Both are 0 for a current file. */
	uint64_t point, past_base;
	struct recent_lookups recent;
	/* For a file: the name that the kernel was last allowed to cache (kept_names.h). */
	struct kept_name {
		uint64_t dir, object, at_ms; /* object 0: none */
	} kept_name;
	UT_hash_handle hh;
};

/* The table of all inodes that the kernel holds, except the root. A zeroed struct is an empty table. */
struct kernel_inodes {
	struct kernel_inode *by_ino;
	uint64_t n_losses; /* how often the cluster was rolled back to an older state */
};

/* Returns NULL if the kernel does not hold the inode. */
struct kernel_inode *kernel_inodes_find(const struct kernel_inodes *t, uint64_t ino);
/* Count a reply that gives an inode to the kernel. Returns NULL for the root. */
struct kernel_inode *kernel_inodes_add(struct kernel_inodes *t, const struct fs_attr *attr);
/* If `attr` belongs to a directory that the kernel holds, remember these newer attributes. */
void kernel_inodes_update(struct kernel_inodes *t, const struct fs_attr *attr);
/* Whether the file `ino` may get a timeout for the object `name`. The mount remembers only one such name for each
 * file. */
bool kernel_inodes_may_keep_name(const struct kernel_inodes *t, uint64_t ino, uint64_t name,
                                 uint64_t now_ms);
/* The kernel has got that timeout. Nothing happens for a directory. */
void kernel_inodes_keep_name(struct kernel_inodes *t, uint64_t ino, struct kept_name name);
/* Handle a FORGET: subtract `n_lookups` from the inode's lookup count, and remove the inode when that reaches 0. */
void kernel_inodes_forget(struct kernel_inodes *t, uint64_t ino, uint64_t n_lookups);
void kernel_inodes_free(struct kernel_inodes *t);

/* Call this after the cluster was rolled back, because it may then reuse inode numbers (lost_inodes.h). It sets is_lost
 * in all inodes except the virtual ones in .raft. From then on, the kernel gets numbers with different ALIAS_BITS. */
void kernel_inodes_lose_all(struct kernel_inodes *t);
/* Returns the number under which the kernel gets the cluster's inode `ino`. It differs from the numbers that became
 * invalid when the cluster was rolled back. */
uint64_t kernel_inodes_number(const struct kernel_inodes *t, uint64_t ino);
/* Mark a directory as valid again if it still exists after a rollback of the cluster. Call this when a lookup has found
 * the directory with the cluster's number `ino`. `held` is the inode that the kernel has under the same name. Nothing
 * happens unless both are the same directory. */
void kernel_inodes_find_again(struct kernel_inodes *t, uint64_t held, uint64_t ino);

/* Whether the kernel holds the directory `ino`, and that inode is still valid (see is_lost). */
bool kernel_inodes_has_dir(const struct kernel_inodes *t, uint64_t ino);
/* If `op` has failed because the directory op->ino was removed, replace `res` by what a local file system would answer:
 * the directory is empty, and its link count is 0. `now_ns` is the time since the epoch. */
void kernel_inodes_answer_removed(struct kernel_inodes *t, const struct fs_op *op, int64_t now_ns,
                                  struct fs_result *res);

#endif
