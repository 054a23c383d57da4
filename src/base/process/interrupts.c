/* Catches the signals that interrupt a command. */
#include "interrupts.h"

#include <signal.h>
#include <stddef.h>

static volatile sig_atomic_t is_pending;
static bool is_caught;

static void on_interrupt(int)
{
	is_pending = 1;
}

static const struct sigaction note_interrupt = {.sa_handler = on_interrupt};

bool interrupts_catch(void)
{
	const bool was_caught = is_caught;

	is_caught = true;
	(void)sigaction(SIGINT, &note_interrupt, NULL);
	return !was_caught;
}

void interrupts_catch_stop_signals(void)
{
	(void)interrupts_catch();
	(void)sigaction(SIGTERM, &note_interrupt, NULL);
	if (signal(SIGHUP, SIG_IGN) != SIG_IGN)
		(void)sigaction(SIGHUP, &note_interrupt, NULL);
}

void interrupts_release(void)
{
	is_caught = false;
	(void)signal(SIGINT, SIG_DFL);
}

bool interrupts_pending(void)
{
	return is_pending != 0;
}

void interrupts_raise(void)
{
	is_pending = 1;
}

void interrupts_forget(void)
{
	is_pending = 0;
}
