/* Reads single key presses from the user's terminal. */
#ifndef RFS_RAFTCTL_HISTORY_KEYBOARD_H
#define RFS_RAFTCTL_HISTORY_KEYBOARD_H

#include "../core/ctl.h"

enum { KEYBOARD_OTHER = 256, KEYBOARD_UP, KEYBOARD_DOWN };

/* Print `prompt` on standard error, and wait for a key press on standard input, which must be a terminal. Returns the
 * key in lower case. Returns KEYBOARD_OTHER for pasted text, an interruption, or the end of the input. If `skips_enter`
 * is set and the first key is Enter, the function waits for a second key. The terminal's settings are restored before a
 * signal terminates or stops the program.
 *
 * If raftctl is the foreground job of a shell such as bash, keys that were typed before the prompt are discarded. */
[[nodiscard]] int keyboard_ask(struct ctl *ctl, const char *prompt, bool skips_enter);

#endif
