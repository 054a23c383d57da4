#include "backup_volume.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../base/mem.h"
#include "../base/mountinfo.h"

void backup_volume_note(struct backup_plan *plan)
{
	SCOPED(mountinfo_free) struct mountinfo mounts = mountinfo_read_own();
	const struct mountinfo_row *row = mountinfo_find_path(&mounts, plan->dir);

	if (row == NULL || strcmp(row->path, "/") == 0 ||
	    snprintf(plan->volume, sizeof(plan->volume), "%s", row->path) >=
	            (int)sizeof(plan->volume))
		plan->volume[0] = '\0';
}

static int check_mounted(const struct backup_plan *plan, const char *mount_point,
                         struct rfs_err *err)
{
	struct statx st;

	if (statx(AT_FDCWD, mount_point, 0, 0, &st) == 0 &&
	    (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
		return 0;
	return rfs_err_set(err, -ENOMEDIUM,
	                   "%s is not mounted, so backups to %s would go to the wrong disk",
	                   mount_point, plan->dir);
}

/* This compares only the text, because resolving the path of an unrelated mount could block. */
static bool is_above(const char *mount_point, const char *dir)
{
	size_t len = strlen(mount_point);

	while (len > 0 && mount_point[len - 1] == '/')
		len--;
	return len > 0 && strncmp(dir, mount_point, len) == 0 &&
	       (dir[len] == '\0' || dir[len] == '/');
}

int backup_volume_check(const struct backup_plan *plan, struct rfs_err *err)
{
	FILE *fstab = setmntent(_PATH_MNTTAB, "re");
	int rc = plan->volume[0] != '\0' ? check_mounted(plan, plan->volume, err) : 0;
	char line[PATH_MAX];
	struct mntent e;

	while (rc == 0 && fstab != NULL && getmntent_r(fstab, &e, line, sizeof(line)) != NULL)
		if (is_above(e.mnt_dir, plan->dir))
			rc = check_mounted(plan, e.mnt_dir, err);
	if (fstab != NULL)
		(void)endmntent(fstab);
	return rc;
}
