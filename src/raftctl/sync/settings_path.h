/* Expands and resolves the paths in the file of `raftctl sync --settings`. */
#ifndef RFS_RAFTCTL_SYNC_SETTINGS_PATH_H
#define RFS_RAFTCTL_SYNC_SETTINGS_PATH_H

/* Store in *out the path that `value` stands for, with ~, ~USER, $NAME and ${NAME} expanded. If `is_literal` is set, or
 * if the path exists exactly as written, use `value` without expanding it, unless it begins with ~ or $.
 * Returns false if `value` has other shell or systemd syntax, or an unknown user or variable. All of `value` is then
 * used as written, as in raftfs 1.1.0.
 *
 * A relative path is relative to the directory that contains `file`, the settings file. The caller frees *out. */
bool settings_path_resolve(const char *file, const char *value, bool is_literal, char **out);

#endif
