/* Finds nodes that have a new address, and records the new address in the log.
 *
 * An address is only a hint where to connect. The hello shows which node has answered, so a wrong or old address
 * costs time, but cannot harm Raft. While this node is not connected to another one, it tries all addresses that
 * it knows for it, in turn (enum source in addresses.c). That needs no leader. Nodes also report to each other
 * where they have reached the others, so all nodes find each other if each one can find any other.
 *
 * The leader records only an address that a node has announced for itself. So an old cluster file
 * on another host cannot move a node back. */
#ifndef RFS_REPLICA_ADDRESSES_H
#define RFS_REPLICA_ADDRESSES_H

#include "members.h"

struct addresses;

struct addresses *addresses_new(struct core *core, struct incarnations *incarnations,
                                struct members *members);
void addresses_free(struct addresses *as);

/* These implement the functions of replica.h that have similar names. */
void addresses_set_own(struct addresses *as, const char *address, bool is_configured);
void addresses_add_listed(struct addresses *as, raft_id id, const char *address);
bool addresses_take_hello(struct addresses *as, raft_id id, uint64_t incarnation,
                          const char *address);
const char *addresses_next(struct addresses *as, raft_id id);
bool addresses_has_untried(struct addresses *as, raft_id id);
void addresses_reached(struct addresses *as, raft_id id);
void addresses_lost(struct addresses *as, raft_id id);
/* The last hello of node `id` came from a clone. */
void addresses_forget_announced(struct addresses *as, raft_id id);

void addresses_receive(struct addresses *as, raft_id from, uint64_t incarnation,
                       const struct wire_addresses *m);
/* In each turn: send the addresses to the other nodes, if that is due. */
void addresses_share(struct addresses *as);
/* In each turn of a leader: propose a configuration with the new addresses, if there are any. */
void addresses_record(struct addresses *as);
/* The present address of a node, even if the log lacks it. Borrowed until the next event. */
const char *addresses_of(const struct addresses *as, raft_id id);

#endif
