/* After a takeover or recovery, the cluster may be split into two groups of nodes, called *sides*
 * (docs/internals/splits.md). This module exchanges *reports*, in which a node describes itself and its side, with the
 * nodes of the other side. It passes the received reports to ledger.h and fencing.h. */
#ifndef RFS_REPLICA_ENVOY_H
#define RFS_REPLICA_ENVOY_H

#include "../members/addresses.h"
#include "fencing.h"

struct envoy;

struct envoy *envoy_new(struct core *core, struct addresses *addresses, struct ledger *ledger,
                        struct fencing *fencing, struct cloned_sides *cloned_sides);
void envoy_free(struct envoy *e);

/* Call this in each turn of the event loop. It sends this node's split report periodically, or immediately if
 * `has_news` is set. */
void envoy_work(struct envoy *e, bool has_news);
/* Also send this node's next split report to `address`. Call this if a handshake shows that the node at `address` has
 * been through a takeover or recovery that this node missed. */
void envoy_add_contact(struct envoy *e, const char *address);

/* envoy_answer() handles an incoming report, and appends the reply to `out`; see replica_answer_split().
 * envoy_take_answer() handles the reply to a report that this node sent to `address`. */
void envoy_answer(struct envoy *e, const struct wire_split *m, const char *caller_key,
                  struct buf *out);
void envoy_take_answer(struct envoy *e, const char *address, const struct wire_split *m);

#endif
