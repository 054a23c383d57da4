/* Acquires the flock(2) lock of a file, and computes the time until which no other client can get the lock.
 *
 * The nodes release the lock when the leader has received nothing from the session for the session timeout. A reply to
 * a keep-alive does not prove that this timeout has restarted: a deposed leader also replies, and so does a leader that
 * has already proposed to end the session.
 *
 * So after each keep-alive, the holder asks how much time the session has left (FS_OP_ETCD_LEASE). The leader replies
 * only after a majority has confirmed that it is still the leader. Any later leader therefore starts a full timeout
 * after this request was sent. The holder counts its deadlines from the time when it sent the request, because the
 * reply can be delayed.
 *
 * With FS_F_HELD, a new leader replies before its first commit, which can wait behind a large write. An earlier
 * leader's entry that ends the session may then still be committed. But that leader still led when the session timed
 * out (src/replica/requests/sessions.h), so the reply arrives after the holder's deadline, and the holder ignores it.
 *
 * The holder is not notified if an administrator breaks the lock (LOCK_BREAK), or if another file replaces the one at
 * the path. So it polls for both. */
#ifndef RFS_CLIENT_HOLDER_H
#define RFS_CLIENT_HOLDER_H

#include "client.h"

/* The caller must call holder_work() at least this often. */
#define HOLDER_WORK_MS 50u

/* Times in milliseconds on the clock of client_shell.exact_us. Both are 0 unless the lock is held. */
struct holder_deadlines {
	uint64_t stop_ms; /* when the caller must begin to stop the work that the lock protects */
	/* When the caller must kill that work, because the lock may soon be lost. */
	uint64_t kill_ms;
};

enum holder_state {
	HOLDER_ASKING,
	HOLDER_CONFIRMING,
	HOLDER_HOLDING,
	HOLDER_RELEASING,
	HOLDER_ENDED
};

/* The maximum number of session renewals in flight. On a degraded link, a reply can take seconds. The next renewal is
 * sent without waiting for that reply, because waiting would double the delay with which the deadlines are extended. */
#define HOLDER_RENEWALS_MAX 16u
struct holder_renewal {
	struct holder *holder;
	struct client_req *request; /* NULL: this slot is free */
	uint64_t sent_ms;
	bool is_held; /* sent with FS_F_HELD */
};

/* One lock, from the request to its release. The caller sets the members up to `timeout_ms`, and leaves the rest
 * zero. */
struct holder {
	struct client *client;
	const char *path; /* borrowed until holder_end() */
	uint64_t ino;     /* the inode number of the file at `path` */
	uint32_t flags;   /* any of FS_F_LOCK_SHARED and FS_F_LOCK_WAIT */
	uint32_t pid;
	/* The timeout of each request until the lock is held. The time in the lock's queue does not count. */
	uint64_t timeout_ms;

	enum holder_state state;
	/* The reason for the state HOLDER_ENDED:
	 *   0             the lock was released
	 *   -EAGAIN       the lock is not free
	 *   -ECANCELED    the lock was broken
	 *   -ESTALE       `path` no longer names the locked file
	 *   RFS_ESESSION  the session has ended
	 * Before the lock is held, this can also be any other error of a request. */
	int err;
	uint64_t token;
	struct holder_deadlines deadlines;

	uint64_t session, owner;
	struct client_req *request; /* the unanswered LOCK or UNLOCK, or NULL */
	struct holder_renewal renewals[HOLDER_RENEWALS_MAX];
	/* The unanswered requests that check whether the lock and its file are still there, or NULL. */
	struct client_req *lock_check, *path_check;
	int lock_err, path_err; /* the results of `lock_check` and `path_check` */
	uint64_t renewal_sent_ms, check_sent_ms;
};

/* Ask for the lock. Returns the request, for client_set_uid() and the like. */
struct client_req *holder_begin(struct holder *h);
/* Whether the lock request is waiting in the lock's queue. */
bool holder_is_queued(const struct holder *h);
void holder_work(struct holder *h);
/* Check once more that the lock was not lost, and then release it. The state becomes HOLDER_ENDED when the nodes have
 * answered. */
void holder_release(struct holder *h);
/* Stop using `h`, in any state. The client withdraws the request or releases the lock as soon as it can. */
void holder_end(struct holder *h);

#endif
