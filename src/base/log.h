/* Writes log messages to stderr, one line each:
 *
 *   2026-11-20 12:00:01.123 I node 2: follower -> leader, term 7, 2 of 3 votes
 *
 * If journald reads stderr (JOURNAL_STREAM names it), a line begins with its priority, such as
 * "<6>", and has no time, because journald adds it. Control characters in a message are escaped.
 * Thread: any. */
#ifndef RFS_BASE_LOG_H
#define RFS_BASE_LOG_H

#include <stdint.h>

enum log_level {
	LOG_LEVEL_OFF = -1, /* only for log_set_level() */
	LOG_LEVEL_ERROR,
	LOG_LEVEL_WARN,
	LOG_LEVEL_INFO,
	LOG_LEVEL_DEBUG,
};

void log_set_level(enum log_level level);                    /* default LOG_LEVEL_INFO */
bool log_level_parse(const char *name, enum log_level *out); /* error warn info debug */
/* Set the program's name, such as "raftd 1", which each log line has before its message. */
void log_set_name(const char *name);
void log_line(enum log_level level, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
bool log_enabled(enum log_level level);
/* From now on, also pass each written log message to `tap`, without time and name. NULL: stop that.
 * `tap` is called from any thread and must not log. */
void log_set_tap(void (*tap)(enum log_level level, const char *text));

/* A rate limit for messages that clients or unknown peers can cause, so that they cannot fill the
 * disk. Initialize it with zeros. Keep it in the object that the messages are about, or in a static
 * variable. */
struct log_limit {
	uint64_t since_ms; /* start of the present period */
	unsigned lines, dropped;
};

#define LOG_LIMIT_LINES 10u    /* log messages allowed in each period */
#define LOG_LIMIT_MS    10000u /* length of a period */

/* Whether another message may be logged now. At the beginning of a period, this function logs how
 * many messages were dropped in the previous one; `what` says what they were about, for example
 * "messages about failed connections". Thread: any. */
bool log_limit_allows(struct log_limit *l, const char *what);

static inline unsigned long long ull(uint64_t v)
{
	return v;
}

#define log_error(...) log_line(LOG_LEVEL_ERROR, __VA_ARGS__)
#define log_warn(...)  log_line(LOG_LEVEL_WARN, __VA_ARGS__)
#define log_info(...)  log_line(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_debug(...)                                                                             \
	(log_enabled(LOG_LEVEL_DEBUG) ? log_line(LOG_LEVEL_DEBUG, __VA_ARGS__) : (void)0)

#endif
