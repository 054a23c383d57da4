/* The table of rights in the store (A records), and the zones of inodes. */
#ifndef RFS_STORE_INODES_ZONES_H
#define RFS_STORE_INODES_ZONES_H

#include "../access.h"
#include "../records/state.h"

struct store_zones {
	struct buf bytes; /* a copy of the A records */
	struct access_table *table;
	raft_index
	        replaced_at; /* the last entry that has changed the table since the store was opened */
	struct store_view *views; /* of the latest callers */
};

/* Decode s->zones->bytes. Call this after all A records were loaded. */
int store_zones_decode(struct store *s);
/* Replace the table by an encoded one. That frees the old table and its views. */
void store_zones_replace(struct store *s, const struct buf *encoded);
void store_zones_free(struct store *s);
store_record_fn store_zones_load;

/* Let `origin` be the caller of the present command or read. */
void store_set_origin(struct store *s, const struct store_origin *origin);
/* The level of the present caller for an inode. */
enum access_level store_caller_level(const struct store *s, const struct store_inode *n);
struct access_inode store_access_inode(const struct store_inode *n);

/* What the history keeps of a zone. With PAST_OFF, *last_point is the newest point that has the zone;
 * 0: none. */
enum past_mode store_zone_history(const struct store *s, uint64_t zone, uint64_t *last_point);

uint64_t store_zone_of_key(const struct store *s,
                           struct fs_str path); /* of the directory above it */
/* Call this when `n` has lost its last name, or is created without one. */
void store_zone_note_nameless(const struct store *s, struct store_inode *n);
/* Whether `n` may lose its name. -EBUSY: it is the top of a zone, or above one. Otherwise a writer of
 * the parent could replace the zone with a directory of its own. ops/zone_move.h has the exception
 * for admins. */
int store_zone_check_remove(const struct store *s, const struct store_inode *n);
/* Whether `n` may get a name in the directory `to`. -EBUSY as above; -EXDEV: `to` is in another
 * zone. */
int store_zone_check_move(const struct store *s, const struct store_inode *n,
                          const struct store_inode *to);

#endif
