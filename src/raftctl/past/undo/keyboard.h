/* Asks a person for single keys. */
#ifndef RFS_RAFTCTL_PAST_KEYBOARD_H
#define RFS_RAFTCTL_PAST_KEYBOARD_H

#include "../../core/ctl.h"

enum { KEYBOARD_OTHER = 256, KEYBOARD_UP, KEYBOARD_DOWN };

/* Print `prompt` on standard error, and wait for a key on standard input, which must be a terminal. Returns the key in
 * lower case. KEYBOARD_OTHER stands for pasted text, an interruption, and the end of the input. With `skips_enter`, one
 * Enter is ignored. The terminal gets its settings back before a signal ends or stops the program.
 *
 * Under an interactive shell, keys that were typed before the prompt do not count. */
int keyboard_ask(struct ctl *ctl, const char *prompt, bool skips_enter);

#endif
