/* Simulated programs (programs.c), and the record of their requests and answers, which is checked for linearizability
 * (history.c). */
#ifndef RFS_SIM_PROGRAMS_H
#define RFS_SIM_PROGRAMS_H

#include "../../src/model/command.h"
#include "host.h"
#include "loads.h"

#define SIM_KEY_DIR     "+keys"
#define SIM_WORKERS_MAX 2

extern const char *const sim_key_paths[SIM_KEYS];

struct sim_worker {
	struct sim_program *program;
	unsigned at;
	bool is_done; /* the worker has made its final change, after the last fault */

	struct client_req *req; /* the request to which the worker has no answer yet, or NULL */
	struct fs_op op;
	uint64_t asked_us, asked_session; /* all times here are those of sim_true_us() */
	uint64_t timeout_ms;
	unsigned
	        chosen_nodes; /* a mask of the nodes that the client has chosen during the request */
	/* A read must be answered from a state at or after this log index. */
	raft_index least_index;
	unsigned key;
	uint8_t bytes[SIM_NUMBERS * 8];
	/* The linearizability check (history.c) covers this request. */
	bool recorded;
	/* The request's position in the list of requests for that check. */
	size_t history;

	struct { /* version and hash of the key's data when the worker last read or wrote it */
		uint64_t version; /* 0: the worker knows no version */
		uint64_t hash;
	} known[SIM_KEYS];
	uint64_t token;      /* the fencing token of the worker's lock; 0: none */
	unsigned locked_key; /* the key that the worker asked to lock last */
	bool may_hold; /* the worker may hold a lock, so its next lock operation is an unlock */
	bool was_interrupted; /* during its present lock request */
	struct sent_lock {    /* the last LOCK that the client has sent for this worker */
		uint64_t session, seq;
		bool is_executed;
		bool is_unanswered; /* it has ended with RFS_EUNKNOWN */
	} sent_lock;
};

struct sim_program {
	struct sim_host *host;
	unsigned at;
	bool reads_local;     /* client_opts.read_local */
	bool has_chosen;      /* it has directed its reads to one node, which may be catching up */
	unsigned chosen_node; /* its present choice, as a mask; 0: none */
	bool is_closing;
	raft_index index_seen; /* the highest log index that an answer has shown */
	/* The last known renewal of the client's session. heard_us is when the client sent its latest change that a
	 * leader has answered. heard_session is the session of that change. */
	uint64_t heard_us, heard_session;
	uint64_t woke_us;    /* heard_us of its first change after a session timeout without one */
	uint64_t session_us; /* its present session is not older than this */
	/* The client watches the test files. It has received the events of all log entries before this index; 0: no
	 * events yet. */
	raft_index watched;
	unsigned n_working;
	struct sim_worker workers[SIM_WORKERS_MAX];
};

/* programs.c */
extern const struct load_kind programs_load;
bool programs_done(const struct sim *s);
/* Check a request that a host sends. The hosts of other loads are ignored. */
void programs_check_sent(const struct sim_host *h, const struct wire_request *q);

/* history.c */
/* Record a worker's request, so that its file can be checked for linearizability. For a write, `value` and `more`
 * describe the data: the number `value`, followed by `more` further numbers from linear_number(). */
void history_asked(struct sim *s, struct sim_worker *c, enum linear_kind kind, uint64_t value,
                   uint64_t more);
void history_answered(struct sim *s, struct sim_worker *c, const struct fs_result *r);
/* Record that the worker's last request has failed with `err`, an error which guarantees that the request is never
 * executed. */
void history_refused(struct sim *s, struct sim_worker *c, int err);
/* Call this when an entry is applied for the first time on any node. It compares the result with the answers that the
 * clients have got. */
void history_executed(struct sim *s, raft_index index, const struct fs_op *op,
                      const struct fs_result *r);
/* Record the inode of a test file that `cmd` has created, without checking anything. Call this instead of
 * history_executed() once the nodes' logs may have forked. `cmd` may be NULL. */
void history_note_created(struct sim *s, const struct store_cmd *cmd, const struct fs_result *r);
/* The callback of a program's watch. It checks that the watch reports each change of the keys once, or
 * reports that events were lost. */
void history_check_events(void *program, const struct wire_events *ev);
/* Record a mount's completed read for the linearizability check. Reads of anything but the contents of the test files
 * are ignored. */
void history_add_read(struct sim *s, const struct fs_op *op, uint64_t called_us,
                      const struct fs_result *r);
void history_judge(struct sim *s);

#endif
