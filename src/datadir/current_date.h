/* The file "current-at" records the time up to which a standby has all changes. If a standby restarts while it is
 * disconnected from the cluster, it reads the file to learn how old its data is.
 *
 * The file has three lines of 20 decimal digits: the fields of struct clock_moment. Release 1.1.0 reads and overwrites
 * only the first line, so the other two may be missing, or describe an earlier time.
 *
 * An outdated or missing time never makes the data seem newer than it is. So the node does not call fsync(2) on the
 * file, and ignores errors. */
#ifndef RFS_DATADIR_CURRENT_DATE_H
#define RFS_DATADIR_CURRENT_DATE_H

#include "../base/moment.h"

/* Record the system time, the boot id and CLOCK_BOOTTIME. Within one boot, both clocks give an age of the data, and the
 * larger age counts. */
void current_date_write(const char *dir, struct clock_moment at);
/* Returns zeros if the file is missing or damaged. */
struct clock_moment current_date_read(const char *dir);

#endif
