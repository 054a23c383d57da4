/* Takes over the terminal with curses. */
#include "full_screen.h"

#include <locale.h>
#include "../../base/process/interrupts.h"

#define ESCAPE_DELAY_MS 50

SCREEN *full_screen_open(void)
{
	SCREEN *terminal;

	(void)setlocale(LC_CTYPE, "");
	terminal = newterm(NULL, stdout, stdin);
	if (terminal == NULL)
		return NULL;
	if (tigetstr("cup") == NULL) {
		full_screen_close(terminal);
		return NULL;
	}
	(void)interrupts_catch();
	(void)cbreak();
	(void)noecho();
	(void)keypad(stdscr, TRUE);
	(void)nodelay(stdscr, TRUE);
	(void)curs_set(0);
	set_escdelay(ESCAPE_DELAY_MS);
	return terminal;
}

void full_screen_close(SCREEN *terminal)
{
	(void)endwin();
	delscreen(terminal);
}
