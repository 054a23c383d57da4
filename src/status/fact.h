/* A *fact* is one value of the status, with its name in each output. facts.h has the tables of facts, and this file
 * writes such a table to an output. */
#ifndef RFS_STATUS_FACT_H
#define RFS_STATUS_FACT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include "../base/buf.h"

enum fact_type {
	FACT_NUMBER,
	FACT_FLAG,
	FACT_DATE,     /* in seconds since 1970; JSON has "2026-11-20T12:00:00Z" */
	FACT_DURATION, /* in milliseconds; all outputs have seconds, and a metric is rounded up */
	FACT_MICROSECONDS, /* a metric has seconds, and no labels */
	FACT_TEXT,
	FACT_MESSAGE, /* a text whose member is null if set_text() adds it under another name */
	FACT_LIST,    /* a JSON array; a metric has its length */
};

/* Borrows the text or the list. */
struct fact_value {
	enum fact_type type;
	uint64_t number;
	const char *text;
	json_t *list;
};

struct fact_value fact_number(uint64_t number);
struct fact_value fact_flag(bool flag);
struct fact_value fact_date(uint64_t date_s);
struct fact_value fact_duration(uint64_t ms);
struct fact_value fact_microseconds(uint64_t us);
struct fact_value fact_text(const char *text);
struct fact_value fact_message(const char *text);
struct fact_value fact_list(json_t *list);

/* An output omits a fact that has no name for it. A released name never changes (docs/reference/promises.md). */
struct fact {
	struct fact_value value;
	const char *ctl;      /* in raftctl's JSON and tables; "a.b" is member b of the object a */
	const char *page;     /* in /api/status, which the page reads */
	const char *overview; /* in the part of /api/status that describes all nodes */
	const char *metric;   /* a gauge, or a counter if the name ends with _total */
	const char *help;     /* the metric's description */
	bool is_null;         /* raftctl shows null; the other outputs still show the value */
	bool is_absent;       /* no output shows the fact */
};

enum fact_target { FACTS_FOR_CTL, FACTS_FOR_PAGE, FACTS_FOR_OVERVIEW, FACTS_FOR_METRICS };

struct fact_output {
	enum fact_target target;
	/* For the metrics. With `labels`, only samples are written, so the caller first passes the same facts with
	 * `is_heading`. */
	struct buf *text;
	const char *labels;
	bool is_heading;
	/* For the other targets. set_text() decides what becomes of a text that is not UTF-8. */
	json_t *object;
	void (*set_text)(json_t *object, const char *name, const void *text, size_t n);
};

/* Write `n` facts in their order. A fact named "a.b" turns an earlier null named "a" into an object. */
void facts_put(const struct fact_output *out, const struct fact *facts, size_t n);
#define FACTS_PUT(out, table) facts_put(out, table, sizeof(table) / sizeof((table)[0]))

/* Returns an output that writes into the JSON object at `path`, such as "a.b". Creates that object if it is missing or
 * null. Not for the metrics. */
struct fact_output fact_output_in(const struct fact_output *out, const char *path);

#endif
