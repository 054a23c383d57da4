/* The file "current-at" of a standby has the date up to which the standby has all changes: 20 decimal digits, in ms since
 * 1970. With it, a standby that restarts without its link still knows how old its data is.
 *
 * An older date or no date is always safe. So the file is not synced, and errors are ignored. */
#ifndef RFS_DATADIR_CURRENT_DATE_H
#define RFS_DATADIR_CURRENT_DATE_H

#include <stdint.h>

void current_date_write(const char *dir, uint64_t date_ms);
uint64_t current_date_read(const char *dir); /* 0: the file is missing or damaged */

#endif
