/* What people are told about a rollout. `raftctl rollout`, `deploy --wait`, `status`, `doctor` and the metrics all use these
 * functions. docs/reference/values.md explains the results and the states. */
#ifndef RFS_SYNC_SUMMARY_H
#define RFS_SYNC_SUMMARY_H

#include "../model/access_view.h"
#include "turns.h"

#define SYNC_STALL_S  600u  /* after this time without a test, a rollout stands still */
#define SYNC_DIRS_MAX 4096u /* sync_find_boards() lists this many directories */

/* The result of the present version on one host. */
enum sync_result {
	SYNC_HOST_OK,
	SYNC_HOST_TESTING,
	SYNC_HOST_WAITING,
	SYNC_HOST_FAILED,
	SYNC_HOST_NOT_LOADED,
	SYNC_HOST_GOING_BACK,
	SYNC_HOST_PROBLEM,
	SYNC_HOST_DOWN,
	SYNC_HOST_FORGED,
	SYNC_HOST_SICK,
	SYNC_HOST_BROKEN,
	SYNC_HOST_STOPPED,
};

/* From the best to the worst. */
enum sync_state {
	SYNC_STATE_DONE,
	SYNC_STATE_RUNNING,
	SYNC_STATE_NO_HOSTS,
	SYNC_STATE_INCOMPLETE,
	SYNC_STATE_MISSING,
	SYNC_STATE_REJECTED,
};

/* One synced directory. */
struct sync_summary {
	char *key;
	struct sync_board board;
	struct sync_tree head; /* zero if the directory is missing, or too large to be synced */
	int error;             /* of sync_summary_read() */

	/* See removed.h. */
	const struct sync_certs *certs; /* NULL: not known, so no host is hidden */
	struct sync_host **all_hosts;   /* NULL: `board` has all hosts */
	size_t n_all_hosts;

	/* sync_summary_judge() sets the rest. */
	enum sync_state state;
	size_t n_up, n_testing;
	uint64_t
	        fallback_id; /* if the head is rejected: the version that the hosts return to, or 0 */
	bool is_stalled;
	/* What the waiting hosts wait for, or what the next version would wait for. */
	struct sync_obstacle obstacle;
	bool is_blocked; /* that obstacle lasts until a host recovers, or a person acts */
};

struct sync_summaries {
	struct sync_summary *at; /* sorted by key */
	size_t n, cap;
	char *closed; /* a directory that the search has skipped for lack of rights, or NULL */
	struct sync_certs *certs; /* the summaries borrow it */
};

/* Fill the empty `all` with the keys at, above and below `near` that have reports. `view` has the caller's rights, so that the
 * nodes need not refuse anything. Errors: -E2BIG, and those of the cluster; `all` then has the keys so far. */
int sync_find_boards(const struct sync_cluster *c, const struct access_view *view, const char *near,
                     struct sync_summaries *all);
void sync_summaries_free(struct sync_summaries *all);
/* Read the board and the directory, and judge them. Errors: those of sync_board_read(), and -EACCES; `s` is then empty. */
int sync_summary_read(const struct sync_cluster *c, struct sync_summary *s, int64_t now_ns);
void sync_summary_clear(struct sync_summary *s); /* frees all but the key */
/* Whether sync_summary_read() has failed or has left out reports. A lack of rights does not count. */
bool sync_summary_is_unread(const struct sync_summary *s);

/* `now_ns` should come from a node, whose clock has dated the files. With 0, no rollout counts as stalled. */
void sync_summary_judge(struct sync_summary *s, int64_t now_ns);
enum sync_result sync_host_result(const struct sync_summary *s, const struct sync_host *h);
size_t sync_count_hosts(const struct sync_summary *s, enum sync_result result);
/* The number of the version that the host has, or 0. Hosts can know one version under different numbers. */
uint64_t sync_host_number(const struct sync_summary *s, const struct sync_host *h);
/* Whether the host lacks the version that it should have, and the rollout is not about to change that. */
bool sync_host_is_behind(const struct sync_summary *s, const struct sync_host *h);
/* Whether the host's service is known to fail now, or did when the host was last seen with a turn. */
bool sync_host_is_unhealthy(const struct sync_host *h);

/* The reason for a host's result, or "". A host can put any bytes into it. */
struct sync_reason {
	char text[2 * SYNC_MESSAGE_BYTES + 32];
};
struct sync_reason sync_host_reason(const struct sync_summary *s, const struct sync_host *h);
const char *sync_result_name(enum sync_result result);
const char *sync_state_name(enum sync_state state);

#endif
