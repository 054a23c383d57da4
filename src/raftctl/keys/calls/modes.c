/* Finds the modes and owners for the files that a command stores. */
#include "modes.h"

#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../../base/mem.h"
#include "../../../base/text.h"
#include "../../../cluster/cluster.h"
#include "../../core/failed.h"

static int take_mode(const struct ctl *ctl, const char *text, struct fs_modes *m)
{
	unsigned long mode = strtoul(text, NULL, 8);

	if (text[0] == '\0' || text[strspn(text, "01234567")] != '\0' || mode > 07777)
		return ctl_error(ctl, CTL_USAGE,
		                 "--mode %s: must be an octal number up to 7777, such as 640",
		                 text);
	m->valid |= FS_SET_MODE;
	m->mode = (uint32_t)mode;
	return CTL_DONE;
}

static bool parse_id(const char *text, uint32_t *id)
{
	uint64_t n;

	if (!text_to_number(text, &n) || n >= UINT32_MAX)
		return false;
	*id = (uint32_t)n;
	return true;
}

bool ctl_find_user(const char *name, uint32_t *uid)
{
	const struct passwd *user = getpwnam(name);

	if (user != NULL)
		*uid = user->pw_uid;
	return user != NULL || parse_id(name, uid);
}

bool ctl_find_group(const char *name, uint32_t *gid)
{
	const struct group *group = getgrnam(name);

	if (group != NULL)
		*gid = group->gr_gid;
	return group != NULL || parse_id(name, gid);
}

static bool find_login_group(uint32_t uid, uint32_t *gid)
{
	const struct passwd *user = getpwuid(uid);

	if (user != NULL)
		*gid = user->pw_gid;
	return user != NULL;
}

/* Parse --owner. As for chown(1), it is USER, USER:GROUP, :GROUP, or "USER:" for the user's login group. */
static int take_owner(const struct ctl *ctl, const char *text, struct fs_modes *m)
{
	char *group = mem_printf("%s", text), *user = strsep(&group, ":");
	const char *why = NULL;

	if (user[0] == '\0' && (group == NULL || group[0] == '\0'))
		why = "must be USER, USER:GROUP or :GROUP";
	else if (user[0] != '\0' && !ctl_find_user(user, &m->uid))
		why = "no such user on this host. Use an existing name or a numeric id";
	else if (group != NULL && !(group[0] != '\0' ? ctl_find_group(group, &m->gid)
	                                             : find_login_group(m->uid, &m->gid)))
		why = "no such group on this host. Use an existing name or a numeric id";
	m->valid |= (user[0] != '\0' ? FS_SET_UID : 0) | (group != NULL ? FS_SET_GID : 0);
	free(user);
	return why == NULL ? CTL_DONE : ctl_error(ctl, CTL_USAGE, "--owner %s: %s", text, why);
}

int ctl_modes_take(const struct ctl *ctl, struct cluster_modes *m)
{
	const char *mode = ctl_args_option(&ctl->args, OPT_MODE);
	const char *owner = ctl_args_option(&ctl->args, OPT_OWNER);
	const mode_t mask = umask(0777);

	(void)umask(mask);
	*m = (struct cluster_modes){.new_file = 0666, .more = {.dir_mode = 0777, .umask = mask}};
	if (mode != NULL && take_mode(ctl, mode, &m->more) != CTL_DONE)
		return CTL_USAGE;
	return owner != NULL ? take_owner(ctl, owner, &m->more) : CTL_DONE;
}
