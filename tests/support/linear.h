/* Checks whether the requests and answers of all clients for one key are linearizable. The
 * algorithm is that of Wing and Gong ("Testing and Verifying Concurrent Objects", 1993), with the
 * cache of Lowe ("Testing for Linearizability", 2017).
 *
 * The key is a file whose contents are a sequence of numbers. Clients replace the whole file, with
 * or without a condition, append to it, or read all of it. The checker represents the contents by a
 * hash. A change that got no answer may take effect at any time after its request, or never. */
#ifndef RFS_SIM_LINEAR_H
#define RFS_SIM_LINEAR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum linear_kind {
	LINEAR_REPLACE,
	LINEAR_APPEND,
	LINEAR_READ,
	LINEAR_SWAP, /* replace the contents, but only if they are equal to `expected` */
};

#define LINEAR_NEVER UINT64_MAX

struct linear_op {
	enum linear_kind kind;
	unsigned client;
	/* Time of the request and of its answer; LINEAR_NEVER if there was no answer. The caller of
	 * linear_check() must leave out reads without an answer. */
	uint64_t called, answered;
	/* the first number that the operation writes; for LINEAR_READ: a hash of the numbers that
	 * it read */
	uint64_t value;
	uint64_t place;    /* LINEAR_APPEND with an answer: how many numbers the file had before */
	uint64_t expected; /* LINEAR_SWAP: replace the contents only if they have this hash */
	bool refused;
	/* how many numbers the operation writes after `value`; see linear_number() */
	uint64_t more;
	/* Operations whose order is known have the turns 1, 2, 3 and so on. All others have 0. */
	size_t turn;
};

struct linear_state {
	uint64_t hash, count;
};

/* Returns the state of a file after one more number was appended. The state of the empty file is
 * {0, 0}. */
struct linear_state linear_fold(struct linear_state s, uint64_t value);

/* Returns number `i` of those that one operation writes to a file. Number 0 is `value` itself. */
static inline uint64_t linear_number(uint64_t value, uint64_t i)
{
	return value + (i << 32);
}

/* Returns the state of a file after all numbers of an operation were appended. */
struct linear_state linear_fold_all(struct linear_state s, uint64_t value, uint64_t more);

/* Returns true if the operations are linearizable, beginning with an empty file. Changes the order
 * of `ops`. */
bool linear_check(struct linear_op *ops, size_t n);

#endif
