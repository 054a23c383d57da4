/* Free an inode that nothing refers to any more. */
#ifndef RFS_STORE_LIFETIME_FREE_H
#define RFS_STORE_LIFETIME_FREE_H

#include "../records/state.h"

/* Remove an inode with its content and its extended attributes. */
void store_inode_free(struct store *s, struct store_inode *n);

#endif
