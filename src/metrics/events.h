/* Keeps the latest log messages of this process for the node's web page, except debug messages. If
 * a message equals one of the latest ones, only that one's count increases. So a repeated message
 * does not replace older ones. Any thread may log. */
#ifndef RFS_METRICS_EVENTS_H
#define RFS_METRICS_EVENTS_H

#include <stdint.h>
#include "../base/log.h"

#define EVENTS_KEPT    200u
#define EVENT_TEXT_MAX 240u

struct event {
	uint64_t id;    /* newer messages have higher ids; a repeated one keeps its id */
	uint64_t at_ms; /* when the message was last logged, in ms since 1970 */
	uint32_t times;
	enum log_level level;
	char text[EVENT_TEXT_MAX];
};

/* Start to collect log messages. `only_of_nodes`: only those about nodes, elections and disks; the
 * others may name clients and keys. */
void events_listen(bool only_of_nodes);
/* Call `each` for the messages logged after `after_ms`, by rising id. `each` must not log. */
void events_each(uint64_t after_ms, void (*each)(void *ctx, const struct event *e), void *ctx);

#endif
