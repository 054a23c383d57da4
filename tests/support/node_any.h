/* Turns arbitrary bytes into frames, and sends them to a running node. The fuzzer fuzz_node uses
 * this, and so does the unit test that repeats the inputs which the fuzzer has found.
 *
 * A cluster of one node runs in this process, with its data in a temporary directory. A hostile
 * client sends the frames: they are well formed, but have arbitrary contents and any order.
 * Meanwhile a second client writes and reads a key. It must get correct answers, in order and in
 * time.
 *
 * If the low three bits of the first byte are 7, the hostile client claims to be a node, which a
 * cluster without TLS believes. It can then become the leader, so that the cluster stops working.
 * But no message may make the process fail an assertion. */
#ifndef RFS_TESTS_SUPPORT_NODE_ANY_H
#define RFS_TESTS_SUPPORT_NODE_ANY_H

#include <stddef.h>
#include <stdint.h>
#include "../../src/model/op.h"

/* Turn these bytes into frames, and send them as the hostile client. Aborts if the node fails, or
 * if the second client gets a wrong or late answer. Most calls use the same node; from time to
 * time, a new one replaces it. */
void node_any(const uint8_t *data, size_t size);
/* Execute an operation as the second client, which is not hostile, and return the node's answer.
 * Changes use the session of this client. */
struct fs_result node_any_call(const struct fs_op *op);
void node_any_end(void); /* stop the node that was tested, and remove its data directory */

#endif
