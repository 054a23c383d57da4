/* Groups the mount's changes into commands. A *command* is the group of changes that `raftctl log` shows under one
 * number, and that `raftctl undo` reverts. Each change also names its *job*: the terminal, script or service that it
 * comes from (model/source.h).
 *
 * The *owner* of a command is a process, together with its threads and its forked workers. The programs that find,
 * xargs, git, rsync or tar start belong to the same owner. If /proc hides a caller, the caller's user is the owner.
 * After execve(2), a process is treated as a new owner.
 *
 * An owner begins a new command after a pause of 2 s. It also begins one before it replaces a file that the current
 * command has written and closed, so that the history keeps both versions. Replacing means opening or truncating the
 * file again, renaming another file over it, or removing it. Removing a temporary file begins no command. The five
 * programs above work in several passes, so only a pause ends their commands.
 *
 * The number of an owner's next command shows which one it continues (model/source.h). So `raftctl undo` notices the
 * earlier parts of a program such as `rm -i`.
 *
 * All changes through an open file belong to the command that opened it, until a pause of 60 s.
 *
 * All tables have a fixed size, and drop their oldest entries. */
#ifndef RFS_FUSE_COMMANDS_H
#define RFS_FUSE_COMMANDS_H

#include "../state/mount_state.h"

#define COMMAND_FILE_PAUSE_MS 60000u

/* Decide under which command `raftctl log` will show the change `r`, and set r->command. request_start() calls this
 * after it has set r->inode. */
void commands_note_start(struct request *r);
/* Call this when `r` ends. A process that is idle for 2 s begins a new command. This function keeps the time that `r`
 * has waited for the cluster from counting as idle time. */
void commands_note_end(const struct request *r);
/* Get the origin that `raftctl log` shows for `r`: the terminal or script (job), the command number, the program and
 * the user. Returns false if `r` is neither a LOCK nor a part of a command. */
bool commands_get_source(const struct request *r, struct change_source *source);

/* Call this when a program has opened `f` for writing or truncating. */
void commands_note_open(struct mount *m, struct file *f);
void commands_note_created(const struct request *r, struct file *f);
void commands_note_release(struct mount *m, const struct file *f);

/* Save and load the tables of commands in a handover. commands_load() returns false if the bytes are invalid. */
void commands_save(const struct mount *m, struct buf *out);
bool commands_load(struct mount *m, struct reader in);

#endif
