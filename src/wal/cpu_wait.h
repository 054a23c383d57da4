/* Measures how long a thread was ready to run, but had no processor. A sync takes longer by that time, although the disk
 * is not to blame. Linux counts it in /proc/thread-self/schedstat. */
#ifndef RFS_WAL_CPU_WAIT_H
#define RFS_WAL_CPU_WAIT_H

#include <stdint.h>

/* Returns a descriptor for the calling thread, which the caller closes, or -1. */
int cpu_wait_open(void);
/* Returns the sum of the thread's waits so far, or 0 if that is not known. `fd` may be -1. */
uint64_t cpu_wait_us(int fd);

#endif
