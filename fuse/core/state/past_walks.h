/* Keeps a name such as .raft/history/2h-ago pointing to the same past state while a program traverses the tree below
 * it.
 *
 * `cp -r` and `diff -r` open each file by its whole path, so the kernel looks up "2h-ago" again for each file. Each
 * lookup means a later time, and could find another history point. A *walk* begins when a thread lists a directory
 * below such a name. From then on, the name leads this thread to the same history point. The walk ends when the thread
 * has not read that tree for PAST_WALK_IDLE_MS, or opens the first directory again. */
#ifndef RFS_FUSE_PAST_WALKS_H
#define RFS_FUSE_PAST_WALKS_H

#include <stdint.h>
#include <sys/types.h>

#define PAST_WALKS_MAX    64u
#define PAST_WALK_IDLE_MS 10000u

struct past_walk_of_thread {
	pid_t tid;
	uint64_t time_hash, point;
	/* The kernel's inode number of the first directory that the thread has listed, or 0 if it has listed none
	 * yet. */
	uint64_t first_dir;
	uint64_t used_ms;
};

/* For recent threads, the history point to which a name such as "2h-ago" has led. A zeroed struct is empty. */
struct past_walks {
	struct past_walk_of_thread at[PAST_WALKS_MAX];
};

/* `time` is a name in .raft/history, such as "2h-ago". If thread `tid` is traversing the tree below that name, returns
 * the history point of that tree. Otherwise returns 0, and the cluster must resolve the time. */
uint64_t past_walks_find(const struct past_walks *all, pid_t tid, const char *time,
                         uint64_t now_ms);
/* Remember that the cluster has resolved the name `time`, such as "2h-ago", to the history point `point` for thread
 * `tid`. */
void past_walks_note_found(struct past_walks *all, pid_t tid, const char *time, uint64_t point,
                           uint64_t now_ms);
/* Record that thread `tid` is still reading the tree of the history point `point`. For this thread, a name such as
 * "2h-ago" then keeps leading to that point. `listed_dir` is the directory that the thread lists, or 0 for other
 * reads. */
void past_walks_note_use(struct past_walks *all, pid_t tid, uint64_t point, uint64_t listed_dir,
                         uint64_t now_ms);
/* Call this when thread `tid` opens the directory `dir`. Returns true if the thread's last traversal began at `dir`.
 * That traversal then ends, and a name such as "2h-ago" in the path must be resolved again. */
bool past_walks_end_at(struct past_walks *all, pid_t tid, uint64_t dir);

#endif
