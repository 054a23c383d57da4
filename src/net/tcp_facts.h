/* What the kernel knows about a TCP socket. */
#ifndef RFS_NET_TCP_FACTS_H
#define RFS_NET_TCP_FACTS_H

#include <stddef.h>
#include "../wire/link/facts.h"

/* Set the kernel's part of `facts`. If the kernel does not answer, that part is 0. */
void tcp_get_facts(int fd, struct link_facts *facts);
bool tcp_probes_mtu(void);       /* for link_facts.probes_mtu, which tcp_get_facts() only reads */
bool tcp_waits_for_link(int fd); /* and not only for a process that reads slowly */
/* The payload of the largest packet that the socket sends; 0: not known. */
size_t tcp_packet_bytes(int fd);

#endif
