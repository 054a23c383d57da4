/* Find out from /proc which signals have reached a process, and whether the process exits. */
#ifndef RFS_FUSE_CALLER_H
#define RFS_FUSE_CALLER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include "core/shell.h"

/* Find out which unblocked signals are pending for thread `tid`, which waits for a reply. */
enum caller_signals caller_read_signals(pid_t tid);

/* Whether the thread is inside exit(2), where no signal reaches it. */
bool caller_is_exiting(pid_t tid);

/* Read the beginning of /proc/PID/`name`. False: the file is empty or cannot be read. */
bool proc_read_file(pid_t pid, const char *name, char *text, size_t size);
/* The number after the word `field`; 0: the text does not contain it. */
uint64_t proc_number(const char *text, const char *field, int base);

#endif
