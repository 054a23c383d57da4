/* Suppresses repeated log messages about one remote host. For example, a load balancer's health check fails the TLS
 * handshake in the same way every few seconds. */
#ifndef RFS_BASE_LOG_REPEATS_H
#define RFS_BASE_LOG_REPEATS_H

#include <stdint.h>

/* The most (host, cause) pairs that are remembered. If the table is full, a new pair replaces the oldest. */
#define LOG_REPEATS_MAX 64u
/* After a message is logged, messages with the same host and cause are suppressed for this long. */
#define LOG_REPEATS_MS 600000u

/* The (host, cause) pairs that were logged recently. A zeroed struct is empty. */
struct log_repeats {
	struct log_repeat {
		uint64_t hash, until_ms;
	} at[LOG_REPEATS_MAX];
};

/* Whether a message with this host and cause was recorded with log_repeats_add() in the last LOG_REPEATS_MS. */
bool log_repeats_has(const struct log_repeats *r, const char *host, const char *cause,
                     uint64_t now_ms);
/* Record that a message with this host and cause was logged. */
void log_repeats_add(struct log_repeats *r, const char *host, const char *cause, uint64_t now_ms);

#endif
