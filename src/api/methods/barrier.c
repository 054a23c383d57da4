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

static void send_read(struct barrier *b)
{
	struct replica *r = b->api->opts.replica;
	struct wire_request request = {
	        .id = ID_MARK | ++b->sent, .in_process = true, .op.kind = FS_OP_ETCD_READ};
	struct buf steps = {0};

	etcd_step_put(&steps, &(struct etcd_step){.kind = ETCD_TXN});
	request.op.etcd.steps = steps.data;
	request.op.etcd.steps_len = (uint32_t)steps.len;
	if (b->replica == NULL)
		b->replica = replica_add_client(r, b->api, FS_RIGHT_NODE, 0, "etcd's watches");
	replica_set_time(r, clock_mono_ns(), clock_real_ns());
	(void)replica_receive_request(
	        b->replica, &(struct wire_message){.type = FRAME_REQUEST, .request = &request},
	        NULL);
	buf_free(&steps);
	api_wake(b->api, 0);
}

void barrier_work(struct barrier *b, uint64_t now_ms)
{
	if (b->passed >= b->wanted)
		return;
	if (now_ms >= b->resend_ms) {
		b->resend_ms = now_ms + RESEND_MS;
		send_read(b);
	} else {
		api_wake(b->api, b->resend_ms - now_ms);
	}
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
