/* Simulated users: real clients with certificates of all roles, whose rights an administrator keeps changing. They try
 * every operation, also on files for which they have no right, and send messages in the name of others.
 * In these files, a file is *closed* to a user who lacks the right for it.
 *
 *   users.c           starts and stops the users; the admin's changes, and forged messages
 *   user_ops.c        chooses operations
 *   rights_model.h    what each user may do
 *   rights_history.h  the model after each log entry, and where the markers are
 *   watch_rights.c    checks requests, log entries and caches against the model
 *   watch_leaks.c     checks that a message shows nothing that its receiver may not read */
#ifndef RFS_SIM_USERS_H
#define RFS_SIM_USERS_H

#include "host.h"
#include "loads.h"
#include "rights_history.h"

/* The numbers of the special simulated users. All lower numbers are ordinary users with the role "client". The code
 * calls a user *limited* if the access rules apply to it. That is true of the ordinary users and of USER_READER. */
enum {
	USER_READER = MODEL_USERS - 3,
	USER_ADMIN,
	USER_API, /* has the role "node", and sends requests on behalf of other users */
};

/* Each simulated user keeps repeating this many different reads, so that its cache can often answer them. */
#define USER_READS 8u
/* Forged requests get ids and sequence numbers from this value on, so that they cannot collide with real ones. */
#define USER_FORGED (1ull << 40)
/* The lock_owner in forged requests that use another client's fencing token. No real lock has this owner. */
#define USER_NO_LOCK 77u

struct user_request {
	struct sim *sim;
	bool is_busy;
};

struct sim_user {
	struct sim_host *host;
	unsigned at; /* the user's index in model_subjects */
	bool caches;
	/* A user has at most one unanswered read, one change of a file, and one change of the rules. */
	struct user_request read, change, rules;
	/* The reads that the user repeats; each is allocated, or NULL. */
	struct fs_op *reads[USER_READS];
	uint64_t locked; /* the inode that the user has last tried to lock; 0: none */
	bool is_locking; /* the user has not unlocked the inode `locked` yet */
	struct client_watch *watch;
};

struct sim_users {
	struct sim_user all[MODEL_USERS];
	struct rights_history history;
	uint64_t n_forged;

	/* user_ops.c: buffers for the strings of the most recently chosen operation. */
	char texts[16][PAST_PATH_BYTES + MARKER_BYTES + 1];
	unsigned n_texts;
	struct buf steps;

	/* watch_rights.c */
	struct sent_request *by_id, *by_seq;
	raft_index acknowledged; /* the highest log index that any reply to a change has carried */
	/* The request that a leader is handling right now, if its user lacks the right for it; otherwise NULL. The
	 * leader must not revoke any mount's cached data for such a request. */
	const struct sent_request *idle;
};

/* users.c */
extern const struct load_kind users_load;

/* user_ops.c: the strings in an operation are borrowed until the next call. */
struct fs_op user_choose_op(struct sim *s, unsigned user, bool changes);
struct fs_op user_make_op(struct sim *s, unsigned user, enum fs_op_kind kind);

/* watch_rights.c: these functions ignore the hosts of other loads. */
void watch_rights_sent(const struct sim_host *h, const struct wire_request *q);
/* Call this when node `v` begins to handle the request `q`, and with `q` NULL when it has finished. `life` is the
 * restart counter of the host's program (sim_host.life) when it connected. */
void watch_rights_received(const struct sim_node *v, const struct sim_host *h, uint64_t life,
                           const struct wire_request *q);
/* Check a message from node `v` to a user. Returns false if the message answers a forged request; then the
 * real client must not get it. */
bool watch_rights_answered(const struct sim_node *v, const struct sim_host *h, uint64_t life,
                           const struct wire_message *m);
/* Call this when the reference store (sim.newest) has applied an entry. `cmd` is NULL if the entry has no command. */
void watch_rights_applied(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res);
void watch_rights_cache(void *user);
void watch_rights_free(struct sim_users *us);

/* watch_leaks.c: check that a reply or event from node `v` reveals nothing that `user` may not read. */
void watch_reply_leaks(const struct sim_node *v, unsigned user, const struct fs_op *op,
                       const struct wire_reply *reply);
void watch_event_leaks(const struct sim_node *v, unsigned user, const struct wire_events *ev);
/* Call this after each entry. It tries the reads on sim.newest that the users would rarely send at the right moment. */
void watch_rare_leaks(struct sim *s);

#endif
