/* Access control lists as in POSIX 1003.1e draft 17. These functions only compute: they have no
 * state and do no I/O. They keep a file's access control list and its mode consistent. Linux does
 * this itself for most file systems, but not for FUSE.
 *
 * A file may have an access list, and a directory may also have a default list, from which new
 * files in it get their lists. The owner and other bits of the mode equal the list's entries
 * USER_OBJ and OTHER. The group bits equal the entry MASK or, without one, GROUP_OBJ. A list with
 * only USER_OBJ, GROUP_OBJ and OTHER is called minimal. A minimal access list contains no more than
 * the mode, and is not stored.
 *
 * The byte format is that of the kernel's extended attributes, version 2, little-endian: version (4
 * bytes), then entries of tag (2), permissions (2) and id (4). acl_put() writes the entries in the
 * order of their tags, with the id ACL_ID_NONE where the tag needs no id. */
#ifndef RFS_MODEL_ACL_H
#define RFS_MODEL_ACL_H

#include <stddef.h>
#include <stdint.h>
#include "../base/buf.h"
#include "op.h"
#include "result.h"

#define ACL_XATTR_ACCESS  "system.posix_acl_access"
#define ACL_XATTR_DEFAULT "system.posix_acl_default"

#define ACL_ENTRIES_MAX 511u /* longest list that Linux reads through FUSE */
#define ACL_BYTES_MAX   (4u + 8u * ACL_ENTRIES_MAX)
#define ACL_ID_NONE     UINT32_MAX

enum acl_kind { ACL_NONE, ACL_ACCESS, ACL_DEFAULT };

enum acl_tag : uint16_t {
	ACL_USER_OBJ = 0x01, /* the file's owner */
	ACL_USER = 0x02,     /* a user by id */
	ACL_GROUP_OBJ = 0x04,
	ACL_GROUP = 0x08,
	ACL_MASK = 0x10, /* limits the permissions of ACL_USER, ACL_GROUP_OBJ and ACL_GROUP */
	ACL_OTHER = 0x20,
};

struct acl_entry {
	enum acl_tag tag;
	uint16_t perm; /* 4 read, 2 write, 1 execute */
	uint32_t id;
};

struct acl {
	uint32_t n; /* 0: no list */
	struct acl_entry entries[ACL_ENTRIES_MAX];
};

/* The kind of access control list that the extended attribute `name` contains; ACL_NONE: none. */
enum acl_kind acl_kind_of(struct fs_str name);

/* Decode an access control list from an attribute's value, and check it. Without any entry, `a` is
 * empty. The rules are those of Linux: one USER_OBJ, then USERs, one GROUP_OBJ, GROUPs, a MASK
 * (required if there are USERs or GROUPs), and one OTHER, in this order. The id of a USER or GROUP
 * must not be ACL_ID_NONE. It may occur twice; then the first entry applies.
 * Errors: -EINVAL, -EOPNOTSUPP (another version), -E2BIG. */
[[nodiscard]] int acl_get(struct acl *a, const void *p, size_t n);
void acl_put(struct buf *b, const struct acl *a);

/* The functions below need a non-empty access control list from acl_get(). Of a file's `mode`, they
 * change only the bits 0777. */

/* Set the permissions in `mode` to those of an access control list. Returns whether the list is
 * minimal. */
bool acl_set_mode(const struct acl *a, uint32_t *mode);

/* Returns fs_attr.acl_limits for an access list. It does not depend on the entries that chmod(2) changes. */
uint64_t acl_limits(const struct acl *a);

/* For chmod(2): set the entries for owner, group (MASK, if there is one) and others from `mode`. */
void acl_chmod(struct acl *a, uint32_t mode);

/* Turn a directory's default list into the access list of a new file. `mode` contains the requested
 * permissions, without the umask applied. The new list and `mode` allow only what both the default
 * list and the request allow. Returns whether the new list is minimal. */
bool acl_inherit(struct acl *a, uint32_t *mode);

#endif
