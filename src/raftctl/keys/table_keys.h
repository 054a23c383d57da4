/* Finds the keys of etcd's API that no ordinary file can have (model/key_table.h). Commands name them
 * by their paths, such as .raft/keys/app%2F. Errors: those of ctl_wait(). */
#ifndef RFS_RAFTCTL_KEYS_TABLE_KEYS_H
#define RFS_RAFTCTL_KEYS_TABLE_KEYS_H

#include "../../model/key_table.h"
#include "list_dir.h"

/* Add the table to a listing of the top directory, if there is one. */
int ctl_add_table(struct ctl *ctl, struct ctl_dir *top);
/* Fill the empty `list` with the files of the keys that are `dir` or below it; "": of all keys. */
int ctl_list_table(struct ctl *ctl, const char *dir, struct fs_attr *table, struct ctl_dir *list);
/* Find the file of `key`, or else of the same key with or without a slash in front. Errors: also
 * -ENOENT. */
int ctl_find_table_key(struct ctl *ctl, const char *key, char path[KEY_TABLE_PATH_BYTES_MAX + 1]);

#endif
