/* Lets the changes of many busy clients share one disk sync. */
#include "batching.h"

#define EXPECTED_MIN 8u /* with fewer changes in progress, the leader never waits for more */
/* A batch of this size is proposed at once. Larger batches would leave processors and disks idle. */
#define FULL_CHANGES 64u
#define FULL_BYTES   (128u << 10)

static bool expects_more(const struct batching *b, const struct batching_load *load)
{
	return b->expected >= EXPECTED_MIN && load->queued < b->expected &&
	       load->queued < FULL_CHANGES && load->queued_bytes < FULL_BYTES;
}

uint64_t batching_wait_until(struct batching *b, const struct batching_load *load, uint64_t now_ns)
{
	uint64_t in_progress = load->queued + load->proposed, since_ns = load->queued_ns;

	/* If all clients have got their replies some time ago, do not wait for their next changes. */
	if (load->proposed == 0 && load->applied_ns < since_ns)
		since_ns = load->applied_ns;
	if (in_progress > b->expected)
		b->expected = in_progress;
	if (expects_more(b, load) && now_ns < since_ns + BATCHING_WAIT_NS)
		return since_ns + BATCHING_WAIT_NS;
	b->expected = in_progress;
	return 0;
}
