/* Lets a running node find out whether its database still has the records that were written to it.
 *
 * Each flush writes the digests (checksums over all records) together with the records. So a check needs nothing but
 * the database: it reads all records, computes the digests again, and compares them with the stored ones. Call these
 * functions on the thread that owns the store, unless a comment says otherwise. */
#ifndef RFS_STORE_CHECK_H
#define RFS_STORE_CHECK_H

#include "store.h"

struct store_check;

/* Begin to check the database as it is now. Returns NULL while a flush is running. Until the check is
 * closed, the files that it reads stay on the disk. */
struct store_check *store_check_open(struct store *s);
/* Read and check about `bytes` more bytes of the database. Returns 1 if records are left, 0 if the whole database is
 * intact, or the error RFS_ECORRUPT or -EIO. The call blocks. Any thread may make it, but only one at a time. */
[[nodiscard]] int store_check_continue(struct store_check *c, uint64_t bytes, struct rfs_err *err);
void store_check_close(struct store_check *c); /* call this before store_close() */

/* Whether an earlier call failed because a record or a file of the store is damaged. */
bool store_has_met_damage(const struct store *s);

/* Durably mark the store as damaged, or remove the mark. store_switch() renames a marked store to
 * "DIR.damaged-TIME" instead of deleting it. A store in memory has no mark. */
[[nodiscard]] int store_set_damage_mark(struct store *s, bool is_damaged, struct rfs_err *err);
bool store_has_damage_mark(const struct store *s);

#endif
