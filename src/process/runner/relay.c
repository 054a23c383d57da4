/* Finds out whether a signal was sent to raftctl alone, or to its whole process group or cgroup. To do so, this module
 * records whether raftctl and each of its two helper processes received the signal; see relay.h. */
#include "relay.h"

#include <signal.h>
#include <string.h>

const int relay_signums[RELAY_N_SIGNUMS] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};

bool relay_add(struct relay *r, struct relay_signal signal, enum relay_receiver receiver,
               uint64_t now_ms)
{
	bool is_new = true;
	size_t n_kept = 0;

	for (struct relay_waiting *w = r->waiting; w < r->waiting + r->n; w++) {
		if (w->signal.signum == signal.signum && (w->receivers & receiver) == 0) {
			if (!is_new)
				continue;
			is_new = false;
			w->receivers |= receiver;
			if (receiver == RELAY_RAFTCTL)
				w->signal = signal;
		}
		r->waiting[n_kept++] = *w;
	}
	r->n = n_kept;
	if (is_new && r->n < RELAY_WAITING_MAX)
		r->waiting[r->n++] = (struct relay_waiting){signal, receiver, now_ms};
	return is_new;
}

enum relay_reach relay_take(struct relay *r, int *signum)
{
	const struct relay_waiting w = r->waiting[0];

	r->n--;
	memmove(r->waiting, r->waiting + 1, r->n * sizeof(w));
	*signum = w.signal.signum;
	/* A terminal always sends Ctrl-C to the whole process group, so there is no need to check which other processes
	 * received the signal. */
	if (w.signal.is_from_keyboard)
		return RELAY_GROUP;
	if ((w.receivers & RELAY_BYSTANDER) == 0)
		return RELAY_ALONE;
	if ((w.receivers & RELAY_GUARD) != 0)
		return RELAY_CGROUP;
	return (w.receivers & RELAY_RAFTCTL) != 0 ? RELAY_GROUP : RELAY_NONE;
}
