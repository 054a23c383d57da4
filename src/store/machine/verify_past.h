/* The part of store_verify() that checks the records of the history. */
#ifndef RFS_STORE_MACHINE_VERIFY_PAST_H
#define RFS_STORE_MACHINE_VERIFY_PAST_H

#include "../records/state.h"

/* Running totals over the history's records that were checked so far. The caller zeroes the struct, and frees `bytes`
 * with free(). */
struct verify_past {
	uint64_t digest;
	/* The sum of the hashes of all before-images, and the sum of the hashes that the journal records give for them.
	 * The two must be equal. */
	uint64_t images, listed;
	/* For each history point, the sums for record_point.bytes and for record_point.late_bytes. */
	uint64_t (*bytes)[2];
};

/* Check one record of the history. Returns NULL if it is valid, otherwise a description of the problem. */
const char *store_verify_past_record(struct store *s, struct verify_past *v,
                                     const struct store_walk *w);
/* Compare the sums in `v` with the stored sizes and digests. Call this after all records were checked. */
[[nodiscard]] int store_verify_past_sums(struct store *s, const struct verify_past *v);

#endif
