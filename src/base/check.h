/* Assertions. They are enabled in every build and end the process, because a node in an
 * inconsistent state must not continue to vote. They check only this program's own logic, never
 * data from disk, network, users or system calls. */
#ifndef RFS_BASE_CHECK_H
#define RFS_BASE_CHECK_H

#include <stdint.h>

[[noreturn]] void rfs_check_failed(const char *expr, const char *file, int line);
/* Log a message and end the process, because it cannot continue, for example without memory. */
[[noreturn]] void rfs_die(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

#define rfs_check(expr) ((expr) ? (void)0 : rfs_check_failed(#expr, __FILE__, __LINE__))

/* An object that is passed through a `void *` contains a number for its type, which is checked when
 * the pointer is converted back (as in Varnish's miniobj.h). */
#define RFS_MAGIC_SET(obj, number)   ((obj)->magic = (number))
#define RFS_MAGIC_CHECK(obj, number) rfs_check((obj) != NULL && (obj)->magic == (number))

#endif
