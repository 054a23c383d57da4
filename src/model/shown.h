/* Sizes, dates and keys as messages show them. */
#ifndef RFS_MODEL_SHOWN_H
#define RFS_MODEL_SHOWN_H

#include <stdint.h>

/* A formatted size such as "1.5 MiB". It is returned by value, so that callers can write shown_size(bytes).text. */
struct shown_size {
	char text[32];
};
struct shown_size shown_size(uint64_t bytes);

/* A formatted date. It is returned by value, so that callers can write shown_date(at_s).text. */
struct shown_date {
	char text[32];
};
struct shown_date shown_date(int64_t at_s); /* "2026-11-20T12:00:00Z" */
struct shown_date
shown_local_date(int64_t date_ns); /* "2026-12-24 18:03:11" in the local time zone */

/* Returns `key`, or "/" for the top directory, whose key is empty. */
static inline const char *shown_key(const char *key)
{
	return key[0] != '\0' ? key : "/";
}

#endif
