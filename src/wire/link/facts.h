/* The measurements of one connection at one moment. The files in this directory make raftfs work on degraded links, and
 * do no I/O. docs/internals/consensus.md explains the design.
 *
 *   pacer.h    sends frames in pieces, no faster than the other end receives them
 *   backlog.h  queues the unsent frames, and chooses which one to send next
 *   window.h   decides how many bytes may be in flight
 *   quality.h  detects the faults of a link from these measurements, and remembers them */
#ifndef RFS_WIRE_LINK_FACTS_H
#define RFS_WIRE_LINK_FACTS_H

#include <stdint.h>

/* A *probe* is a frame that tests the link. It asks the other end for an acknowledgement, and is padded to fill a
 * packet. If the link drops large packets (an MTU black hole), the probe is lost, and TCP delivers nothing that was
 * sent after it. */
enum link_probe {
	LINK_PROBE_ONE_WAY,
	LINK_PROBE_BOTH_WAYS, /* the acknowledgement is padded too, to test the return path */
	/* Measures the link's speed by comparing the round-trip times of an empty frame and a padded one. */
	LINK_PROBE_SPEED,
};

/* All counters restart at 0 with each new connection. */
struct link_facts {
	uint64_t connection; /* a unique number for each connection; 0: not connected */
	int end_code;        /* the error that ended the previous connection, or 0 */
	uint64_t run; /* random id of the process at the other end (wire_hello.run); 0: unknown */
	bool is_accepted; /* the other host's kernel has accepted the connection */
	/* The connection is known to work: both ends have exchanged their hello messages. If probes with full-size
	 * packets were sent (enum link_probe), the first one was also acknowledged. */
	bool is_proven;

	/* The following fields come from the kernel's TCP statistics. A hung process at the other end does not affect
	 * them, so they show only faults of the network. */
	bool is_retransmitting; /* a packet from this host has not reached the other end */
	bool has_had_gap; /* this host has received packets out of order, which suggests a loss */
	uint64_t acked_bytes;
	/* Packets that this host sent, and how many of them were lost. */
	uint32_t packets, lost_packets;
	uint32_t round_trip_ms;
	/* net.ipv4.tcp_mtu_probing is enabled, so the kernel tries smaller packets if a large one keeps getting
	 * lost. */
	bool probes_mtu;
	bool will_shrink_packets; /* the kernel is about to try smaller packets */

	/* The remaining fields are set by pacer_get_facts() (pacer.h). */
	/* Bytes that were sent or received while their sender had more data waiting to be sent. */
	uint64_t moved_bytes;
	/* The part of `moved_bytes` that crossed a saturated link, and how long that took. */
	uint64_t queued_bytes, queued_ms;
	/* The link's speed as last measured with LINK_PROBE_SPEED; 0: not measured. */
	uint32_t idle_kbit_s;
	uint64_t
	        reports; /* the number of progress reports received from the other end (pacer_report_progress()) */
};

#endif
