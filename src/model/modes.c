/* Applies the permissions, user and group that FS_OP_PUT and FS_OP_TXN give to a file. */
#include "modes.h"

void fs_modes_apply(const struct fs_modes *m, struct fs_attr *a)
{
	const uint32_t uid = (m->valid & FS_SET_UID) != 0 ? m->uid : a->uid,
	               gid = (m->valid & FS_SET_GID) != 0 ? m->gid : a->gid;

	if ((m->valid & FS_SET_MODE) != 0)
		a->mode = (a->mode & S_IFMT) | (m->mode & 07777);
	else if (uid != a->uid || gid != a->gid)
		a->mode &= ~(uint32_t)(S_ISUID | S_ISGID);
	a->uid = uid;
	a->gid = gid;
}
