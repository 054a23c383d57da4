/* Regularly reports the state of a mount to all nodes, for `raftctl status`. */
#include "presence.h"

#include <stdio.h>
#include <string.h>

static bool has_mount(const struct presence *p)
{
	return p->mount.mount_point[0] != '\0';
}

void presence_report_to(const struct presence *p, struct link *l)
{
	struct wire_mount report = p->mount;

	if (!has_mount(p) || !l->up || !l->lists_mounts || link_is_forwarded(l))
		return;
	if (report.state == WIRE_MOUNT_OK && p->leader->target == NULL)
		report.state = WIRE_MOUNT_NO_LEADER;
	report.lost_locks = p->lost_locks;
	report.counts_activity = p->on_top != NULL;
	link_send(l, FRAME_MOUNT, &report);
}

void presence_answer_top(const struct presence *p, struct link *l, const struct wire_top *question)
{
	SCOPED(buf_free) struct buf sample = {0};

	if (p->on_top == NULL || !l->lists_mounts)
		return;
	p->on_top(p->on_top_ctx, question->rows_max, &sample);
	link_send(l, FRAME_TOP,
	          &(struct wire_top){.sample = sample.data, .sample_len = (uint32_t)sample.len});
}

static struct wire_waiting_calls find_waiting_calls(const struct presence *p)
{
	struct wire_waiting_calls calls = {};
	const size_t size = sizeof(calls.programs);
	SCOPED(buf_free) struct buf names = {};

	if (p->on_waiting_calls == NULL)
		return calls;
	calls.n = p->on_waiting_calls(p->on_waiting_calls_ctx, &names);
	buf_put_u8(&names, 0);
	if ((size_t)snprintf(calls.programs, size, "%s", (const char *)names.data) >= size)
		memcpy(calls.programs + size - sizeof("..."), "...", sizeof("..."));
	return calls;
}

static void report_to_all(struct presence *p)
{
	p->at_ms = client_now(p->core) + WIRE_MOUNT_REPORT_MS;
	p->had_leader = p->leader->target != NULL;
	p->mount.session = p->session->id;
	p->mount.link = links_find_worst(p->links);
	p->mount.waiting_calls = find_waiting_calls(p);
	for (size_t i = 0; i < p->links->n; i++)
		presence_report_to(p, p->links->nodes[i]);
}

void presence_set(struct presence *p, const struct wire_mount *mount)
{
	p->mount = *mount;
	p->at_ms = 0;
	client_schedule(p->core);
}

void presence_end(struct presence *p)
{
	p->mount.state = WIRE_MOUNT_UNMOUNTED;
	report_to_all(p);
}

uint64_t presence_due(const struct presence *p)
{
	return has_mount(p) && p->core->closing == CLOSE_NOT ? p->at_ms : CLIENT_NEVER;
}

void presence_work(struct presence *p)
{
	if (p->had_leader != (p->leader->target != NULL) || p->mount.session != p->session->id)
		p->at_ms = 0;
	if (presence_due(p) <= client_now(p->core))
		report_to_all(p);
}
