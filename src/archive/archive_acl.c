/* Converts access control lists between extended attributes (model/acl.h) and libarchive's form,
 * which tar files store as text. */
#include "archive.h"

#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include "../model/acl.h"

#define N_KINDS 2
#define N_TAGS  6

static const struct {
	const char *xattr;
	int type;
} kinds[N_KINDS] = {{ACL_XATTR_ACCESS, ARCHIVE_ENTRY_ACL_TYPE_ACCESS},
                    {ACL_XATTR_DEFAULT, ARCHIVE_ENTRY_ACL_TYPE_DEFAULT}};

/* tar_tags[n] is libarchive's tag for the enum acl_tag with the value 1 << n. Permission bits need no
 * conversion. */
static const int tar_tags[N_TAGS] = {ARCHIVE_ENTRY_ACL_USER_OBJ,  ARCHIVE_ENTRY_ACL_USER,
                                     ARCHIVE_ENTRY_ACL_GROUP_OBJ, ARCHIVE_ENTRY_ACL_GROUP,
                                     ARCHIVE_ENTRY_ACL_MASK,      ARCHIVE_ENTRY_ACL_OTHER};

const void *archive_find_xattr(struct archive_entry *e, const char *name, size_t *len)
{
	const char *found;
	const void *value;

	(void)archive_entry_xattr_reset(e);
	while (archive_entry_xattr_next(e, &found, &value, len) == ARCHIVE_OK)
		if (strcmp(found, name) == 0)
			return value != NULL ? value : "";
	return NULL;
}

static void add_tar_list(struct archive_entry *e, int type, const struct acl *a)
{
	int mask = (int)(archive_entry_perm(e) >> 3 & 7);

	for (uint32_t i = 0; i < a->n; i++) {
		const struct acl_entry *at = &a->entries[i];
		int perm = at->perm;

		/* Limit the owning group's ACL entry by the ACL's mask. In the tar file, this entry becomes the group
		 * bits of the mode. Without the limit, a tar program that restores only the mode would give the group
		 * more permissions than it had. */
		if (type == ARCHIVE_ENTRY_ACL_TYPE_ACCESS && at->tag == ACL_GROUP_OBJ)
			perm &= mask;
		(void)archive_entry_acl_add_entry(e, type, perm, tar_tags[__builtin_ctz(at->tag)],
		                                  (int)at->id, NULL);
	}
}

void archive_acl_to_tar(struct archive_entry *e)
{
	for (size_t i = 0; i < N_KINDS; i++) {
		size_t len;
		const void *value = archive_find_xattr(e, kinds[i].xattr, &len);
		struct acl a;

		if (value != NULL && acl_get(&a, value, len) == 0)
			add_tar_list(e, kinds[i].type, &a);
	}
}

/* Returns the numeric id of the user or group in an ACL entry. GNU tar stores only the name, which is then looked up on
 * this host. Returns ACL_ID_NONE for an unknown name. */
static uint32_t find_id(enum acl_tag tag, int id, const char *name)
{
	const struct passwd *user;
	const struct group *group;

	if (id != -1 || name == NULL)
		return (uint32_t)id;
	if (tag == ACL_USER)
		return (user = getpwnam(name)) != NULL ? user->pw_uid : ACL_ID_NONE;
	return (group = getgrnam(name)) != NULL ? group->gr_gid : ACL_ID_NONE;
}

static int compare_entries(const void *a, const void *b)
{
	const struct acl_entry *x = a, *y = b;

	return x->tag != y->tag ? x->tag - y->tag : (x->id > y->id) - (x->id < y->id);
}

static const char *read_tar_list(struct archive_entry *e, int type, struct acl *a)
{
	int found_type, perm, tar_tag, id;
	const char *name;

	while (archive_entry_acl_next(e, type, &found_type, &perm, &tar_tag, &id, &name) ==
	       ARCHIVE_OK) {
		struct acl_entry at = {.perm = (uint16_t)perm, .id = ACL_ID_NONE};

		for (unsigned n = 0; n < N_TAGS; n++)
			if (tar_tags[n] == tar_tag)
				at.tag = (uint16_t)(1u << n);
		if (at.tag == ACL_USER || at.tag == ACL_GROUP) {
			at.id = find_id(at.tag, id, name);
			if (at.id == ACL_ID_NONE)
				return "it names a user or group that does not exist on this host";
		}
		if (a->n == ACL_ENTRIES_MAX)
			return "it has too many entries";
		a->entries[a->n++] = at;
	}
	qsort(a->entries, a->n, sizeof(a->entries[0]), compare_entries);
	return NULL;
}

const char *archive_acl_from_tar(struct archive_entry *e)
{
	if ((archive_entry_acl_types(e) & ARCHIVE_ENTRY_ACL_TYPE_NFS4) != 0)
		return "raftfs does not support NFSv4 ACLs";
	for (size_t i = 0; i < N_KINDS; i++) {
		struct acl a = {0};
		SCOPED(buf_free) struct buf value = {0};
		const char *bad;
		size_t len;

		if (archive_find_xattr(e, kinds[i].xattr, &len) != NULL ||
		    archive_entry_acl_reset(e, kinds[i].type) == 0)
			continue;
		bad = read_tar_list(e, kinds[i].type, &a);
		if (bad != NULL)
			return bad;
		acl_put(&value, &a);
		archive_entry_xattr_add_entry(e, kinds[i].xattr, value.data, value.len);
	}
	return NULL;
}
