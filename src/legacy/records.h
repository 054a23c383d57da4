/* Builds a store of today's format from the records of a store of the first release. */
#ifndef RFS_LEGACY_RECORDS_H
#define RFS_LEGACY_RECORDS_H

#include "../store/records/record.h"

struct conversion;

/* Create a store in `dir`, which must not exist. */
[[nodiscard]] int conversion_begin(struct conversion **out, const char *dir, struct rfs_err *err);

/* Convert the next old record. The records must come in the order of their keys, and without the store's metadata
 * record (M). Errors: RFS_ECORRUPT, -ENOSPC, -EIO. */
[[nodiscard]] int conversion_add(struct conversion *c, struct engine_bytes key,
                                 struct engine_bytes value, struct rfs_err *err);

/* Check the old records against the digest in `old`, the old store's metadata record. Then write the new store to disk,
 * and verify all its records. *old_version gets the protocol version from the old records. Frees `c`. If `rc` is an
 * error, only frees `c`, and returns `rc`. */
[[nodiscard]] int conversion_finish(struct conversion *c, int rc, const struct record_meta *old,
                                    uint32_t *old_version, struct rfs_err *err);

/* Whether the first release wrote stores with this format number. */
static inline bool conversion_reads_format(uint64_t format)
{
	return format == 2 || format == 3;
}

#endif
