/* Takes a file lock, keeps its session alive, and checks regularly that the lock is still held. */
#include "holder.h"

#include <errno.h>
#include "../model/etcd.h"
#include "client_priv.h"

/* The deadlines for stopping and for killing the work under the lock, in percent of the time that the session has left.
 * The rest after KILL_PERCENT is a margin for clock drift, and for the time that killing takes. */
#define STOP_PERCENT 60u
#define KILL_PERCENT 80u

#define RENEWALS 20u /* number of renewals per session timeout */
#define CHECK_MS 200u

static uint64_t now_ms(const struct holder *h)
{
	return client_exact_us(&h->client->core) / 1000;
}

static uint64_t next_renewal_ms(const struct holder *h)
{
	return h->renewal_sent_ms + client_get_opts(h->client)->session_timeout_ms / RENEWALS;
}

static uint64_t timeout_ms_of(const struct holder *h)
{
	return h->state < HOLDER_HOLDING ? h->timeout_ms : CLIENT_TIMEOUT_MS_MAX;
}

static struct client_req *submit_op(struct holder *h, struct fs_op op, client_cb cb)
{
	return client_submit(h->client, &op, timeout_ms_of(h), cb, h);
}

static void cancel_requests(struct holder *h)
{
	if (h->request != NULL && h->state == HOLDER_ASKING)
		client_abandon_lock(h->request);
	else if (h->request != NULL)
		client_cancel(h->request);
	h->request = NULL;
	client_cancel_and_clear(&h->lock_check);
	client_cancel_and_clear(&h->path_check);
	for (struct holder_renewal *r = h->renewals; r < h->renewals + HOLDER_RENEWALS_MAX; r++)
		client_cancel_and_clear(&r->request);
}

static void end_with(struct holder *h, int err)
{
	cancel_requests(h);
	h->state = HOLDER_ENDED;
	h->err = err;
	h->deadlines = (struct holder_deadlines){0};
}

/* ---- releasing ---- */

static struct fs_op unlock_op(const struct holder *h)
{
	return (struct fs_op){FS_OP_UNLOCK, .ino = h->ino, .lock_owner = h->owner};
}

static void on_unlocked(void *holder, const struct fs_result *res)
{
	struct holder *h = holder;

	h->request = NULL;
	end_with(h, res->err);
}

static void ignore_result(void *, const struct fs_result *)
{
}

/* ---- checking ---- */

static bool is_checking(const struct holder *h)
{
	return h->lock_check != NULL || h->path_check != NULL ||
	       (h->state == HOLDER_CONFIRMING && h->renewals[0].request != NULL);
}

/* Handle the result of checking that the lock is still held. Only the three errors in `is_lost` prove that it is lost.
 * -EACCES, for example, proves nothing: a client that loses access to a file keeps its locks. */
static void finish_check(struct holder *h)
{
	int err = h->lock_err != 0 ? h->lock_err : h->path_err;
	const bool is_lost = err == -ECANCELED || err == -ESTALE || err == RFS_ESESSION;

	if (is_checking(h))
		return;
	if (h->state == HOLDER_CONFIRMING && err == 0 && now_ms(h) >= h->deadlines.stop_ms)
		err = RFS_ENOQUORUM;
	if (is_lost || (h->state == HOLDER_CONFIRMING && err != 0))
		end_with(h, err);
	else if (h->state == HOLDER_RELEASING)
		h->request = submit_op(h, unlock_op(h), on_unlocked);
	else
		h->state = HOLDER_HOLDING;
}

static void on_path_checked(void *holder, const struct fs_result *res)
{
	struct holder *h = holder;
	const bool is_gone = res->err == -ENOENT || res->err == -ENOTDIR || res->err == -ELOOP;

	h->path_check = NULL;
	h->path_err = is_gone || (res->err == 0 && res->attr.ino != h->ino) ? -ESTALE : res->err;
	finish_check(h);
}

static void on_lock_checked(void *holder, const struct fs_result *res)
{
	struct holder *h = holder;

	h->lock_check = NULL;
	h->lock_err = res->err == -ENOENT ? -ECANCELED : res->err;
	if (h->lock_err == -ECANCELED && h->state != HOLDER_CONFIRMING)
		/* The lock was broken. Do not wait for the path check, whose reply needs a majority. */
		end_with(h, -ECANCELED);
	else
		finish_check(h);
}

static void begin_check(struct holder *h)
{
	const struct fs_op op = {FS_OP_LOCK_AWAIT, .ino = h->ino, .lock_owner = h->owner,
	                         .lock_token = h->token, .lock_session = h->session};

	h->check_sent_ms = now_ms(h);
	h->lock_check = submit_op(h, op, on_lock_checked);
	h->path_check = submit_op(h, (struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(h->path)},
	                          on_path_checked);
}

/* ---- renewing ---- */

static void extend_deadlines(struct holder *h, uint64_t sent_ms, uint64_t left_ms)
{
	struct holder_deadlines *d = &h->deadlines;

	d->stop_ms = max_u64(d->stop_ms, sent_ms + left_ms * STOP_PERCENT / 100);
	d->kill_ms = max_u64(d->kill_ms, sent_ms + left_ms * KILL_PERCENT / 100);
}

static bool is_before_deadline(const struct holder *h)
{
	return h->state == HOLDER_HOLDING && now_ms(h) < h->deadlines.kill_ms;
}

static void on_renewed(void *renewal, const struct fs_result *res)
{
	struct holder_renewal *r = renewal;
	struct holder *h = r->holder;

	r->request = NULL;
	if (res->err == -ESRCH || (res->err == 0 && res->value == 0)) {
		end_with(h, RFS_ESESSION);
	} else if (res->err == 0) {
		if (!r->is_held || is_before_deadline(h))
			extend_deadlines(h, r->sent_ms, res->value);
		if (h->state == HOLDER_CONFIRMING)
			finish_check(h);
	} else if (h->state == HOLDER_CONFIRMING) {
		end_with(h, res->err);
	}
}

static void begin_renewal(struct holder *h)
{
	struct fs_op op = {FS_OP_ETCD_LEASE, .lease.id = ETCD_SESSION_LEASES + h->session};
	struct holder_renewal *r = h->renewals;

	while (r->request != NULL)
		if (++r == h->renewals + HOLDER_RENEWALS_MAX)
			return;
	r->holder = h;
	r->is_held = is_before_deadline(h);
	op.flags = r->is_held ? FS_F_HELD : 0;
	r->sent_ms = h->renewal_sent_ms = now_ms(h);
	session_keep_alive_now(&h->client->session);
	r->request = client_submit(h->client, &op, timeout_ms_of(h), on_renewed, r);
}

/* Handle the reply to the LOCK request. The reply may have been delayed, so the session may be about to expire, and the
 * lock with it. Ask how much time the session has left; the answer sets the deadlines. */
static void on_granted(void *holder, const struct fs_result *res)
{
	struct holder *h = holder;

	h->request = NULL;
	if (res->err != 0) {
		end_with(h, res->err);
		return;
	}
	h->state = HOLDER_CONFIRMING;
	h->token = res->value;
	h->session = client_session(h->client);
	begin_renewal(h);
	begin_check(h);
}

/* ---- the interface ---- */

struct client_req *holder_begin(struct holder *h)
{
	const struct client_shell *shell = &h->client->core.shell;
	struct fs_op op = {FS_OP_LOCK, h->flags, .ino = h->ino, .lock.pid = h->pid};

	/* Use a new random lock owner, so that a delayed UNLOCK of an earlier holder in the same session cannot release
	 * this lock. */
	op.lock_owner = h->owner = shell->random(shell->ctx);
	h->request = submit_op(h, op, on_granted);
	return h->request;
}

bool holder_is_queued(const struct holder *h)
{
	return h->state == HOLDER_ASKING && h->request->waits_for != 0;
}

void holder_work(struct holder *h)
{
	if (h->state != HOLDER_HOLDING)
		return;
	if (client_session(h->client) != h->session) {
		end_with(h, RFS_ESESSION);
		return;
	}
	if (now_ms(h) >= next_renewal_ms(h))
		begin_renewal(h);
	if (!is_checking(h) &&
	    now_ms(h) >= h->check_sent_ms + CHECK_MS + client_slack_ms(h->client))
		begin_check(h);
}

void holder_release(struct holder *h)
{
	if (h->state != HOLDER_HOLDING)
		return;
	cancel_requests(h);
	h->state = HOLDER_RELEASING;
	begin_check(h);
}

void holder_end(struct holder *h)
{
	const struct fs_op op = unlock_op(h);
	const bool has_no_lock = h->state == HOLDER_ENDED && (h->err == 0 || h->err == -EAGAIN);

	cancel_requests(h);
	if (h->err == RFS_ESESSION && client_session(h->client) == h->session)
		/* The nodes have ended this session, so make the client drop it too, and open a new one for its next
		 * change. */
		session_give_up(&h->client->session);
	if (!has_no_lock && client_session(h->client) != 0)
		(void)client_submit(h->client, &op, CLIENT_TIMEOUT_MS_MAX, ignore_result, NULL);
}
