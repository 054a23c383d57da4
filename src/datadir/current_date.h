/* The file "current-at" of a standby has the moment up to which the standby has all changes. With it, a standby that
 * restarts without its link still knows how old its data is.
 *
 * The file has three lines of 20 decimal digits: the fields of struct clock_moment. Release 1.1.0 reads and
 * overwrites only the first line, so the other two may be missing, or describe an earlier moment.
 *
 * An earlier moment or none is always safe. So the file is not synced, and errors are ignored. */
#ifndef RFS_DATADIR_CURRENT_DATE_H
#define RFS_DATADIR_CURRENT_DATE_H

#include "../base/moment.h"

void current_date_write(const char *dir, struct clock_moment at);
struct clock_moment current_date_read(const char *dir); /* zeros: the file is missing or damaged */

#endif
