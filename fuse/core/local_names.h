/* With read=local and a cache, a path is resolved with names that may be a moment old
 * (docs/internals/local-cache.md). This file remembers the latest lookups of such a mount, and decides:
 *   - which names the kernel may keep. A change of a kept name delays answers (held_replies.h), so these
 *     are only the names that programs use often, and that have not changed lately.
 *   - when a system call gets ESTALE, because it has followed an old name. The kernel then walks the
 *     path a second time, with a lookup of each name. It never tries a third time.
 *
 * On other mounts it remembers nothing. */
#ifndef RFS_FUSE_LOCAL_NAMES_H
#define RFS_FUSE_LOCAL_NAMES_H

#include "mount_state.h"

#define LOCAL_TIMEOUT_MS 100u /* of names and attributes in the kernel */
/* A name is kept after so many lookups, each within LOCAL_NAMES_GAP_MS of the last one. */
#define LOCAL_NAMES_LOOKUPS 8u
#define LOCAL_NAMES_GAP_MS  500u
#define LOCAL_NAMES_CALM_MS 10000u /* the pause after a kept name has changed */
#define LOCAL_NAMES_MAX     65536u /* names and inodes */

/* The LOOKUP `r` has found `ino`; 0: the name is absent. */
void local_names_note_lookup(const struct request *r, uint64_t ino);
/* After that: whether the kernel may keep the name. `attr` is all zeros for an absent name. */
bool local_names_may_keep(const struct request *r, const struct fs_attr *attr);
/* The client has dropped an object, or OBJECT_ALL. */
void local_names_drop(struct mount *m, uint64_t object);

/* The object of the name with which the kernel may have found `ino`; 0: none was looked up lately. */
uint64_t local_names_find(const struct mount *m, uint64_t ino);

/* Whether the open(2) of `tid` may have used an old name. A reply of the node then reveals the change. */
bool local_names_may_be_old(struct mount *m, pid_t tid);
/* Whether `tid` must get ESTALE for opening `ino`, whose name has changed since the lookup. If not, the
 * open(2) ends here. */
bool local_names_must_reopen(struct mount *m, pid_t tid, uint64_t ino);
void local_names_note_opened(struct mount *m, pid_t tid); /* the open(2) has ended in another way */
void local_names_note_answer(const struct request *r);    /* a node has answered `r` */
/* Whether `r` must get ESTALE instead of ENOENT: the name may be missing only in a replaced directory. */
bool local_names_must_walk_again(const struct request *r);
/* The thread gets ESTALE for any reason, so its next walk is the second one. */
void local_names_note_estale(struct mount *m, pid_t tid);

void local_names_free(struct mount *m);

#endif
