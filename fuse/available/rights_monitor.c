/* Asks for the rights of this host whenever they may have changed. */
#include "rights_monitor.h"

static void on_own_rights(void *ctx, const struct own_rights *own)
{
	struct rights_monitor *m = ctx;

	if (own == NULL) {
		m->must_ask = true;
		return;
	}
	if (m->answer_index == 0)
		m->answer_index = own->index;
	m->on_answer(m->ctx, copy_rights_set(&m->rights, own->table, own->view));
}

void rights_monitor_init(struct rights_monitor *m, struct client *c,
                         void (*on_answer)(void *ctx, bool has_changed), void *ctx)
{
	*m = (struct rights_monitor){.query = {c, UINT64_MAX, on_own_rights, .ctx = m},
	                             .on_answer = on_answer,
	                             .ctx = ctx};
	rights_monitor_reset(m);
}

void rights_monitor_free(struct rights_monitor *m)
{
	rights_query_cancel(&m->query);
	copy_rights_clear(&m->rights);
}

void rights_monitor_reset(struct rights_monitor *m)
{
	rights_query_cancel(&m->query);
	m->must_ask = rights_can_limit(m->query.client);
	m->event_index = 0;
}

bool rights_monitor_take_events(struct rights_monitor *m, const struct wire_events *ev)
{
	bool has_missed = false;

	if (!rights_can_limit(m->query.client))
		return false;
	for (size_t i = 0; i < ev->n; i++) {
		const struct wire_event *e = &ev->events[i];

		if (e->kind != STORE_CHANGE_RIGHTS)
			continue;
		has_missed |= m->event_index != 0 &&
		              (m->answer_index == 0 || m->answer_index >= e->index);
		m->event_index = e->index;
		m->answer_index = 0;
		m->must_ask = true;
	}
	if (m->must_ask || ev->lost_to != 0)
		rights_query_start(&m->query);
	m->must_ask = false;
	return has_missed;
}

bool rights_monitor_is_current(const struct rights_monitor *m)
{
	return !m->must_ask && m->query.req == NULL;
}
