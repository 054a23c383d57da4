/* What /proc shows about the processes that use the mount: their descriptors, their ancestors and
 * their system calls. Nothing here sends a request to a file system. A thread's id is 0 if it
 * belongs to another PID namespace. */
#ifndef RFS_FUSE_PROCESSES_H
#define RFS_FUSE_PROCESSES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>
#include "../core/shell.h"

/* All that /proc shows about the open file behind a descriptor. */
struct descriptor {
	int mount_id; /* of raftfs; a bind mount of it also matches */
	uint64_t ino;
	int flags; /* of open(2); only the access mode and O_APPEND are compared */
};

/* Whether `tid` has such a descriptor. Checks at most *budget descriptors, and subtracts them. */
enum process_answer process_has_descriptor(pid_t tid, const struct descriptor *d, unsigned *budget);

/* Whether `tid` is a thread of the same process as `other`, or of one of its descendants. */
enum process_answer process_descends_from(pid_t tid, pid_t other);

/* Get the process of a thread, and the parent of this process. False: /proc does not show the thread. */
bool process_get_ids(pid_t tid, pid_t *process, pid_t *parent);
/* See struct mount_processes for these two. */
bool process_get_label(pid_t tid, struct thread_label *label);
bool process_is_worker(pid_t pid);

/* Whether the process was started with this variable. False if that is unknown. */
bool process_has_variable(pid_t pid, const char *name, const char *value);

/* The parent of the process of `tid`; 0: unknown. */
pid_t process_parent(pid_t tid);

/* The id of the newest thread; 0: unknown. Ids grow, until they begin again with small ones. */
pid_t process_newest(void);

/* Whether `tid` has ended, is stopped, sleeps so that a signal would wake it, or has run for a while since
 * the call that set *cpu_ns. None of these happens between the write of a reply and its handling. */
bool process_has_handled_reply(pid_t tid, uint64_t *cpu_ns);

/* Wait some milliseconds at most, until `tid` sleeps or has ended. Returns the number of the system
 * call in which it sleeps; negative: none, or unknown. */
long process_await_sleep(pid_t tid);

/* For `tid`, which reads the file with the shown number `ino`. No: it has called read(2), or reads at the
 * file's position in a similar way. Yes: it does anything else. */
enum process_answer process_reads_at_offset(pid_t tid, uint64_t ino);

/* Whether `tid`, which waits for a reply, has called open_by_handle_at(2). */
bool process_opens_by_handle(pid_t tid);

#endif
