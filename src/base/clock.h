/* Clocks and random numbers. The consensus core, the log's format and the state machine do not read
 * clocks: they get the time as an argument, so that the simulator can control it. */
#ifndef RFS_BASE_CLOCK_H
#define RFS_BASE_CLOCK_H

#include <stdint.h>

uint64_t clock_mono_ns(void); /* monotonic time; continues while the host sleeps */
uint64_t clock_mono_ms(void);
uint64_t clock_real_ns(void);    /* time since the epoch; jumps if the clock is set */
uint64_t clock_thread_ns(void);  /* processor time that this thread has used */
uint64_t clock_random_u64(void); /* 64 random bits from the kernel */

#endif
