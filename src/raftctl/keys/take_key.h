/* Turns an argument into a key. Every command that takes a key calls this, so all of them also take the
 * path of a file in a mount (docs/reference/raftctl.md, "Keys and paths"). */
#ifndef RFS_RAFTCTL_KEYS_TAKE_KEY_H
#define RFS_RAFTCTL_KEYS_TAKE_KEY_H

#include "../core/ctl.h"

enum ctl_key_use {
	CTL_KEY_EXISTING, /* the command fails by itself if the key does not exist */
	CTL_KEY_NEW,      /* the command creates the key if it does not exist */
	CTL_KEY_ANY,    /* a key that does not exist is no error, or it may exist in the history */
	CTL_KEY_PREFIX, /* the beginning of keys; the path of a directory gets a slash at its end */
};

/* If *text is a path in a mount, point *text to its key, which is valid until the next call; "/" is the top
 * directory. Also refuses a key that the user has probably not meant. Does not check the syntax of the key.
 * Returns 0, or an exit code after printing an error. */
int ctl_take_key(struct ctl *ctl, const char **text, enum ctl_key_use use);

/* Get the file or directory that the argument number `operand` of the command names, and remove slashes
 * at both ends. Without this argument, `key` is "", the top directory. Returns like ctl_take_key(). */
int ctl_take_folder(struct ctl *ctl, size_t operand, char key[FS_PATH_BYTES_MAX + 1]);

/* Look for `key` in the tree and in the history. Errors: -ENOENT, also for a key that the certificate may
 * not read; those of ctl_wait(). */
int ctl_find_key_ever(struct ctl *ctl, const char *key);

#endif
