/* Shares a fixed amount of memory among the connections. Work that needs memory waits for room, and
 * the connections take turns. Memory is taken away only from a client that has stalled, and only
 * while other work waits for it. Initialize the private fields with zeros. */
#ifndef RFS_API_BUDGET_H
#define RFS_API_BUDGET_H

#include <stddef.h>
#include <stdint.h>
#include "shell.h"

/* The size up to which a request or an answer is small, and never waits for the memory of others. */
#define BUDGET_FREE_BYTES 16384u
#define BUDGET_STALLED_MS 5000u

/* The limits apply before work begins, so the work that begins last can exceed them. The largest
 * share does not count for `shared_bytes` and `room_bytes`: one slow client makes no other wait. */
struct budget {
	size_t free_bytes;    /* a share of at most this size is not counted */
	size_t account_bytes; /* of one connection */
	size_t shared_bytes;  /* above this, only connections without a share get room */
	size_t room_bytes;    /* above this, all connections wait */
	const struct api_shell *shell;

	/* private */
	size_t bytes;
	struct budget_share *shares;    /* sorted by progress_ms */
	struct budget_account *waiting; /* in the order of their turns */
	uint64_t evicted_ms;
	bool prefers_newest;
};

/* What became of the last share of an account. */
enum budget_record { BUDGET_NO_RECORD, BUDGET_HAS_FINISHED, BUDGET_HAS_STALLED };

/* What one connection has of a budget. It must outlive its shares and its waiters. */
struct budget_account {
	struct budget *budget;

	/* private */
	size_t bytes;
	uint64_t progress_ms; /* while one share makes progress, the others have not stalled */
	uint64_t accepted_ms; /* the last budget_note_progress() */
	enum budget_record record;
	struct budget_waiter *waiters; /* oldest first */
	struct budget_account *prev, *next;
};

/* A share: the memory of one request, one answer, or the send queue of one connection. */
struct budget_share {
	void (*evict)(void *ctx); /* must cause the memory to be freed; NULL: never evict */
	void *ctx;
	struct budget_account *account; /* may be NULL; change it only while `bytes` is 0 */

	/* private */
	size_t bytes;
	uint64_t progress_ms;
	struct budget_share *prev, *next;
};

struct budget_waiter {
	void *ctx;

	/* private */
	struct budget_account *account; /* NULL: it does not wait */
	struct budget_waiter *prev, *next;
};

/* Record that `s` now uses `bytes` of memory and has made progress, so `s` is evicted last.
 * Call this with 0 bytes before freeing `s`. */
void budget_set(struct budget *b, struct budget_share *s, size_t bytes);
/* The same, but a share that does not shrink has made progress only if `is_progress` is set. */
void budget_update(struct budget *b, struct budget_share *s, size_t bytes, bool is_progress);
/* Record that the account's client has accepted bytes, although no share shows that yet. */
void budget_note_progress(struct budget_account *a);

/* Whether the account may get a further share without waiting. */
bool budget_has_room(const struct budget_account *a);
/* Both functions may be repeated. */
void budget_wait(struct budget_account *a, struct budget_waiter *w);
void budget_stop_waiting(struct budget_waiter *w);
/* End the wait whose turn it is, and return its context; NULL: there is no room for any. The caller
 * must count the new share before it calls this again. May evict shares that have stalled. */
void *budget_take_turn(struct budget *b);

/* For work that does not wait in turns, but tries again: like budget_has_room(), but first evict
 * shares that have stalled. An account that has shares evicts only its own, and none while its
 * connection is merely slow. */
bool budget_make_room(struct budget_account *a);
/* Evict shares, also those that make progress, until at most `bytes_max` are in use. */
void budget_enforce(struct budget *b, size_t bytes_max);

#endif
