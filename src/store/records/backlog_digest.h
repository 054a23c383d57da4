/* The digest of the saved watch backlog (../watch_backlog.h). Each node saves other events, so the store's digest cannot
 * cover these records. They contain their own digest instead, which nodes never compare with each other.
 *
 * The digest is in a field of the first event that releases up to 1.2.0 ignore. These releases rewrite all parts
 * whenever they first save the backlog, and leave no digest. docs/internals/store-format.md describes the records. */
#ifndef RFS_STORE_RECORDS_BACKLOG_DIGEST_H
#define RFS_STORE_RECORDS_BACKLOG_DIGEST_H

#include "state.h"

/* The record (RECORD_HISTORY, 0, 0). The records with the numbers 1 to `parts` contain the events. */
struct backlog_header {
	uint64_t start, applied; /* first and last log index whose events are saved */
	uint64_t parts;
	uint64_t is_enlarged;
};

/* What the records that were added so far amount to. Initialize it with zeros. */
struct backlog_digest {
	uint64_t sum;
	uint64_t stored; /* 0: the records contain no digest */
	uint64_t parts, stored_parts;
};

/* Add a record, in any order. Records that do not belong to the backlog are ignored. */
void backlog_digest_add(struct backlog_digest *d, struct engine_bytes key,
                        struct engine_bytes value);
/* Call this after the last record. Returns NULL, or a text that says what is wrong. */
const char *backlog_digest_compare(const struct backlog_digest *d);
/* Write the digest into `first`, the value of part 1. `d` must have all other records of the backlog. */
void backlog_digest_store(struct backlog_digest d, struct buf *first);

#endif
