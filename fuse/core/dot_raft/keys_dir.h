/* The directory .raft/keys shows those keys of etcd's API that cannot be the path of an ordinary file. The cluster
 * stores them as files in a hidden directory, the *key table* (src/model/key_table.h).
 *
 * .raft/keys itself is virtual, so it exists before the key table does, and belongs to the user of this mount. The
 * files in it are ordinary inodes. With -o subdir=, it shows only the keys below that directory.
 *
 * Only root and the user of raftfs may enter .raft/keys. Other users could bypass permissions there: if the key
 * `app/db` is stored here, the mode of the directory `app` does not protect it. */
#ifndef RFS_FUSE_KEYS_DIR_H
#define RFS_FUSE_KEYS_DIR_H

#include "../state/mount_state.h"

#define KEYS_DIR      (VIRTUAL_BIT | 256u)
#define KEYS_DIR_NAME "keys"

/* Look up the hidden directory in which the cluster stores the files of .raft/keys. The request uses the arguments `a`,
 * except for a->op. a->done is called with the result, even if the lookup fails. If the user of `req` may not enter
 * .raft/keys, this function only replies with EACCES. The result is -ENOENT if the cluster stores no such keys. */
void keys_dir_find_table(struct mount *m, fuse_req_t req, const struct request_args *a);
/* Whether .raft/keys shows the file `name`. With -o subdir=, it shows only the keys below that directory. */
bool keys_dir_shows(const struct mount *m, struct fs_str name);

void keys_dir_lookup(struct mount *m, fuse_req_t req, const char *name);
void keys_dir_unlink(struct mount *m, fuse_req_t req, const char *name);

#endif
