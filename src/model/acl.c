/* Reads, writes and updates POSIX access control lists, and keeps them consistent with
 * file modes. */
#include "acl.h"

#include <errno.h>
#include <sys/stat.h>
#include "../base/check.h"

#define VERSION     2u
#define ENTRY_BYTES 8u
#define PERM_ALL    07u

enum acl_kind acl_kind_of(struct fs_str name)
{
	if (fs_str_cmp(name, FS_STR(ACL_XATTR_ACCESS)) == 0)
		return ACL_ACCESS;
	return fs_str_cmp(name, FS_STR(ACL_XATTR_DEFAULT)) == 0 ? ACL_DEFAULT : ACL_NONE;
}

static bool has_id(uint16_t tag)
{
	return tag == ACL_USER || tag == ACL_GROUP;
}

/* ---- bytes ---- */

/* Which tags an entry of an access control list may have after an entry with the tag `tag`. `tag`
 * is 0 for the first entry. */
static uint16_t may_follow(uint16_t tag, bool needs_mask)
{
	switch (tag) {
	case 0: return ACL_USER_OBJ;
	case ACL_USER_OBJ:
	case ACL_USER: return ACL_USER | ACL_GROUP_OBJ;
	case ACL_GROUP_OBJ:
	case ACL_GROUP: return (uint16_t)(ACL_GROUP | ACL_MASK | (needs_mask ? 0 : ACL_OTHER));
	case ACL_MASK: return ACL_OTHER;
	default: return 0;
	}
}

static bool is_valid(const struct acl *a)
{
	bool needs_mask = false;
	uint16_t before = 0;

	for (uint32_t i = 0; i < a->n; i++) {
		const struct acl_entry *e = &a->entries[i];

		if (__builtin_popcount(e->tag) != 1 ||
		    (e->tag & may_follow(before, needs_mask)) == 0 || (e->perm & ~PERM_ALL) != 0 ||
		    (has_id(e->tag) && e->id == ACL_ID_NONE))
			return false;
		needs_mask = needs_mask || has_id(e->tag);
		before = e->tag;
	}
	return before == ACL_OTHER;
}

int acl_get(struct acl *a, const void *p, size_t n)
{
	struct reader r = reader_of(p, n);

	a->n = 0;
	if (n == 0)
		return 0;
	if (n < sizeof(uint32_t))
		return -EINVAL;
	if (reader_u32(&r) != VERSION)
		return -EOPNOTSUPP;
	if (reader_left(&r) % ENTRY_BYTES != 0)
		return -EINVAL;
	if (n > ACL_BYTES_MAX)
		return -E2BIG;
	while (reader_left(&r) > 0) {
		struct acl_entry *e = &a->entries[a->n++];

		e->tag = reader_u16(&r);
		e->perm = reader_u16(&r);
		e->id = reader_u32(&r);
		if (!has_id(e->tag))
			e->id = ACL_ID_NONE;
	}
	return a->n == 0 || is_valid(a) ? 0 : -EINVAL;
}

void acl_put(struct buf *b, const struct acl *a)
{
	buf_put_u32(b, VERSION);
	for (uint32_t i = 0; i < a->n; i++) {
		buf_put_u16(b, a->entries[i].tag);
		buf_put_u16(b, a->entries[i].perm);
		buf_put_u32(b, a->entries[i].id);
	}
}

/* ---- list and mode ---- */

/* The entries of an access control list that correspond to the three digits of a file mode. `group`
 * is the mask if there is one. */
struct classes {
	struct acl_entry *owner, *group, *other;
	bool minimal;
};

static struct classes find_classes(struct acl *a)
{
	struct classes c = {.minimal = a->n == 3};

	for (uint32_t i = 0; i < a->n; i++) {
		struct acl_entry *e = &a->entries[i];

		if (e->tag == ACL_USER_OBJ)
			c.owner = e;
		else if (e->tag == ACL_GROUP_OBJ || e->tag == ACL_MASK) /* MASK comes later */
			c.group = e;
		else if (e->tag == ACL_OTHER)
			c.other = e;
	}
	/* acl_get() rejects an access control list without USER_OBJ, GROUP_OBJ or OTHER. */
	rfs_check(c.owner != NULL && c.group != NULL && c.other != NULL);
	return c;
}

static uint32_t classes_mode(const struct classes *c)
{
	return (uint32_t)c->owner->perm << 6 | (uint32_t)c->group->perm << 3 | c->other->perm;
}

bool acl_set_mode(const struct acl *a, uint32_t *mode)
{
	struct acl copy = *a;
	struct classes c = find_classes(&copy);

	*mode = (*mode & ~0777u) | classes_mode(&c);
	return c.minimal;
}

static void set_classes(const struct classes *c, uint32_t mode)
{
	c->owner->perm = (uint16_t)(mode >> 6 & PERM_ALL);
	c->group->perm = (uint16_t)(mode >> 3 & PERM_ALL);
	c->other->perm = (uint16_t)(mode & PERM_ALL);
}

void acl_chmod(struct acl *a, uint32_t mode)
{
	struct classes c = find_classes(a);

	set_classes(&c, mode);
}

bool acl_inherit(struct acl *a, uint32_t *mode)
{
	struct classes c = find_classes(a);

	*mode &= ~0777u | classes_mode(&c);
	set_classes(&c, *mode);
	return c.minimal;
}

uint64_t acl_limits(const struct acl *a)
{
	uint64_t limits = FS_ACL_EXISTS;

	for (const struct acl_entry *e = a->entries; e < a->entries + a->n; e++) {
		const uint64_t withheld = ~e->perm & S_IRWXO;

		if (e->tag == ACL_GROUP_OBJ || e->tag == ACL_USER) /* that user may be in the group */
			limits |= withheld << 3;
		if (e->tag == ACL_USER || e->tag == ACL_GROUP)
			limits |= FS_ACL_NAMES | withheld;
	}
	return limits;
}
