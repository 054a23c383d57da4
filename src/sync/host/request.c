#include "request.h"

#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../base/text.h"

static bool parse_id(const char *text, uint32_t *id)
{
	uint64_t n;

	if (!text_to_number(text, &n) || n >= COPY_SAME_ID)
		return false;
	*id = (uint32_t)n;
	return true;
}

const char *sync_request_find_owner(struct sync_request *r)
{
	struct copy_owner *owner = &r->owner;
	char *group = mem_strdup(r->owner_name), *user = strsep(&group, ":");
	const bool has_group = group != NULL && group[0] != '\0';
	const struct passwd *pw = getpwnam(user); // NOLINT(concurrency-mt-unsafe)
	const struct group *gr =
	        has_group ? getgrnam(group) : NULL; // NOLINT(concurrency-mt-unsafe)
	const char *why = NULL;

	if (gr != NULL)
		owner->gid = gr->gr_gid;
	else if (has_group && !parse_id(group, &owner->gid))
		why = "this host has no such group";
	if (pw != NULL)
		owner->uid = pw->pw_uid;
	else if ((user[0] != '\0' || !has_group) && !parse_id(user, &owner->uid))
		why = "this host has no such user";
	if (pw != NULL && group != NULL && !has_group)
		owner->gid = pw->pw_gid;
	free(user);
	r->lacks_owner = why != NULL;
	return why;
}
