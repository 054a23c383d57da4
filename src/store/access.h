/* Lets the rest of a node query the store's access rules (model/access.h). store_apply() and store_read_as() check
 * access for their own operations. Call these functions on the thread that owns the store. */
#ifndef RFS_STORE_ACCESS_H
#define RFS_STORE_ACCESS_H

#include "../model/access_view.h"
#include "store.h"

/* The current table of all access rules. It is borrowed until the store applies another entry. */
const struct access_table *store_access_table(const struct store *s);
/* Returns what `caller` may now do in each directory tree that has access rules, or NULL if the caller may write
 * everywhere. The result is borrowed until the next call of this function, store_apply(), store_read_as() or
 * store_check_rights(). */
const struct access_view *store_view_of(struct store *s, struct fs_caller caller);
/* The access level that a caller has for the inode `ino`. `view` describes the caller, and comes from store_view_of().
 * A missing inode gives ACCESS_NONE. If `view` is NULL, the result is always ACCESS_WRITE. */
enum access_level store_level_of_inode(struct store *s, const struct access_view *view,
                                       uint64_t ino);

/* Check whether the current access rules allow a caller to run an operation, without executing it. Returns 0 or
 * -EACCES. After -EACCES, *res says which access is missing; its data is borrowed until the next call into the
 * store. */
[[nodiscard]] int store_check_rights(struct store *s, struct fs_caller caller,
                                     const struct fs_op *op, struct fs_result *res);
/* The id of the certificate that a session belongs to; 0: none, or the session is not open. */
uint64_t store_session_caller(const struct store *s, uint64_t id);
/* Whether the session is open and belongs to a different certificate than `caller` does. */
bool store_session_is_foreign(const struct store *s, uint64_t session, struct fs_caller caller);
/* Find the session behind the etcd lease that `op` (FS_OP_ETCD_LEASE or FS_OP_ETCD_KEEP_ALIVE) refers to. Returns 0 if
 * there is no such lease, or if `caller` may not use it. */
uint64_t store_find_permitted_lease(const struct store *s, struct fs_caller caller,
                                    const struct fs_op *op);

/* Whether this store has read or written a file with an access control list since it was opened. */
bool store_has_seen_acl(const struct store *s);

#endif
