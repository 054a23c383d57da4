/* Replies to the kernel with a directory entry, and remembers the latest entry that each thread received. */
#ifndef RFS_FUSE_ENTRIES_H
#define RFS_FUSE_ENTRIES_H

#include "../state/mount_state.h"

/* Reply with the directory entry that `r` has found or created. The reply does not let the kernel cache it. */
void entries_reply(struct request *r, const struct fs_attr *attr);
/* A callback for request_args.done that calls entries_reply() with the attributes in `res`. */
void entries_done(struct request *r, const struct fs_result *res);
/* Reply to an ordinary lookup, and let the kernel cache the entry if kernel_cache_choose() allows that. */
void entries_reply_lookup(struct request *r, const struct fs_attr *attr);
/* The same for a lookup that has found no such name. */
void entries_reply_absent(struct request *r);

void entries_note_lookup(struct mount *m, pid_t pid, const struct fs_attr *attr);
void entries_forget_lookup(struct mount *m, pid_t pid);
/* Returns the latest lookup of thread `pid` if that lookup found `ino`, and otherwise NULL. */
const struct last_lookup *entries_last_lookup(const struct mount *m, pid_t pid, uint64_t ino);
/* Thread `pid` has opened the inode. */
void entries_note_open(struct mount *m, pid_t pid, uint64_t ino);
/* Whether the lookup `l` is so recent that it probably belongs to the thread's current system call. */
bool entries_lookup_is_current(const struct mount *m, const struct last_lookup *l);

#endif
