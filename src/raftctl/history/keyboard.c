#include "keyboard.h"

#include <ctype.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <strings.h>
#include <termios.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../core/typed.h"

#define TURN_MS 100
/* raftctl discards input that arrived before the prompt. If there was such input, raftctl waits at most this many
 * seconds for an answer. The discarded input may have been a script's answer, and a script would not answer again. */
#define SECOND_ANSWER_S 15u

static const int signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP, SIGALRM, SIGUSR1, SIGUSR2};
#define N_SIGNALS (sizeof(signals) / sizeof(signals[0]))

static volatile sig_atomic_t caught;

static void note_signal(int number)
{
	caught = number;
}

static bool read_waiting_byte(char *byte)
{
	return poll(&(struct pollfd){STDIN_FILENO, .events = POLLIN}, 1, 0) > 0 &&
	       read(STDIN_FILENO, byte, 1) == 1;
}

/* Read one key press. If more text arrived together with the key, consume the rest of that line too: a pasted "yum
 * update" must not count as yes, and the shell must not run the remainder. */
static int read_key(void)
{
	char text[8] = "", byte;
	size_t n = 1;

	if (!read_waiting_byte(&text[0]))
		return KEYBOARD_OTHER;
	if (text[0] == '\n' || isdigit((unsigned char)text[0]))
		return text[0];
	while (!(text[0] == '\033' && n == 3) && read_waiting_byte(&byte) && byte != '\n')
		if (n < sizeof(text) - 1)
			text[n++] = byte;
	if (text[0] == '\033' && (text[2] == 'A' || text[2] == 'B'))
		return text[2] == 'A' ? KEYBOARD_UP : KEYBOARD_DOWN;
	return n == 1 || strcasecmp(text, "yes") == 0 ? tolower((unsigned char)text[0])
	                                              : KEYBOARD_OTHER;
}

/* Discard what was typed before the prompt. If that was more than empty lines, warn the user, and return the deadline
 * for the answer in monotonic milliseconds (see SECOND_ANSWER_S). Otherwise return UINT64_MAX, which means no
 * deadline. */
static uint64_t discard_early_keys(void)
{
	bool has_keys = false;
	char byte;

	for (size_t n = 0; n < BUFSIZ && read_waiting_byte(&byte); n++)
		has_keys |= byte != '\n';
	if (!has_keys)
		return UINT64_MAX;
	(void)fprintf(stderr, "Input typed before this prompt was ignored. Answer within %u s.\n",
	              SECOND_ANSWER_S);
	return clock_mono_ms() + SECOND_ANSWER_S * 1000ull;
}

static int wait_for_key(struct ctl *ctl, uint64_t end_ms)
{
	while (caught == 0 && !interrupts_pending() && clock_mono_ms() < end_ms)
		if (connection_poll(ctl->connection, STDIN_FILENO, TURN_MS) != 0)
			return read_key();
	return KEYBOARD_OTHER;
}

static int ask_once(struct ctl *ctl, const char *prompt, bool skips_enter)
{
	struct termios before, raw;
	uint64_t end_ms;
	int key;

	/* If raftctl runs in the background, tcdrain() suspends raftctl with SIGTTOU until the user brings it to the
	 * foreground. Without that wait, tcgetattr() would save the terminal settings of the shell's line editor, and
	 * raftctl would later restore the wrong settings. */
	if (tcdrain(STDIN_FILENO) != 0 || tcgetattr(STDIN_FILENO, &before) != 0)
		return KEYBOARD_OTHER;
	raw = before;
	raw.c_iflag |= ICRNL;
	raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	raw.c_cc[VMIN] = 1;
	raw.c_cc[VTIME] = 0;
	if (tcsetattr(STDIN_FILENO, TCSANOW, &raw) != 0)
		return KEYBOARD_OTHER;
	end_ms = ctl_is_foreground_job() ? discard_early_keys() : UINT64_MAX;
	(void)fputs(prompt, stderr);
	key = wait_for_key(ctl, end_ms);
	if (key == '\n' && skips_enter)
		key = wait_for_key(ctl, end_ms);
	(void)tcsetattr(STDIN_FILENO, TCSANOW, &before);
	(void)fprintf(stderr, "%c\n", key > ' ' && key <= '~' ? key : ' ');
	return key;
}

int keyboard_ask(struct ctl *ctl, const char *prompt, bool skips_enter)
{
	const struct sigaction note = {.sa_handler = note_signal};
	struct sigaction before[N_SIGNALS];
	int key;

	do {
		caught = 0;
		for (size_t i = 0; i < N_SIGNALS; i++)
			if (sigaction(signals[i], NULL, &before[i]) == 0 &&
			    before[i].sa_handler != SIG_IGN)
				(void)sigaction(signals[i], &note, NULL);
		key = ask_once(ctl, prompt, skips_enter);
		for (size_t i = 0; i < N_SIGNALS; i++)
			(void)sigaction(signals[i], &before[i], NULL);
		if (caught != 0)
			(void)raise(caught);
	} while (caught == SIGTSTP);
	return caught == 0 ? key : KEYBOARD_OTHER;
}
