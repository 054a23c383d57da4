/* Find and remove files that vanish (inodes/owner.h). */
#ifndef RFS_STORE_KEYS_VANISHING_H
#define RFS_STORE_KEYS_VANISHING_H

#include "../records/state.h"

/* Call `each` for the files of a session, until it returns false. `each` may remove the file. */
void store_each_owned(struct store *s, uint64_t session,
                      bool (*each)(struct store *s, struct store_inode *n, void *ctx), void *ctx);
void store_remove_owned(struct store *s, uint64_t session); /* remove all its files */
/* Remove all names of a file that has an owning session or a time to live. */
void store_remove_file(struct store *s, struct store_inode *n);

#endif
