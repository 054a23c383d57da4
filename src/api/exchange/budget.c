/* Counts the memory of connections, gives them turns, and evicts those that have stalled. */
#include "budget.h"

#include <sys/param.h>
#include <utlist.h>

/* ---- shares ---- */

static void resize_share(struct budget *b, struct budget_share *s, size_t bytes)
{
	b->bytes += bytes - s->bytes;
	if (s->account != NULL)
		s->account->bytes += bytes - s->bytes;
	s->bytes = bytes;
}

void budget_set(struct budget *b, struct budget_share *s, size_t bytes)
{
	if (s->bytes > 0) {
		DL_DELETE(b->shares, s);
		resize_share(b, s, 0);
		if (bytes == 0 && s->account != NULL)
			s->account->record = BUDGET_HAS_FINISHED;
	}
	if (bytes <= b->free_bytes)
		return;
	resize_share(b, s, bytes);
	s->progress_ms = api_shell_now_ms(b->shell);
	if (s->account != NULL)
		s->account->progress_ms = s->progress_ms;
	DL_APPEND(b->shares, s);
}

void budget_update(struct budget *b, struct budget_share *s, size_t bytes, bool is_progress)
{
	if (is_progress || s->bytes == 0 || bytes < s->bytes)
		budget_set(b, s, bytes);
	else
		resize_share(b, s, bytes);
}

void budget_note_progress(struct budget_account *a)
{
	a->accepted_ms = a->progress_ms = api_shell_now_ms(a->budget->shell);
	if (a->record == BUDGET_HAS_STALLED)
		a->record = BUDGET_NO_RECORD;
}

/* The bytes in use without the largest share. The result is exact only from `shared_bytes` on. */
static size_t count_used(const struct budget *b)
{
	const struct budget_share *s;
	size_t largest = 0;

	if (b->bytes >= b->shared_bytes)
		DL_FOREACH (b->shares, s)
			largest = MAX(largest, s->bytes);
	return b->bytes - largest;
}

/* ---- eviction ---- */

/* Evict the first share that has made no progress for `idle_ms`. false: there is none. With an
 * `owner`, only its shares are considered, and the progress of one does not protect the others. */
static bool evict_share(struct budget *b, uint64_t idle_ms, const struct budget_account *owner)
{
	const uint64_t now_ms = api_shell_now_ms(b->shell);

	for (struct budget_share *s = b->shares; s != NULL && now_ms - s->progress_ms >= idle_ms;
	     s = s->next) {
		if (s->evict == NULL || (owner != NULL && s->account != owner))
			continue;
		if (s->account != NULL &&
		    now_ms - (owner != NULL ? owner->accepted_ms : s->account->progress_ms) <
		            idle_ms)
			continue;
		budget_set(b, s, 0);
		if (s->account != NULL)
			s->account->record = BUDGET_HAS_STALLED;
		b->evicted_ms = now_ms;
		s->evict(s->ctx);
		return true;
	}
	return false;
}

static bool make_room(struct budget *b)
{
	while (count_used(b) >= b->room_bytes)
		if (!evict_share(b, BUDGET_STALLED_MS, NULL))
			return false;
	return true;
}

void budget_enforce(struct budget *b, size_t bytes_max)
{
	while (b->bytes > bytes_max && evict_share(b, 0, NULL))
		;
}

/* ---- turns ---- */

static bool may_claim_room(const struct budget_account *a)
{
	return a->bytes == 0 && a->record != BUDGET_HAS_STALLED;
}

static bool fits_account(const struct budget_account *a, size_t used)
{
	const struct budget *b = a->budget;

	if (used < b->shared_bytes)
		return a->bytes < b->account_bytes;
	if (!may_claim_room(a))
		return false;
	/* While stalled clients fill the room again and again, a reserve serves those that work. */
	return used < b->room_bytes ||
	       (a->record == BUDGET_HAS_FINISHED && used < b->room_bytes + b->room_bytes / 4 &&
	        api_shell_now_ms(a->budget->shell) - b->evicted_ms < 2ull * BUDGET_STALLED_MS);
}

bool budget_has_room(const struct budget_account *a)
{
	return a->waiters == NULL && fits_account(a, count_used(a->budget));
}

bool budget_make_room(struct budget_account *a)
{
	while (!budget_has_room(a))
		if (!evict_share(a->budget, BUDGET_STALLED_MS, may_claim_room(a) ? NULL : a))
			return false;
	return true;
}

void budget_wait(struct budget_account *a, struct budget_waiter *w)
{
	if (w->account != NULL)
		return;
	if (a->waiters == NULL)
		DL_APPEND(a->budget->waiting, a);
	DL_APPEND(a->waiters, w);
	w->account = a;
}

void budget_stop_waiting(struct budget_waiter *w)
{
	struct budget_account *a = w->account;

	if (a == NULL)
		return;
	DL_DELETE(a->waiters, w);
	if (a->waiters == NULL)
		DL_DELETE(a->budget->waiting, a);
	w->account = NULL;
}

static struct budget_account *find_account(const struct budget *b, size_t used, bool newest)
{
	struct budget_account *a, *found = NULL;

	DL_FOREACH (b->waiting, a) {
		if (fits_account(a, used))
			found = a;
		if (found != NULL && !newest)
			break;
	}
	return found;
}

/* The accounts that wait may all stall in their turn. So every second eviction is for the newest
 * one, which then need not wait for all of them. */
static struct budget_account *evict_for_account(struct budget *b)
{
	const struct budget_account *a = b->waiting;

	while (a != NULL && !may_claim_room(a))
		a = a->next;
	if (a == NULL || !make_room(b))
		return NULL;
	b->prefers_newest = !b->prefers_newest;
	return find_account(b, count_used(b), b->prefers_newest);
}

void *budget_take_turn(struct budget *b)
{
	struct budget_account *a;
	struct budget_waiter *w;

	if (b->waiting == NULL)
		return NULL;
	if ((a = find_account(b, count_used(b), false)) == NULL &&
	    (a = evict_for_account(b)) == NULL)
		return NULL;
	DL_DELETE(b->waiting, a);
	DL_APPEND(b->waiting, a);
	w = a->waiters;
	budget_stop_waiting(w);
	return w->ctx;
}
