/* Reads the files in /proc/PID/. All that the mount finds out about other processes comes from the code in fuse/proc/.
 * Each answer can be "unknown", and the caller must then make the safe choice.
 *
 * /proc may hide a process (hidepid=), or belong to another PID namespace, whose numbers mean other
 * processes. In a container, lxcfs replaces some files outside /proc/PID/ by those of the host.
 *
 * While execve(2) closes the files of a process, it waits for the mount and holds a lock. Depending on the
 * kernel, that lock blocks the readers of these files in /proc/PID/: stat, syscall, environ, maps, and the
 * links in ns/ and fd/. So the mount's event loop reads only comm, status, statm, schedstat, mountinfo and fdinfo/
 * of an arbitrary process. It reads the others only for a request that cannot come from that part of execve(2). */
#ifndef RFS_FUSE_PROC_FILES_H
#define RFS_FUSE_PROC_FILES_H

#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

/* Open /proc/PID/`name` for reading. Returns -1 and sets errno if the process is not visible. */
[[nodiscard]] int proc_open(pid_t pid, const char *name);
/* Like proc_open(), but returns a stream, or NULL. */
FILE *proc_open_stream(pid_t pid, const char *name);
/* Read the beginning of /proc/PID/`name` into `text`, and end it with a NUL. Returns false if the file is empty or
 * cannot be read. */
bool proc_read_file(pid_t pid, const char *name, char *text, size_t size);
/* Returns the number that follows `field` in `text`, or 0 if the text does not contain `field`. */
uint64_t proc_number(const char *text, const char *field, int base);
#define PROC_DEVICE_BYTES 32
/* Get "major:minor" of a mount in the namespace of `tid`. */
bool proc_find_device(pid_t tid, uint64_t mount_id, char device[PROC_DEVICE_BYTES]);
/* Whether the mount `mount_id` of thread `tid` shows the same file system as the mount `our_id` of this process. */
bool proc_is_same_file_system(pid_t tid, uint64_t mount_id, uint64_t our_id);
/* Whether there is certainly no thread with this id. This needs no /proc. */
bool proc_has_ended(pid_t tid);

#endif
