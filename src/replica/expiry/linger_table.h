/* Decides which lingering files the leader may free. A file *lingers* after its last name was removed, because a
 * mount may still have it open. This module has no I/O, and its times are monotonic.
 *
 * Each mount reports about once a second which lingering files it has checked, and which of them it
 * uses. A file may be freed when both conditions hold:
 *   1. Every living mount has checked the file, and does not use it.
 *   2. The file has lingered for LINGER_LONG_MS, because mounts of raftfs 0.1 send no reports.
 *
 * A mount counts as living until it has been silent for LINGER_OUTAGE_MS. A new leader does not know
 * the mounts, so it frees nothing for the same time.
 *
 * Under pressure, the times are shorter: LINGER_SILENT_MS for mounts, and LINGER_SHORT_MS for files.
 * There is pressure if the disks are nearly full, if `raftctl destroy` waits, or if the unused files exceed
 * STORE_LINGER_INODES_MAX or STORE_LINGER_BYTES_MAX. Only full disks shorten the time for a file that
 * a silent mount has reported as used. */
#ifndef RFS_REPLICA_LINGER_TABLE_H
#define RFS_REPLICA_LINGER_TABLE_H

#include "../../store/store.h"

#define LINGER_LONG_MS   ((uint64_t)STORE_LINGER_NS / 1000000)
#define LINGER_OUTAGE_MS 50000u /* longer than the changes of a mount wait by default */
#define LINGER_SILENT_MS 10000u
#define LINGER_SHORT_MS  2000u

struct linger_file;
struct linger_mount;

/* All zeros is an empty table. */
struct linger_table {
	struct linger_file *by_ino;
	/* Files that no mount uses, in the order in which to free them. */
	struct linger_file *unused;
	struct linger_file *used; /* files in use, the least recently reported one first */
	uint64_t n_unused, unused_bytes;
	struct linger_mount *mounts;
	/* Set if this leader is new or was suspended. It may then have missed the mounts' reports from before
	 * `missed_ms`. */
	bool misses_mounts;
	uint64_t missed_ms;
	/* Until this time, the shorter delays LINGER_SILENT_MS and LINGER_SHORT_MS apply, because `raftctl destroy`
	 * waits for files to be freed. */
	uint64_t hurry_until_ms;
};

void linger_table_clear(struct linger_table *t);

/* Add a file whose last name was removed by log entry `index`. Files must be added in the order of these entries. */
void linger_table_add(struct linger_table *t, uint64_t ino, uint64_t index, uint64_t bytes,
                      uint64_t now_ms);
/* Remove a file from the table, if it is there. */
void linger_table_remove(struct linger_table *t, uint64_t ino);

/* Record a mount's report (an FS_OP_IN_USE) of the removed files that it still has open. */
void linger_table_report(struct linger_table *t, const struct fs_op *report, uint64_t now_ms);
/* Call this if the mounts' reports could not reach this node until now, as after an election. No file is then freed
 * until all mounts have had the full time to report. */
void linger_table_wait_for_mounts(struct linger_table *t, uint64_t now_ms);

/* Until `until_ms`, free files after the shorter delays that apply when the disks are full. */
void linger_table_hurry(struct linger_table *t, uint64_t until_ms);
/* Append to `inos` the inode numbers (8 bytes each) of up to FS_FREE_MAX files that may be freed. The files stay in the
 * table. */
void linger_table_get_due(struct linger_table *t, uint64_t now_ms, bool disks_full,
                          struct buf *inos);
/* Returns how many of the first `n_due` files from linger_table_get_due() to free in one log entry. Freeing copies
 * their contents into the history, and one entry should copy at most about `bytes_max`. */
size_t linger_table_count_first(const struct linger_table *t, size_t n_due, uint64_t bytes_max);

#endif
