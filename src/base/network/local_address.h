/* Asks the kernel whether an IP address belongs to this machine. A successful bind() does not prove that: hosts with
 * keepalived or HAProxy often set ip_nonlocal_bind, which lets a socket bind to any address. */
#ifndef RFS_BASE_LOCAL_ADDRESS_H
#define RFS_BASE_LOCAL_ADDRESS_H

#include <sys/socket.h>

/* Returns true if `address` does not belong to this machine: no interface has it, and no local route covers it. Returns
 * false for the wildcard addresses (0.0.0.0 and ::). Also returns false if this process is not allowed to query the
 * kernel. Sends no packet. */
bool local_address_is_foreign(const struct sockaddr *address);

#endif
