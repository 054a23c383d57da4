/* Asks the kernel whether an IP address belongs to this machine. A successful bind() does not show that: with
 * ip_nonlocal_bind, which hosts with keepalived or HAProxy set, a socket can be bound to any address. */
#ifndef RFS_BASE_LOCAL_ADDRESS_H
#define RFS_BASE_LOCAL_ADDRESS_H

#include <stdbool.h>
#include <sys/socket.h>

/* Whether no interface has `address`, and no route delivers it to this machine. Returns false for 0.0.0.0 and ::, and
 * if this process may not ask the kernel. Sends no packet. */
bool local_address_is_foreign(const struct sockaddr *address);

#endif
