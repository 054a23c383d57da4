/* Units of time. They are unsigned: cast them in a calculation that can be negative. */
#ifndef RFS_BASE_UNITS_H
#define RFS_BASE_UNITS_H

#define NS_PER_MS 1000000ull
#define NS_PER_S  1000000000ull

#endif
