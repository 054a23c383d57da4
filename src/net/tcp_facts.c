/* Reads the socket option TCP_INFO. This file includes <linux/tcp.h>, because glibc's struct tcp_info lacks the newer
 * fields. It must not include libuv, because libuv includes glibc's <netinet/tcp.h>, and the two headers conflict. */
#include "tcp_facts.h"

#include <fcntl.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../base/files.h"

/* A receiver may delay its ACKs by up to 200 ms, which inflates TCP's mean round-trip time. So if the mean is below
 * DELAYED_ACK_US, tcp_get_facts() reports the minimum round-trip time instead of the mean. */
#define DELAYED_ACK_US 250000u
/* net.ipv4.tcp_retries1: the kernel tries smaller packets after this many retransmissions. */
#define MTU_RETRIES   3u
#define MSS_BYTES_MIN 536u /* every link can carry a segment of this size */

static struct tcp_info read_info(int fd)
{
	struct tcp_info info = {0};
	socklen_t len = sizeof(info);

	(void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len);
	return info;
}

void tcp_get_facts(int fd, struct link_facts *facts)
{
	const struct tcp_info i = read_info(fd);
	/* Detect whether this host's own firewall drops the outgoing packets, and treat that as packet loss. TCP counts
	 * no retransmissions for such packets. The symptom is that TCP sends zero-window probes although the receiver's
	 * window is open. */
	const bool cannot_send =
	        i.tcpi_probes > 0 && i.tcpi_notsent_bytes > 0 && i.tcpi_snd_wnd >= i.tcpi_snd_mss;
	const bool has_least = i.tcpi_rtt < DELAYED_ACK_US && i.tcpi_min_rtt < i.tcpi_rtt;
	const bool misses_much =
	        i.tcpi_bytes_sent - i.tcpi_bytes_retrans > i.tcpi_bytes_acked + MSS_BYTES_MIN;

	facts->is_retransmitting = i.tcpi_retransmits > 0 || i.tcpi_lost > 0 || cannot_send;
	facts->will_shrink_packets = facts->probes_mtu && facts->is_retransmitting && misses_much &&
	                             i.tcpi_retransmits <= MTU_RETRIES;
	facts->has_had_gap = i.tcpi_rcv_ooopack > 0;
	facts->acked_bytes = i.tcpi_bytes_acked;
	facts->packets = i.tcpi_data_segs_out;
	facts->lost_packets = i.tcpi_total_retrans - i.tcpi_dsack_dups;
	facts->round_trip_ms = (has_least ? i.tcpi_min_rtt : i.tcpi_rtt) / 1000;
}

bool tcp_probes_mtu(void)
{
	SCOPED(files_close)
	const int fd = open("/proc/sys/net/ipv4/tcp_mtu_probing", O_RDONLY | O_CLOEXEC);
	char digit;

	if (fd < 0)
		return false;
	return read(fd, &digit, 1) == 1 && digit != '0';
}

bool tcp_waits_for_link(int fd)
{
	return read_info(fd).tcpi_unacked > 1;
}

size_t tcp_packet_bytes(int fd)
{
	return read_info(fd).tcpi_snd_mss;
}
