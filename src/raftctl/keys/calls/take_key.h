/* Turns a command-line argument into a key. Every command that takes a key calls this, so all of them also accept the
 * path of a file in a mount (raftctl(1), KEYS AND PATHS). */
#ifndef RFS_RAFTCTL_KEYS_TAKE_KEY_H
#define RFS_RAFTCTL_KEYS_TAKE_KEY_H

#include "../../core/ctl.h"

enum ctl_key_use {
	/* The key should exist. The command itself reports a missing one. */
	CTL_KEY_EXISTING,
	/* The command creates the key if it does not exist. */
	CTL_KEY_NEW,
	/* The key need not exist now. For example, it may be only in the history. */
	CTL_KEY_ANY,
	/* The argument is a prefix of keys. If it is the path of a directory in a mount, a slash is appended. */
	CTL_KEY_PREFIX,
};

/* If *text is a path in a mount, point *text to its key, which is valid until the next call. The top directory becomes
 * "/". Also refuses a key that the user probably did not mean, but does not check the key's syntax. Returns 0, or an
 * exit code after printing an error. */
[[nodiscard]] int ctl_take_key(struct ctl *ctl, const char **text, enum ctl_key_use use);

/* Like ctl_take_key(), for the command's operand number `operand`, which names a file or directory. Copies the key to
 * `key`, without slashes at its ends. If the operand is missing, `key` is "", the top directory. */
[[nodiscard]] int ctl_take_folder(struct ctl *ctl, size_t operand, char key[FS_PATH_BYTES_MAX + 1]);

/* Returns 0 if `text` is a valid key. Otherwise prints an error and returns an exit code. */
[[nodiscard]] int ctl_check_key(const struct ctl *ctl, const char *text);
/* Like ctl_check_key(), but also refuses the reserved keys below .raft. */
[[nodiscard]] int ctl_check_new_key(const struct ctl *ctl, const char *text);

#endif
