/* Writes metrics in Prometheus' text format, version 0.0.4. */
#ifndef RFS_METRICS_EXPO_H
#define RFS_METRICS_EXPO_H

#include <stdint.h>
#include "../base/buf.h"
#include "histogram.h"

#define EXPO_CONTENT_TYPE "text/plain; version=0.0.4; charset=utf-8"

/* Begin a metric: write "# HELP" and "# TYPE". Its samples must follow. `type`: "counter", "gauge"
 * or "histogram". */
void expo_family(struct buf *b, const char *name, const char *type, const char *help);
/* Write one sample of a metric. `labels`: the text between the braces, or "". */
void expo_sample(struct buf *b, const char *name, const char *labels, uint64_t value);
/* Append the label name="value" to `labels`, after a comma unless it is the first. `value` may contain any byte, and
 * Prometheus shows it as text_put_printable() writes it. A NUL follows, as after buf_printf(). */
void expo_put_label(struct buf *labels, const char *name, const char *value);

/* Write a metric with one sample and without labels. expo_seconds() writes a histogram. */
void expo_counter(struct buf *b, const char *name, const char *help, uint64_t value);
void expo_gauge(struct buf *b, const char *name, const char *help, uint64_t value);
void expo_seconds(struct buf *b, const char *name, const char *help, const struct histogram *h);

#endif
