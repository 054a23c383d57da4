/* Looks up a user's name on this host if the history has only the uid. */
#include "author.h"

#include <pwd.h>
#include <stdio.h>

struct fs_str history_user_name(const struct past_stamp *stamp)
{
	static char name[256];
	static int64_t known_uid = -1;

	if (stamp->user.len > 0 || !stamp->has_uid)
		return stamp->user;
	if (known_uid != stamp->uid) {
		const struct passwd *user =
		        getpwuid(stamp->uid); // NOLINT(concurrency-mt-unsafe): one thread

		(void)snprintf(name, sizeof(name), "%s", user != NULL ? user->pw_name : "");
		known_uid = stamp->uid;
	}
	return fs_str_of(name);
}

void history_put_host_and_user(struct buf *b, const struct past_stamp *stamp)
{
	const struct fs_str user = history_user_name(stamp);
	const char *space = stamp->author.len > 0 ? " " : "";

	buf_put(b, stamp->author.p, stamp->author.len);
	if (user.len > 0)
		buf_printf(b, "%s(%.*s)", space, (int)user.len, user.p);
	else if (stamp->has_uid)
		buf_printf(b, "%s(uid %u)", space, stamp->uid);
	else if (stamp->author.len == 0)
		buf_put_u8(b, '-');
}
