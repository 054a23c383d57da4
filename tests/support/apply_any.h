/* Turns arbitrary bytes into log entries, and applies them to two stores, which must stay equal.
 * The fuzzer fuzz_apply uses this, and so does the unit test that repeats the inputs which the
 * fuzzer has found.
 *
 * The input consists of records of ANY_RECORD_BYTES (any_op.h). Most records are a log entry for
 * both stores. Others are, for example, a read from both stores, or an event for the second store
 * only: it is closed and opened, loses its latest changes as in a crash, or is replaced by a
 * snapshot of the first store. If the first byte is 0xf8 or more, some records are large changes
 * (large_op.h). */
#ifndef RFS_TESTS_SUPPORT_APPLY_ANY_H
#define RFS_TESTS_SUPPORT_APPLY_ANY_H

#include <stddef.h>
#include <stdint.h>

/* Turn these bytes into log entries, and apply them to two stores. Aborts if the stores differ,
 * cannot apply an entry, or do not pass store_verify(), or if an entry or a read takes more work than
 * its size justifies. If the environment variable APPLY_TRACE is set, each entry and its result is
 * printed. */
void apply_any(const uint8_t *data, size_t size);

#endif
