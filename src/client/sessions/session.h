/* The session, in which changes take effect exactly once. The client opens it before the first
 * change, and keeps it open with keep-alives to the leader. The nodes can end or suspend it. */
#ifndef RFS_CLIENT_SESSION_H
#define RFS_CLIENT_SESSION_H

#include "../nodes/leader.h"

/* The last two states occur only with client_opts.on_session_resumed. They lead back to SESSION_OPEN, or to
 * SESSION_NONE if the session is given up. */
enum session_state {
	SESSION_NONE,
	SESSION_OPENING,
	SESSION_OPEN,
	SESSION_SUSPENDED, /* the client asks for the results of the changes that it has sent */
	SESSION_RESUMING,  /* the client opens the session that inherits from the suspended one */
};

struct session {
	struct client_core *core;
	struct requests *requests;
	const struct leader *leader;
	enum session_state state;
	uint64_t id; /* the session's id; 0 in the states SESSION_NONE and SESSION_OPENING */
	/* Set when the cluster refuses to open a session. Until this time, the client tries again only to send a
	 * change, and not to get a cache lease. */
	uint64_t retry_at_ms;
	/* The client is about to take over the session of another process (handover.h). So it opens no session of its
	 * own to get a cache lease. */
	bool is_awaited;
	/* The session has no locks and owns no files: client_declare_session_empty(). */
	bool is_empty;
	bool holds_locks; /* client_set_holds_locks() */
	/* Time of the next keep-alive, and time of the first keep-alive without an answer. */
	uint64_t keep_alive_at_ms, keep_alive_sent_ms;
	bool keep_alive_open; /* a keep-alive has no answer yet */
	uint64_t keep_alives; /* number of keep-alives sent */
	/* A copy of the counter leader.targets, which grows each time the client accepts a leader. The session compares
	 * the two to notice a change of leader. */
	uint64_t targets;
};

void session_prepare(struct session *s); /* implements client_prepare_session() */
void session_opened(struct session *s, const struct fs_result *res);
/* Whether `r` is a change from a session that has ended. */
bool session_is_over(const struct session *s, const struct client_req *r);
/* Handle a change that a node has refused because the change's session has ended or is suspended. `is_not_made`: see
 * FS_CHANGE_NOT_MADE. */
void session_refused(struct session *s, struct client_req *r, bool is_not_made);
void session_suspended(struct session *s);         /* the leader has suspended the open session */
bool session_is_resuming(const struct session *s); /* implements client_is_resuming() */
/* Resume a suspended session if all its changes have ended. Call this only while no lock awaits its claim. */
void session_resume_if_settled(struct session *s);
void session_set_holds_locks(struct session *s, bool holds);
/* Stop using the session, without notifying the nodes. They end it when its timeout expires. */
void session_give_up(struct session *s);
void session_take_status(struct session *s, const struct wire_seen_answer *a);
void session_take_keep_alive(struct session *s, const struct wire_keep_alive_reply *reply);
/* Make the next client_turn() send a keep-alive before any request. */
void session_keep_alive_now(struct session *s);
/* Whether the leader is late to answer a keep-alive. */
bool session_in_doubt(const struct session *s);
void session_work(struct session *s);
/* Send the next keep-alive now if it is almost due. Call this when another message is about to be sent, so that both
 * share a packet. */
void session_keep_alive_early(struct session *s);
uint64_t session_due(const struct session *s);
/* Ask the leader to end the session. This is the client's last request. */
void session_close(struct session *s);
/* While closing, do not wait for a distant leader to confirm the end of a session that has no locks and owns no files.
 * It is enough that the request was sent. */
void session_leave_early(struct session *s);

#endif
