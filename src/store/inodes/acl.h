/* Changes the access control lists (model/acl.h) of an inode. The caller saves the inode afterwards. */
#ifndef RFS_STORE_INODES_ACL_H
#define RFS_STORE_INODES_ACL_H

#include "../records/state.h"

/* Execute a SETXATTR that sets an access control list. Sets *changed if the caller must save the inode. */
[[nodiscard]] int store_acl_set(struct store *s, const struct fs_op *op, struct store_inode *n,
                                bool *changed);
/* Change the access control list of `n` after a change of its mode, so that both agree. */
void store_acl_chmod(struct store *s, struct store_inode *n);
/* Set the mode and the access control lists of the new inode `n` from the default list of its
 * directory `dir`. If `dir` has no default list, clear the bits of `umask` in the mode. */
void store_acl_inherit(struct store *s, const struct store_inode *dir, uint32_t umask,
                       struct store_inode *n);
/* For store_verify(): if the extended attribute `x` is an access control list, validate it and record its properties in
 * `f`. Returns NULL, or a text that says what is wrong. */
struct store_acl_facts {
	bool has_access, has_default;
	uint32_t mode; /* permission bits that follow from the access control list */
};
const char *store_acl_check(const struct record_xattr *x, struct store_acl_facts *f);

/* Return fs_attr.acl_limits: for a record of extended attributes, and for an inode. */
uint64_t store_acl_limits_of(struct engine_bytes xattrs);
uint64_t store_acl_find_limits(struct store *s, uint64_t ino);

#endif
