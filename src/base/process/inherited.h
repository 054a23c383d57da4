/* Cleans up what a program inherits from its parent process: file descriptors, signals and limits.
 *
 * If a background process keeps an inherited descriptor open, the other end of a pipe waits for it
 * (`raftfs /mnt | cat`), and locks of the shell that opened it are not released. */
#ifndef RFS_BASE_INHERITED_H
#define RFS_BASE_INHERITED_H

/* Call this first in main(), before any file is opened. It:
 *   - opens /dev/null for each standard descriptor that is closed. Otherwise the next opened file
 *     would get that number, and messages would be written into it;
 *   - marks all other inherited descriptors close-on-exec, so that child processes do not get them.
 *     This process can still use them, for example as /dev/fd/5;
 *   - unblocks all signals and gives SIGCHLD its default action;
 *   - disables core dumps for this process and its children, because their memory contains keys,
 *     values and private keys. */
void inherited_prepare(void);

void inherited_allow_core_dumps(void);

/* Close the inherited descriptors above 2. To be called by a process that goes to the background,
 * after it has read all files that its arguments name. */
void inherited_close(void);
/* Close only some of them. */
void inherited_close_if(bool (*is_unwanted)(int fd, const void *ctx), const void *ctx);

/* Before a child process executes the user's program: let the program inherit the descriptors, the
 * ignored and blocked signals, and the limit of core dumps that this process had at its start. */
void inherited_restore(void);

#endif
