/* The access check of POSIX 1003.1e draft 17, as acl(5) describes it. */
#include "local_user.h"

#include <string.h>

static bool is_in_group(const struct local_user *u, uint32_t gid)
{
	for (size_t at = 0; at < u->groups.len; at += sizeof(gid))
		if (memcmp(u->groups.data + at, &gid, sizeof(gid)) == 0)
			return true;
	return gid == u->gid;
}

static bool includes(unsigned permissions, unsigned wanted)
{
	return (permissions & wanted) == wanted;
}

bool local_user_may(const struct local_user *u, const struct fs_attr *attr, const struct acl *acl,
                    unsigned wanted)
{
	const unsigned mask = attr->mode >> 3 & 7;
	const struct acl_entry only_group = {.tag = ACL_GROUP_OBJ, .perm = (uint16_t)mask};
	/* Like Linux, ignore an access control list if its mask (the group bits of the mode) is 0. */
	const bool has_list = acl != NULL && acl->n > 0 && mask != 0;
	const struct acl_entry *e = has_list ? acl->entries : &only_group;
	bool may_be_in_refused_group = false;

	if (u->uid == attr->uid)
		return includes(attr->mode >> 6, wanted);
	for (const struct acl_entry *end = e + (has_list ? acl->n : 1); e < end; e++) {
		bool allows = includes(e->perm & mask, wanted), is_member;

		if (e->tag == ACL_USER && e->id == u->uid)
			return allows;
		if (e->tag != ACL_GROUP_OBJ && e->tag != ACL_GROUP)
			continue;
		is_member = is_in_group(u, e->tag == ACL_GROUP ? e->id : attr->gid);
		if (is_member && allows)
			return true;
		may_be_in_refused_group |= !allows && (is_member || !u->has_groups);
	}
	return !may_be_in_refused_group && includes(attr->mode, wanted);
}
