/* The table of access rules (the A records), and the zones that it defines. A *zone* is a directory with its own rules
 * or history mode, and everything below it down to the next such directory. */
#ifndef RFS_STORE_INODES_ZONES_H
#define RFS_STORE_INODES_ZONES_H

#include "../access.h"
#include "../records/state.h"

struct store_zones {
	struct buf bytes; /* the encoded table, as it is stored in the database */
	struct access_table *table;
	/* The index of the last log entry that changed the access rules since the store was opened. */
	raft_index replaced_at;
	struct store_view *views; /* cache of the access levels of recent callers */
};

/* Decode the table of access rules from s->zones->bytes. Call this after all its records were loaded. */
[[nodiscard]] int store_zones_decode(struct store *s);
/* Replace the table of access rules by the one in `encoded`. This frees the old table and the cached access levels of
 * all callers. */
void store_zones_replace(struct store *s, const struct buf *encoded);
void store_zones_free(struct store *s);
store_record_fn store_zones_load;

/* Set the caller of the current command or read: s->origin, and its access levels in s->view. */
void store_set_origin(struct store *s, const struct store_origin *origin);
/* The access level of the current caller for an inode. */
enum access_level store_caller_level(const struct store *s, const struct store_inode *n);
struct access_inode store_access_inode(const struct store_inode *n);

/* Returns how much the history keeps of the files in `zone`: all, only metadata, or nothing. If the result is PAST_OFF,
 * *last_point is the newest history point that still contains these files, or 0 if none does. */
enum past_mode store_zone_history(const struct store *s, uint64_t zone, uint64_t *last_point);

/* The zone whose access rules apply to the key `path`. It is the zone of the directory that contains the key. */
uint64_t store_zone_of_key(const struct store *s, struct fs_str path);
/* Store the highest zone number assigned so far in the inode `n`. Call this when `n` has lost its last name, or is
 * created without a name.
 *
 * When a directory gets access rules, all inodes below it get a new zone number. That walk cannot find an inode without
 * a name, which therefore keeps its old number. From the stored number, the access checks can tell which zones were
 * created later, and so may cover `n` too. */
void store_zone_note_nameless(const struct store *s, struct store_inode *n);
/* Check whether the name of `n` may be removed. Returns -EBUSY if `n` is a directory with its own access rules or
 * history mode, or an ancestor of such a directory. Without this check, a caller with write access to the parent could
 * replace a protected directory with an unprotected one. ops/common/zone_move.h has the exception for admins. */
[[nodiscard]] int store_zone_check_remove(const struct store *s, const struct store_inode *n);
/* Check whether `n` may be linked or renamed into the directory `to`. Returns -EXDEV if `to` is in another zone, where
 * different access rules apply. Returns -EBUSY in the same cases as store_zone_check_remove(). */
[[nodiscard]] int store_zone_check_move(const struct store *s, const struct store_inode *n,
                                        const struct store_inode *to);

#endif
