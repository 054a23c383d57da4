/* Turns arbitrary bytes into operations, for the fuzzers of the state machine and of a node. Most
 * operations are plausible: they use a few inodes, names and sessions, and sizes near the limits.
 */
#ifndef RFS_TESTS_SUPPORT_ANY_OP_H
#define RFS_TESTS_SUPPORT_ANY_OP_H

#include <stddef.h>
#include <stdint.h>
#include "../../src/base/buf.h"
#include "../../src/model/op_table.h"

#define ANY_SESSIONS     4u
#define ANY_RECORD_BYTES 48u /* bytes of input from which one log entry or one frame is made */

/* Whether this program can execute operations of this kind. FS_OP_NONE is not such a kind. */
static inline bool fs_op_is_known(enum fs_op_kind kind)
{
	return fs_op_row(kind)->version != UINT32_MAX;
}

/* Input of a fuzzer that has not been used yet. After its end, all bytes read as zero. */
struct any_input {
	const uint8_t *p;
	size_t left;
};

uint32_t any_byte(struct any_input *in);
uint32_t any_u16(struct any_input *in);
uint64_t any_number(struct any_input *in); /* a small number, or one near a limit */
/* Any change or any read of the table of operations; rarely a number that is no operation.
 *
 * The number of a change always selects this change, and the distance of a read from FS_OP_LOOKUP
 * selects this read. Other bytes change their meaning when an operation is added, so the inputs in
 * tests/fuzz/corpus/ must not use them. */
enum fs_op_kind any_kind(struct any_input *in, bool changes);

/* One of two certificates that the rules of any_op() can name; half of the time as an admin. */
struct fs_caller any_caller(uint64_t number);

struct any_client {
	uint64_t session, seq;
};

/* Inode numbers, tokens and sessions from the results of earlier operations. Later operations use
 * them. */
struct any_known {
	struct any_client clients[ANY_SESSIONS];
	unsigned next_client;
	uint64_t dirs[8], files[16]; /* dirs[0] is the root */
	uint64_t tokens[4], versions[4];
	unsigned next_dir, next_file, next_token, next_version;
	bool has_only_paths; /* etcd's requests must fit protocol version 1 */
	struct buf data;     /* the data of the last operation */
};

/* Make an operation of the given kind from the input. The names and data in it are valid until the
 * next call with the same `known`. */
struct fs_op any_op(struct any_known *known, enum fs_op_kind kind, struct any_input *in);
/* Set the name or path of an operation of any kind, or its data. */
void any_set_name(struct fs_op *op, struct fs_str name);
void any_set_data(struct fs_op *op, const void *data, uint32_t len);
void any_set_number(struct fs_op *op, const struct fs_arg *arg, uint64_t number);
void any_set_string(struct fs_op *op, const struct fs_arg *arg, struct fs_str s);
void any_note_result(struct any_known *known, enum fs_op_kind kind, const struct fs_result *res);
void any_forget_session(struct any_known *known, uint64_t session); /* the session was closed */
/* Choose the session and the sequence numbers of a request. Mostly it is the next request of a
 * session, sometimes a repeated one, one with wrong numbers, or one without a session. */
void any_seq(struct any_known *known, struct any_input *in, uint64_t *session, uint64_t *seq,
             uint64_t *lowest);

/* A random operation, with only the flags that its kind supports. */
struct rng;
struct fs_op any_random_op(struct any_known *known, enum fs_op_kind kind, struct rng *rng);

/* Choose a random kind of operation, usually one that changes names or values. */
enum fs_op_kind any_random_change(struct rng *rng);

#endif
