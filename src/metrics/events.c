/* Keeps the latest log messages of this process, so that its web page can show them. */
#include "events.h"

#include <fnmatch.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include "../base/clock.h"

static pthread_mutex_t mu = PTHREAD_MUTEX_INITIALIZER;
static struct event ring[EVENTS_KEPT];
static uint64_t n_ever;

#define LOOK_BACK 12u

static struct event *find_or_add_event(enum log_level level, const char *text)
{
	struct event *e;

	for (uint64_t back = 1; back <= LOOK_BACK && back <= n_ever; back++) {
		e = &ring[(n_ever - back) % EVENTS_KEPT];
		if (e->level == level && strncmp(e->text, text, EVENT_TEXT_MAX - 1) == 0)
			return e;
	}
	e = &ring[n_ever % EVENTS_KEPT];
	*e = (struct event){.id = ++n_ever, .level = level};
	(void)snprintf(e->text, sizeof(e->text), "%s", text);
	return e;
}

static void on_line(enum log_level level, const char *text)
{
	struct event *e;

	if (level > LOG_LEVEL_INFO)
		return;
	(void)pthread_mutex_lock(&mu);
	e = find_or_add_event(level, text);
	e->at_ms = clock_real_ns() / 1000000u;
	e->times++;
	(void)pthread_mutex_unlock(&mu);
}

/* A new kind of message stays off the page until it is listed here. */
static void on_line_of_nodes(enum log_level level, const char *text)
{
	static const char *const shown[] = {
	        "node [0-9]*",
	        "this node *",
	        "connected to node *",
	        "lost the connection to node *",
	        "role: *",
	        "leader of term *",
	        "the leadership *",
	        "the membership *",
	        "vote [gr]*",
	        "pre-vote [gr]*",
	        "snapshot of entry *",
	        "the disk *",
	        "slow disk: *",
	        "disk full: *",
	        "replaced the damaged store *",
	};

	for (size_t i = 0; i < sizeof(shown) / sizeof(shown[0]); i++) {
		if (fnmatch(shown[i], text, 0) == 0) {
			on_line(level, text);
			return;
		}
	}
}

void events_listen(bool only_of_nodes)
{
	log_set_tap(only_of_nodes ? on_line_of_nodes : on_line);
}

void events_each(uint64_t after_ms, void (*each)(void *ctx, const struct event *e), void *ctx)
{
	uint64_t from;

	(void)pthread_mutex_lock(&mu);
	from = n_ever > EVENTS_KEPT ? n_ever - EVENTS_KEPT : 0;
	for (uint64_t i = from; i < n_ever; i++) {
		if (ring[i % EVENTS_KEPT].at_ms > after_ms)
			each(ctx, &ring[i % EVENTS_KEPT]);
	}
	(void)pthread_mutex_unlock(&mu);
}
