/* The units of the numbers in the cluster file. If a key has a unit, its value may also be a string such as "10G" or
 * "500ms". Thread: any. */
#ifndef RFS_CONFIG_UNIT_H
#define RFS_CONFIG_UNIT_H

#include <stdint.h>

enum unit { UNIT_NONE, UNIT_BYTES, UNIT_MS, UNIT_SECONDS };

/* Convert `text` to `unit`. A number without a unit means the same as without quotes. */
bool unit_parse(enum unit unit, const char *text, uint64_t *n);

/* Returns a plural, such as "bytes". */
const char *unit_name(enum unit unit);
/* Returns the valid forms of a value, to follow "must be". */
const char *unit_describe(enum unit unit);

#endif
