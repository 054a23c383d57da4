/* What the Raft algorithm knows about the log: the term and payload size of each entry after the
 * base, the last durable entry, and the epoch, which counts truncations.
 *
 * Indexes below the base and after the last entry have term 0, which no entry has. */
#ifndef RFS_RAFT_LOG_H
#define RFS_RAFT_LOG_H

#include <stddef.h>
#include <stdint.h>
#include "../entry/entry.h"

struct raft_log_item {
	raft_term term;
	uint64_t bytes; /* sum of payload bytes up to this entry; only differences matter */
};

struct raft_log {
	struct raft_pos base; /* the position before items[0] */
	struct raft_log_item *items;
	size_t n, cap;
	uint64_t base_bytes; /* value of items[].bytes for the entry at the base */
	raft_index durable;  /* base.index <= durable <= last */
	uint64_t epoch;
};

/* Create a log of `n` durable entries that follow `base`. It copies their terms and sizes. */
void raft_log_init(struct raft_log *log, struct raft_pos base, const struct raft_entry *entries,
                   size_t n);
void raft_log_free(struct raft_log *log);

struct raft_pos raft_log_last(const struct raft_log *log);
raft_term raft_log_term(const struct raft_log *log, raft_index index);

/* Payload bytes of the entries in (after, upto]. Both indexes must be in [base, last]. */
uint64_t raft_log_bytes(const struct raft_log *log, raft_index after, raft_index upto);

/* The number of entries from `first` on that together have at most `bytes_max` bytes of payload. */
size_t raft_log_fit(const struct raft_log *log, raft_index first, uint64_t bytes_max);

/* The last position at or below `index` whose term is at most `term`, or the base. Terms never
 * decrease along a log. So if another log has `term` at `index`, all later entries of this log up
 * to `index` differ from it. */
struct raft_pos raft_log_search(const struct raft_log *log, raft_index index, raft_term term);

/* Append entries; the first must follow the last entry of the log. */
void raft_log_append(struct raft_log *log, const struct raft_entry *entries, size_t n);

/* Remove entry `from` and all later ones. This increments log->epoch, so that late reports that the
 * removed entries are on disk are ignored. */
void raft_log_truncate(struct raft_log *log, raft_index from);

/* Remove all entries up to `pos`, which must be a durable entry of the log. */
void raft_log_cut(struct raft_log *log, struct raft_pos pos);

/* Remove all entries, make `pos` the log's base, and increment log->epoch. */
void raft_log_reset(struct raft_log *log, struct raft_pos pos);

/* Record that the log is on disk up to `pos`. `epoch` is the value that log->epoch had when the
 * entries were appended. Returns false, and changes nothing, if this is known already, if
 * log->epoch has changed since then, or if the log does not contain `pos`. */
bool raft_log_set_durable(struct raft_log *log, uint64_t epoch, struct raft_pos pos);

#endif
