/* Implements reply_deadline.h with a POSIX timer. */
#include "reply_deadline.h"

#include <linux/fuse.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>
#include <time.h>
#include <unistd.h>

#ifndef sigev_notify_thread_id /* glibc defines this name only since 2.41 */
#define sigev_notify_thread_id _sigev_un._tid
#endif

static timer_t timer;
static bool has_timer, is_next_reply_timed;
static uint64_t timer_ms;
/* The signal handler also uses the next two variables. */
static atomic_bool is_late;
static const struct iovec *_Atomic unwritten;

static void clear_entry(struct fuse_entry_out *entry)
{
	entry->entry_valid = entry->attr_valid = 0;
	entry->entry_valid_nsec = entry->attr_valid_nsec = 0;
}

/* `body` is the reply to a GETATTR, a LOOKUP or a READDIRPLUS. */
static void clear_timeouts(const struct iovec *body)
{
	struct fuse_attr_out *attr = body->iov_base;

	if (body->iov_len == sizeof(*attr)) {
		attr->attr_valid = attr->attr_valid_nsec = 0;
	} else if (body->iov_len == sizeof(struct fuse_entry_out)) {
		clear_entry(body->iov_base);
	} else {
		for (size_t at = 0; at < body->iov_len;) {
			struct fuse_direntplus *d = (void *)((char *)body->iov_base + at);

			clear_entry(&d->entry_out);
			at += FUSE_DIRENTPLUS_SIZE(d);
		}
	}
}

static void on_deadline(int)
{
	const struct iovec *body = unwritten;

	is_late = true;
	if (body != NULL)
		clear_timeouts(body);
}

static bool create_timer(void)
{
	const struct sigaction action = {.sa_handler = on_deadline, .sa_flags = SA_RESTART};
	struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGRTMIN};
	sigset_t signals;

	event.sigev_notify_thread_id = gettid();
	return sigemptyset(&signals) == 0 && sigaddset(&signals, SIGRTMIN) == 0 &&
	       sigaction(SIGRTMIN, &action, NULL) == 0 &&
	       pthread_sigmask(SIG_UNBLOCK, &signals, NULL) == 0 &&
	       timer_create(CLOCK_BOOTTIME, &event, &timer) == 0;
}

static bool set_timer(uint64_t at_ms)
{
	const struct itimerspec when = {
	        .it_value = {(time_t)(at_ms / 1000), (long)(at_ms % 1000) * 1000000}};

	/* Clear the flag before setting the timer, because the timer may fire immediately. */
	is_late = false;
	return timer_settime(timer, TIMER_ABSTIME, &when, NULL) == 0;
}

bool reply_deadline_set(uint64_t deadline_ms)
{
	has_timer = has_timer || create_timer();
	if (has_timer && timer_ms != deadline_ms)
		timer_ms = set_timer(deadline_ms) ? deadline_ms : 0;
	is_next_reply_timed = timer_ms != 0;
	return is_next_reply_timed;
}

bool reply_deadline_begin(const struct iovec *body)
{
	const bool is_timed = is_next_reply_timed;

	is_next_reply_timed = false;
	if (!is_timed)
		return false;
	unwritten = body;
	if (is_late)
		clear_timeouts(body);
	return true;
}

void reply_deadline_end(void)
{
	unwritten = NULL;
}
