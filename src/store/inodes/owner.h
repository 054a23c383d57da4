/* Files that are removed automatically: when the session that owns them ends, or when their time to live expires. The
 * caller of these functions saves the inode. */
#ifndef RFS_STORE_INODES_OWNER_H
#define RFS_STORE_INODES_OWNER_H

#include "../records/state.h"

struct store_owners {
	/* The session whose files are all being removed right now. The session's record counts the files that it owns.
	 * To save time, that count is updated once at the end, and not for each file. */
	uint64_t uncounted;
	uint64_t expires_ns_min; /* no file's time to live expires before this time */
};

/* Check whether `session` may become the owner of the file `n`, which is NULL for a new file. Returns -EMFILE if the
 * session owns too many files, and -EMLINK if the file has too many hard links. */
[[nodiscard]] int store_owner_check(struct store *s, const struct store_inode *n, uint64_t session);
/* Make `session` the owner of `n`, so that the file is removed when the session ends. Session 0 removes the owner. */
void store_owner_set(struct store *s, struct store_inode *n, uint64_t session);
/* Make the file `n` expire `ttl_s` seconds from now. A `ttl_s` of 0 removes its time to live. */
void store_ttl_set(struct store *s, struct store_inode *n, uint64_t ttl_s);
uint64_t store_owned_count(struct store *s, uint64_t session);

#endif
