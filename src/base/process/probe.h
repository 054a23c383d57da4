/* Uses a child process for system calls that may hang. A thread would not be enough: a process cannot exit while one of
 * its threads is blocked on a hung disk or mount. */
#ifndef RFS_BASE_PROCESS_PROBE_H
#define RFS_BASE_PROCESS_PROBE_H

#include <stddef.h>
#include <stdint.h>

/* Examine `subject` and fill in `result`. Returns 0 or -errno. Runs in a child process that has no open files, and that
 * exits when the function returns. */
typedef int (*probe_fn)(const void *subject, void *result);

/* Call `probe` in a child process, and wait up to `timeout_ms` for it. The `size` bytes of `result` are copied to the
 * child and back. Returns the result of `probe`, or -ETIMEDOUT. After a timeout, `result` contains what `probe` has
 * written so far. */
[[nodiscard]] int probe_run(const void *subject, void *result, size_t size, uint64_t timeout_ms,
                            probe_fn probe);

#endif
