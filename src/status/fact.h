/* A *fact* is one status value, together with its name in each output: raftctl, the web page and the metrics. facts.h
 * declares the tables of facts, and the functions here write such a table to an output. */
#ifndef RFS_STATUS_FACT_H
#define RFS_STATUS_FACT_H

#include <jansson.h>
#include <stdint.h>
#include "../base/buf.h"

enum fact_type {
	FACT_NUMBER,
	FACT_FLAG,
	FACT_DATE, /* seconds since 1970; JSON shows it as "2026-11-20T12:00:00Z" */
	/* Stored in milliseconds. All outputs show seconds; a metric rounds up to whole seconds. */
	FACT_DURATION,
	/* Stored in microseconds. The metric for such a value shows seconds, and cannot have labels. */
	FACT_MICROSECONDS,
	FACT_TEXT,
	/* Like FACT_TEXT. The two types differ only if the text is not valid UTF-8, and fact_output.set_text()
	 * therefore writes it to the JSON member NAME_base64 instead of NAME. With FACT_MESSAGE, NAME is then null.
	 * With FACT_TEXT, NAME is absent. */
	FACT_MESSAGE,
	FACT_LIST, /* a JSON array; a metric shows its length */
};

/* The value of a fact. `text` and `list` are borrowed, not copied. */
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

/* A status value with its name in each output. If a name is NULL, that output omits the value. A released name must
 * never change (docs/guide/upgrades.md). */
struct fact {
	struct fact_value value;
	const char *ctl;  /* name in raftctl's JSON and tables; "a.b" is member b of the object a */
	const char *page; /* name in /api/status, which the web page reads */
	const char *overview; /* name in the part of /api/status that describes all nodes */
	/* Name of the metric: a counter if it ends with _total, otherwise a gauge. */
	const char *metric;
	const char *help; /* the metric's description */
	/* If true, raftctl shows null instead of the value. The other outputs still show the value. */
	bool is_null;
	bool is_absent; /* no output shows the fact */
};

enum fact_target { FACTS_FOR_CTL, FACTS_FOR_PAGE, FACTS_FOR_OVERVIEW, FACTS_FOR_METRICS };

struct fact_output {
	enum fact_target target;
	/* These three fields are used only with FACTS_FOR_METRICS. To write a metric with labels, call facts_put()
	 * several times. First call it with `is_heading` set, which writes only the HELP and TYPE lines. Then call it
	 * once for each sample, with `labels` set. */
	struct buf *text;
	const char *labels;
	bool is_heading;
	/* These two fields are used with all targets except FACTS_FOR_METRICS. set_text() adds a string to a JSON
	 * object, and decides how to represent invalid UTF-8. */
	json_t *object;
	void (*set_text)(json_t *object, const char *name, const void *text, size_t n);
};

/* Write `n` status values to `out`, in order. In JSON, the name "a.b" means member b of the object "a". If "a" was
 * written as null before, an object replaces that null. */
void facts_put(const struct fact_output *out, const struct fact *facts, size_t n);
#define FACTS_PUT(out, table) facts_put(out, table, sizeof(table) / sizeof((table)[0]))

/* Returns an output that writes into the JSON object at `path`, such as "a.b". Creates that object if it is missing or
 * null. `out` must not be an output for metrics. */
struct fact_output fact_output_in(const struct fact_output *out, const char *path);

#endif
