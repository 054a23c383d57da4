/* Measures an outage: the time in which the client has waited for the leader without getting any answer. Time in which
 * the process was frozen shows nothing about the cluster, so the measurement begins again afterwards. */
#ifndef RFS_CLIENT_SILENCE_H
#define RFS_CLIENT_SILENCE_H

#include <stdint.h>

/* All zeros: the leader has never answered. */
struct silence {
	bool has_answered;
	bool is_waiting; /* a request was made after the last answer */
	uint64_t waiting_since_ms;
	uint64_t turn_due_ms; /* when the process must run again; 0: it need not */
};

void silence_note_request(struct silence *s, uint64_t now_ms);
void silence_note_answer(struct silence *s);
/* The client has had a turn, and expects the next one at `due_ms`; UINT64_MAX: at no particular time. */
void silence_note_turn(struct silence *s, uint64_t now_ms, uint64_t due_ms);
/* Continue the measurement of another process, whose leader has answered, and was then silent for `silent_ms`. */
void silence_inherit(struct silence *s, uint64_t now_ms, uint64_t silent_ms);

/* See client_outage_ms(). */
uint64_t silence_ms(const struct silence *s, uint64_t now_ms);

#endif
