#include "mount_plan.h"

#include <fnmatch.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mountinfo.h"
#include "path_walk.h"
#include "systemctl.h"

static const char properties[] = "LoadState,ActiveState,Job,WantedBy,RequiredBy,TriggeredBy,"
                                 "FragmentPath,ConditionResult,ConditionTimestampMonotonic";

static bool leads_to(const struct mountinfo *mounts, const char *entry, const char *path)
{
	struct path_walk walk;

	/* If something is mounted at the fstab path `entry`, that path is already canonical. Do not resolve the path,
	 * because the lookup could hang if the mounted file system is on an unreachable server. */
	for (size_t i = 0; i < mounts->n; i++)
		if (strcmp(mounts->rows[i].path, entry) == 0)
			return strcmp(entry, path) == 0;
	path_walk_begin(&walk, entry);
	while (path_walk_next(&walk))
		continue;
	return strcmp(walk.path, path) == 0;
}

static enum mount_plan find_in_fstab(const char *path)
{
	struct mountinfo mounts = mountinfo_read_own();
	FILE *f = setmntent("/etc/fstab", "re");
	enum mount_plan plan = MOUNT_PLAN_NONE;
	char line[3 * PATH_MAX];
	struct mntent e;

	while (f != NULL && plan != MOUNT_PLAN_AUTOMATIC &&
	       getmntent_r(f, &e, line, sizeof(line)) != NULL)
		if (e.mnt_dir[0] == '/' && strcmp(e.mnt_type, MNTTYPE_SWAP) != 0 &&
		    strcmp(e.mnt_type, MNTTYPE_IGNORE) != 0 && leads_to(&mounts, e.mnt_dir, path))
			plan = hasmntopt(&e, MNTOPT_NOAUTO) != NULL ? MOUNT_PLAN_MANUAL
			                                            : MOUNT_PLAN_AUTOMATIC;
	if (f != NULL)
		(void)endmntent(f);
	mountinfo_free(&mounts);
	return plan;
}

static bool has_text(const char *text, const char *part)
{
	return strstr(text, part) != NULL;
}

static enum mount_plan judge_unit(const char *text, enum mount_plan in_fstab)
{
	if (!has_text(text, "LoadState=loaded\n") || has_text(text, "ActiveState=active\n"))
		return in_fstab;
	if (fnmatch("*Job=[1-9]*", text, 0) == 0)
		return MOUNT_PLAN_AUTOMATIC;
	if (has_text(text, "ConditionResult=no\n") &&
	    !has_text(text, "ConditionTimestampMonotonic=0\n"))
		return in_fstab;
	if (has_text(text, "FragmentPath=\n")) /* no unit file: left over from a manual mount */
		return in_fstab;
	if (!has_text(text, "WantedBy=\n") || !has_text(text, "RequiredBy=\n") ||
	    !has_text(text, "TriggeredBy=\n"))
		return MOUNT_PLAN_AUTOMATIC;
	/* No other unit starts this mount unit. If the unit file is in /etc, assume that the administrator starts the
	 * unit manually. Otherwise ignore the unit, because distributions ship unused ones such as tmp.mount. */
	return has_text(text, "FragmentPath=/etc/") ? MOUNT_PLAN_MANUAL : in_fstab;
}

enum mount_plan mount_plan_find(struct connection *c, const char *path)
{
	enum mount_plan plan = find_in_fstab(path);

	if (plan != MOUNT_PLAN_AUTOMATIC && access("/run/systemd/system", F_OK) == 0) {
		char *unit = systemctl_mount_unit(path),
		     *text = systemctl_show(c, unit, properties);

		plan = judge_unit(text, plan);
		free(text);
		free(unit);
	}
	return plan;
}
