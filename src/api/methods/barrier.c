/* Sends the reads of a barrier to this node's replica. */
#include "barrier.h"

#include <sys/param.h>

#define ID_MARK   (1ull << 63) /* distinguishes these reads from those of calls */
#define RETRY_MS  20u          /* after a refusal */
#define RESEND_MS 1000u        /* without any reply */

uint64_t barrier_enter(struct barrier *b)
{
	return b->wanted = b->sent + 1;
}

bool barrier_is_passed(const struct barrier *b, uint64_t number)
{
	return b->passed >= number;
}

void barrier_work(struct barrier *b, uint64_t now_ms)
{
	if (b->passed >= b->wanted)
		return;
	if (now_ms < b->resend_ms) {
		api_wake(b->api, b->resend_ms - now_ms);
		return;
	}
	if (b->replica == NULL)
		b->replica = replica_add_client(b->api->opts.replica, b->api, FS_RIGHT_NODE, 0,
		                                "etcd's watches");
	b->resend_ms = now_ms + RESEND_MS;
	api_send_read(b->api, b->replica, &(struct wire_request){.id = ID_MARK | ++b->sent});
}

bool barrier_take_reply(struct barrier *b, const struct wire_reply *reply)
{
	const uint64_t number = reply->id & ~ID_MARK;

	if ((reply->id & ID_MARK) == 0)
		return false;
	if (reply->result.err == 0)
		b->passed = MAX(b->passed, number);
	if (number == b->sent)
		b->resend_ms = reply->result.err == 0 ? 0 : clock_mono_ms() + RETRY_MS;
	api_wake(b->api, 0);
	return true;
}

void barrier_close(struct barrier *b)
{
	if (b->replica != NULL)
		replica_lost_client(b->replica);
}
