/* What is known about one connection at one moment. The files of this folder make raftfs work on poor links, without
 * I/O. docs/internals/links.md explains the design.
 *
 *   pacer.h     sends frames in pieces, no faster than the other end receives them
 *   backlog.h   the frames that wait for the link, and which of them goes next
 *   window.h    how many bytes may be on their way
 *   quality.h   judges a link by these facts, and remembers its faults */
#ifndef RFS_WIRE_LINK_FACTS_H
#define RFS_WIRE_LINK_FACTS_H

#include <stdbool.h>
#include <stdint.h>

/* A *probe* is a mark (window.h) that fills a packet. If the link drops such packets, nothing after it arrives. */
enum link_probe {
	LINK_PROBE_ONE_WAY,
	LINK_PROBE_BOTH_WAYS, /* the receipt is as large */
	LINK_PROBE_SPEED, /* an empty mark goes first; the difference of the two times shows the speed */
};

/* All counters begin at 0 with each connection. */
struct link_facts {
	uint64_t connection; /* a number that tells connections apart; 0: there is none now */
	int end_code;        /* the error with which the previous connection has ended, or 0 */
	uint64_t run;        /* the process at the other end (wire_hello.run); 0: not known */
	bool is_accepted;    /* the other host's kernel has accepted the connection */
	bool is_proven; /* the hellos have crossed, and so has the first probe, if there was one */

	/* From the kernel. These show faults of the network, and never those of a process. */
	bool is_retransmitting; /* a packet from here is missing at the other end */
	bool has_had_gap;       /* a packet from the other end was missing here */
	uint64_t acked_bytes;
	uint32_t packets, lost_packets; /* sent from here */
	uint32_t round_trip_ms;
	/* With net.ipv4.tcp_mtu_probing, the kernel tries smaller packets when a large one stays missing. */
	bool probes_mtu;
	bool will_shrink_packets; /* it is about to do so */

	/* From the pacer. */
	uint64_t moved_bytes; /* have crossed in either direction while more were waiting */
	uint64_t queued_bytes, queued_ms; /* those of them that have met a queue, and their time */
	uint32_t idle_kbit_s;             /* the latest result of LINK_PROBE_SPEED; 0: none */
	uint64_t reports;                 /* calls of pacer_report_progress() at the other end */
};

#endif
