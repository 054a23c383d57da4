/* Answers reads from the complete listing of a directory: a list of struct fs_dirent, as READDIR returns it with the flag
 * NAMES. */
#ifndef RFS_CLIENT_WHOLE_LISTING_H
#define RFS_CLIENT_WHOLE_LISTING_H

#include "../../model/object.h"

/* Set the data and the value of `res` as a node would for the READDIR `op`. The data points into `listing`. */
void whole_listing_answer(struct fs_str listing, const struct fs_op *op, struct fs_result *res);
/* Whether `listing` proves that the directory `dir` does not have this name. */
bool whole_listing_lacks(struct fs_str listing, const struct object_inode *dir, struct fs_str name);

#endif
