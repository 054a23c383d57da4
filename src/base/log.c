/* Writes log messages to stderr, in the format that a terminal or journald needs. */
#include "log.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include "clock.h"
#include "minmax.h"
#include "text.h"
#include "time_zone.h"

static _Atomic(enum log_level) level_now = LOG_LEVEL_INFO;
static char name_now[64];
static void (*_Atomic tap_now)(enum log_level level, const char *text);
static bool journald;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static const char letters[] = "EWID";
static const char *const names[] = {"error", "warn", "info", "debug"};
/* syslog's priority of each log level; journald reads it from "<N>" at the beginning of a line */
static const char priorities[] = "3467";

static void find_journald(void)
{
	const char *stream = getenv("JOURNAL_STREAM");
	char here[64];
	struct stat st;

	if (stream == NULL || fstat(STDERR_FILENO, &st) != 0)
		return;
	(void)snprintf(here, sizeof(here), "%ju:%ju", (uintmax_t)st.st_dev, (uintmax_t)st.st_ino);
	journald = strcmp(stream, here) == 0;
}

void log_set_level(enum log_level level)
{
	atomic_store(&level_now, level);
}

bool log_level_parse(const char *name, enum log_level *out)
{
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (strcmp(name, names[i]) == 0) {
			*out = (enum log_level)i;
			return true;
		}
	}
	return false;
}

void log_set_name(const char *name)
{
	(void)snprintf(name_now, sizeof(name_now), "%s: ", name);
}

void log_set_tap(void (*tap)(enum log_level level, const char *text))
{
	atomic_store(&tap_now, tap);
}

bool log_enabled(enum log_level level)
{
	return level <= atomic_load(&level_now);
}

static int put_stamp(char *line, size_t size, enum log_level level)
{
	struct timespec ts;
	struct tm tm;
	char when[32];

	(void)pthread_once(&once, find_journald);
	if (journald)
		return snprintf(line, size, "<%c>", priorities[level]);
	(void)clock_gettime(CLOCK_REALTIME, &ts);
	(void)localtime_r(&ts.tv_sec, &tm);
	(void)strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", &tm);
	return snprintf(line, size, "%s.%03ld%s %c ", when, ts.tv_nsec / 1000000,
	                time_zone_suffix(), letters[level]);
}

/* Escape what a terminal would execute in the message `text`, which has room for `size` bytes.
 * Returns the new length. */
static size_t escape_message(char *text, size_t size)
{
	SCOPED(buf_free) struct buf shown = {0};
	size_t len;

	text_put_printable(&shown, text, strlen(text));
	len = shown.len < size ? shown.len : size - 1;
	while (len < shown.len && (shown.data[len] & 0xc0) == 0x80) /* cut no character in two */
		len--;
	if (len > 0)
		memcpy(text, shown.data, len);
	text[len] = '\0';
	return len;
}

/* Writes each log line with one write(2), so that lines of different threads and processes do not
 * mix. */
void log_line(enum log_level level, const char *fmt, ...)
{
	void (*tap)(enum log_level level, const char *text) = atomic_load(&tap_now);
	char line[1400];
	size_t room = sizeof(line) - 1, len, text;
	va_list ap;
	int n;

	if (!log_enabled(level))
		return;
	text = (size_t)put_stamp(line, room, level);
	text += (size_t)snprintf(line + text, room - text, "%s", name_now);
	va_start(ap, fmt);
	n = vsnprintf(line + text, room - text, fmt, ap);
	va_end(ap);
	len = min_u64(text + (n > 0 ? (size_t)n : 0), room);
	for (size_t i = 0; i < len; i++)
		if (line[i] == '\n')
			line[i] = ' ';
	line[len] = '\0';
	/* Plain ASCII needs no memory here, so that running out of memory can be logged. */
	for (size_t i = text; i < len; i++)
		if (line[i] < ' ' || line[i] > '~') {
			len = text + escape_message(line + text, room - text);
			break;
		}
	if (tap != NULL)
		tap(level, line + text);
	line[len++] = '\n';
	/* ignore an error: it could only be reported on stderr itself */
	if (write(STDERR_FILENO, line, len) < 0)
		return;
}

bool log_limit_allows(struct log_limit *l, const char *what)
{
	static pthread_mutex_t mu = PTHREAD_MUTEX_INITIALIZER;
	uint64_t now_ms = clock_mono_ms();
	unsigned dropped = 0;
	bool allowed;

	(void)pthread_mutex_lock(&mu);
	if (l->since_ms == 0 || now_ms - l->since_ms >= LOG_LIMIT_MS) {
		dropped = l->dropped;
		*l = (struct log_limit){.since_ms = now_ms};
	}
	allowed = l->lines < LOG_LIMIT_LINES;
	if (allowed)
		l->lines++;
	else
		l->dropped++;
	(void)pthread_mutex_unlock(&mu);
	if (dropped > 0)
		log_warn("%u more log messages were dropped: %s", dropped, what);
	return allowed;
}
