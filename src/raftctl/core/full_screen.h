/* Takes over the terminal with curses, for the commands that keep refreshing it. */
#ifndef RFS_RAFTCTL_CORE_FULL_SCREEN_H
#define RFS_RAFTCTL_CORE_FULL_SCREEN_H

#include <curses.h>

/* Afterwards getch() does not wait, and SIGINT sets interrupts_pending(). Returns NULL if the terminal cannot move its
 * cursor. */
SCREEN *full_screen_open(void);
void full_screen_close(SCREEN *terminal);

#endif
