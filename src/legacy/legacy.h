/* Migrates data of the first release. Two releases have the number 0.1.0, and this is the earlier one. Only this folder
 * knows its formats. This header declares the entry points of convert_dir.c, backup.c and replay.c.
 *
 * A node cannot know which entries at the end of its log are committed, and the nodes have flushed their stores at
 * different positions. So a node converts its store as it is. It keeps the later entries in its log, with the kind
 * RAFT_ENTRY_MIGRATED, and Raft commits or replaces them like any others. Converting the store and then applying such
 * an entry gives the same records as applying the entry first and then converting. So all nodes reach the same digest.
 *
 *   convert_dir.c  reads an old data directory; src/datadir/migration.c replaces its files
 *   backup.c       reads an old backup
 *   records.c      converts the records of an old store
 *   inodes.c       fills in what today's inodes have and the old ones lacked
 *   command.c      decodes an old command
 *   replay.c       applies an old command as the first release did
 *   hello.h        recognizes a program of the first release
 *
 * docs/internals/formats.md describes the old formats. */
#ifndef RFS_LEGACY_LEGACY_H
#define RFS_LEGACY_LEGACY_H

#include <stddef.h>
#include "../base/buf.h"
#include "../entry/entry.h"
#include "../base/err.h"

struct store;
struct store_snapshot_info;

/* Apply a log entry of kind RAFT_ENTRY_MIGRATED, which holds a command of the first release. Errors: those of
 * store_apply(); RFS_ECORRUPT. */
[[nodiscard]] int legacy_apply(struct store *s, const struct raft_entry *e, struct rfs_err *err);

/* ---- converting a data directory. The old directory stays unchanged. The caller has checked that the paths
 * fit into PATH_MAX. ---- */

/* Whether the first release wrote the data directory `dir`. False also if the directory is too
 * damaged to say: opening it then reports the damage. */
bool convert_dir_is_needed(const char *dir);

/* The destination of convert_dir(): an empty directory, and the names to give to the converted files in it. */
struct convert_target {
	const char *dir;
	const char *store, *log, *incarnations;
};

/* Convert the store, the log and, if it exists, the file `peers` of the old directory `dir`. Write the results to `to`,
 * and sync them. */
[[nodiscard]] int convert_dir(const char *dir, const struct convert_target *to,
                              struct rfs_err *err);

/* The names of other directories that the first release may have left in a data directory. Ends with NULL. */
extern const char *const convert_dir_leftovers[];

/* ---- a backup ---- */

/* Whether `chunk` is the first chunk of a backup of the first release. */
bool legacy_is_backup(const void *chunk, size_t n);

/* Replace the contents of `chunk` by the next chunk of a backup. Returns 1, 0 at the end of the file, or an error. */
typedef int legacy_read_fn(void *ctx, struct buf *chunk, struct rfs_err *err);

/* Create a store in `store_dir` from a backup of the first release. `chunk` contains its first chunk, and `read` reads
 * the others. *info gets the log position, the digest and the counts from the backup's header. After an error, the
 * caller removes `store_dir`. */
[[nodiscard]] int legacy_convert_backup(struct buf *chunk, const char *store_dir,
                                        struct store_snapshot_info *info, legacy_read_fn *read,
                                        void *ctx, struct rfs_err *err);

#endif
