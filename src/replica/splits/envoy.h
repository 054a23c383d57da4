/* Exchanges reports with the nodes of the other side of a split, and passes them to ledger.h and fencing.h. */
#ifndef RFS_REPLICA_ENVOY_H
#define RFS_REPLICA_ENVOY_H

#include "../members/addresses.h"
#include "fencing.h"

struct envoy;

struct envoy *envoy_new(struct core *core, struct addresses *addresses, struct ledger *ledger,
                        struct fencing *fencing);
void envoy_free(struct envoy *e);

/* Call this in each turn. With `has_news`, the reports are sent at once. */
void envoy_work(struct envoy *e, bool has_news);
/* A node of another epoch has answered a hello at `address`. */
void envoy_add_contact(struct envoy *e, const char *address);

/* See replica_answer_split() and replica_take_split(). */
void envoy_answer(struct envoy *e, const struct wire_split *m, const char *caller_key,
                  struct buf *out);
void envoy_take_answer(struct envoy *e, const char *address, const struct wire_split *m);

#endif
