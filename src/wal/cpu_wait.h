/* Measures how long a thread was runnable, but waiting for a CPU. That wait makes a disk sync appear slower, although
 * the disk is not the cause. Linux reports the wait in /proc/thread-self/schedstat. */
#ifndef RFS_WAL_CPU_WAIT_H
#define RFS_WAL_CPU_WAIT_H

#include <stdint.h>

/* Open the schedstat file of the calling thread. Returns a file descriptor that the caller must close, or -1. */
[[nodiscard]] int cpu_wait_open(void);
/* Returns how many microseconds the thread has waited for a CPU in total, or 0 if that is unknown. `fd` is the result
 * of cpu_wait_open(), and may be -1. */
uint64_t cpu_wait_us(int fd);

#endif
