/* Expands the paths that people write into settings, where no shell does it. Thread: any. */
#ifndef RFS_CONFIG_PATH_EXPAND_H
#define RFS_CONFIG_PATH_EXPAND_H

#include <sys/types.h>

/* Returns `path` with ~, ~USER, $NAME and ${NAME} expanded. Returns NULL if `path` has other shell or systemd syntax,
 * or an unknown user or variable. The caller frees the result. */
char *path_expand(const char *path);
/* The same for another user: ~, $HOME and $USER come from the passwd entry of `uid`. */
char *path_expand_for(uid_t uid, const char *path);

/* Like path_expand(), but returns a copy of `path` if that fails. It also does so if the component with the first ~ or $
 * exists under that very name, such as a directory called "~": raftfs 1.2 and older stored data there. A relative path
 * starts at `folder`. */
char *path_expand_unless_exists(const char *folder, const char *path);

/* For the value of an option: bash does not expand the ~ in --option=~/path. Returns `path` if it exists under that
 * very name. Otherwise returns its expansion, which lives as long as the program, like its arguments. Thread: main. */
const char *path_expand_argument(const char *path);

#endif
