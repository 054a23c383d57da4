/* Follows the rights of the certificate during 'raftctl watch'. The nodes leave out the changes that
 * it may not read, so a watch without the right would wait for ever. */
#ifndef RFS_RAFTCTL_KEYS_WATCH_RIGHTS_H
#define RFS_RAFTCTL_KEYS_WATCH_RIGHTS_H

#include "call.h"

struct watch_rights {
	struct ctl *ctl;
	const char *prefix;
	struct client_watch *changes; /* of the rights; NULL: rules do not limit the certificate */
	struct ctl_call call; /* gets the rights; nothing waits for it, as it needs a quorum */
	bool has_heard, is_due;
	struct buf readable; /* what own_rights_put_readable() gave last; empty: not known yet */
};

void watch_rights_begin(struct watch_rights *w, struct ctl *ctl, const char *prefix);
/* Call this after each turn of the event loop. Returns CTL_DONE, or CTL_REFUSED after printing that
 * the prefix is closed. *differ: other keys with the prefix are readable than before. */
int watch_rights_poll(struct watch_rights *w, bool *differ);
void watch_rights_end(struct watch_rights *w);

#endif
