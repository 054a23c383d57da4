/* A point in time that a process can save, and compare with the clocks after a restart. */
#ifndef RFS_BASE_MOMENT_H
#define RFS_BASE_MOMENT_H

#include <stdint.h>

struct clock_moment {
	uint64_t date_ms; /* since 1970; 0: there is no such moment */
	uint64_t boot_id; /* see moment_boot_id(); 0: only the date is known */
	uint64_t mono_ms; /* clock_mono_ms() during that boot */
};

/* Processes that get the same number read the same clock_mono_ms(). 0: not known. */
uint64_t moment_boot_id(void);

#endif
