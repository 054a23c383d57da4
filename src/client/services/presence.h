/* The client of a mount reports the state of the mount to all nodes, for `raftctl status` and `raftctl top`. */
#ifndef RFS_CLIENT_PRESENCE_H
#define RFS_CLIENT_PRESENCE_H

#include "../sessions/session.h"

struct presence {
	struct client_core *core;
	struct links *links;
	const struct leader *leader;
	const struct session *session;
	/* The state to report. Its mount_point is "" if the client does not belong to a mount. */
	struct wire_mount mount;
	struct wire_lost_locks lost_locks;
	client_top_cb on_top; /* NULL: the mount does not count */
	void *on_top_ctx;
	client_waiting_calls_cb on_waiting_calls; /* NULL: the mount reports none */
	void *on_waiting_calls_ctx;
	uint64_t at_ms;  /* time of the next report */
	bool had_leader; /* a leader was known at the last report */
};

/* Implements client_set_mount(). */
void presence_set(struct presence *p, const struct wire_mount *mount);
void presence_report_to(const struct presence *p, struct link *l);
void presence_answer_top(const struct presence *p, struct link *l, const struct wire_top *question);
void presence_end(struct presence *p); /* report that the mount was unmounted */
void presence_work(struct presence *p);
uint64_t presence_due(const struct presence *p);

#endif
