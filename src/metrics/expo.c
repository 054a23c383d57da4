/* Writes measurements in the text format that the monitoring system Prometheus reads. */
#include "expo.h"

#include <string.h>
#include "../base/log.h"
#include "../base/text.h"

void expo_family(struct buf *b, const char *name, const char *type, const char *help)
{
	buf_printf(b, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

void expo_sample(struct buf *b, const char *name, const char *labels, uint64_t value)
{
	bool bare = labels[0] == '\0';

	buf_printf(b, "%s%s%s%s %llu\n", name, bare ? "" : "{", labels, bare ? "" : "}",
	           ull(value));
}

void expo_put_label(struct buf *labels, const char *name, const char *value)
{
	SCOPED(buf_free) struct buf shown = {};

	/* Prometheus rejects all metrics of a node if one label is not valid UTF-8. */
	text_put_printable(&shown, value, strlen(value));
	buf_printf(labels, "%s%s=\"", labels->len > 0 ? "," : "", name);
	for (size_t i = 0; i < shown.len; i++) {
		if (shown.data[i] == '"' || shown.data[i] == '\\')
			buf_put_u8(labels, '\\');
		buf_put_u8(labels, shown.data[i]);
	}
	buf_printf(labels, "\"");
}

void expo_counter(struct buf *b, const char *name, const char *help, uint64_t value)
{
	expo_family(b, name, "counter", help);
	expo_sample(b, name, "", value);
}

void expo_gauge(struct buf *b, const char *name, const char *help, uint64_t value)
{
	expo_family(b, name, "gauge", help);
	expo_sample(b, name, "", value);
}

void expo_seconds(struct buf *b, const char *name, const char *help, const struct histogram *h)
{
	uint64_t below = 0;

	expo_family(b, name, "histogram", help);
	for (unsigned i = 0; i < HISTOGRAM_CLASSES; i++) {
		below += h->in_class[i];
		buf_printf(b, "%s_bucket{le=\"%g\"} %llu\n", name,
		           (double)histogram_bounds_us[i] / 1e6, ull(below));
	}
	buf_printf(b, "%s_bucket{le=\"+Inf\"} %llu\n%s_sum %.6f\n%s_count %llu\n", name,
	           ull(h->count), name, (double)h->sum_us / 1e6, name, ull(h->count));
}
