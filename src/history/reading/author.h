/* Formats the host and the user that made a change. */
#ifndef RFS_HISTORY_READING_AUTHOR_H
#define RFS_HISTORY_READING_AUTHOR_H

#include "../../base/buf.h"
#include "../../model/past.h"

/* Returns the name of the user who made a change. If the user's host did not send a name, the uid is looked up on this
 * host. The result is empty if that fails too, and is valid until the next call. */
struct fs_str history_user_name(const struct past_stamp *stamp);
/* Append the host and user of a change, as in "web1 (deploy)" or "web1 (uid 1000)". An unknown part is left out, and
 * "-" means that both are unknown. The bytes are not escaped. */
void history_put_host_and_user(struct buf *b, const struct past_stamp *stamp);

#endif
