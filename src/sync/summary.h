/* The status of a rollout as it is shown to users. `raftctl rollout`, `deploy --wait`, `status`, `doctor` and the
 * metrics all use these functions. docs/reference/errors.md explains the results and the states. */
#ifndef RFS_SYNC_SUMMARY_H
#define RFS_SYNC_SUMMARY_H

#include "../model/access_view.h"
#include "turns.h"

#define SYNC_STALL_S  600u  /* a rollout is stalled after this many seconds without any activity */
#define SYNC_DIRS_MAX 4096u /* sync_find_boards() lists at most this many directories */

/* The status of one host in the rollout of the current version of the synced directory. docs/reference/errors.md
 * explains each value. */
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

/* The state of a whole rollout, ordered from best to worst. */
enum sync_state {
	SYNC_STATE_DONE,
	SYNC_STATE_RUNNING,
	SYNC_STATE_NO_HOSTS,
	SYNC_STATE_INCOMPLETE,
	SYNC_STATE_MISSING,
	SYNC_STATE_REJECTED,
};

/* The rollout status of one synced directory. */
struct sync_summary {
	char *key;
	struct sync_board board;
	/* The current listing of the synced directory; zero if the directory is missing or too large. */
	struct sync_tree head;
	int error; /* the return value of sync_summary_read() */

	/* The next three members serve to hide the hosts whose certificates were removed (removed.h). */
	/* The names of the cluster's certificates. If NULL, the names are unknown, and no host is hidden. */
	const struct sync_certs *certs;
	/* All hosts, including the hidden ones. If NULL, `board` has all hosts. */
	struct sync_host **all_hosts;
	size_t n_all_hosts;

	/* sync_summary_judge() sets the following members. */
	enum sync_state state;
	size_t n_up, n_testing;
	/* If the current version (`head`) is rejected, the id of the version that the hosts roll back to; otherwise
	 * 0. */
	uint64_t fallback_id;
	bool is_stalled;
	/* What keeps the waiting hosts from testing the current version. If no host is waiting, this is what would
	 * block the rollout of the next version. */
	struct sync_obstacle obstacle;
	/* `obstacle` will last until a host recovers, or an administrator intervenes. */
	bool is_blocked;
};

struct sync_summaries {
	struct sync_summary *at; /* sorted by key */
	size_t n, cap;
	/* A directory that sync_find_boards() skipped because access was denied, or NULL. */
	char *closed;
	struct sync_certs *certs; /* owned here; each summary in `at` points to it */
};

/* Find the synced directories for which hosts have published status reports, and add their keys to `all`, which must be
 * empty. The search covers only the directory `near`, its ancestors and its descendants. `view` has the caller's access
 * rules, so that the search sends no request that the nodes would deny.
 * Errors: -E2BIG: the search hit a size limit; errors from the cluster. `all` then has the keys that were found so
 * far. */
[[nodiscard]] int sync_find_boards(struct cluster *c, const struct access_view *view,
                                   const char *near, struct sync_summaries *all);
void sync_summaries_free(struct sync_summaries *all);
/* Read the hosts' reports and the synced directory, and compute the rollout's state. Errors: those of
 * sync_board_read(), and -EACCES; `s` is then empty. */
[[nodiscard]] int sync_summary_read(struct cluster *c, struct sync_summary *s, int64_t now_ns);
void sync_summary_clear(struct sync_summary *s); /* frees everything in `s` except s->key */
/* Whether `s` is incomplete, because sync_summary_read() failed or skipped the reports of some hosts. A failure with
 * -EACCES does not count. */
bool sync_summary_is_unread(const struct sync_summary *s);

/* Compute the rollout's state. `now_ns` should come from a node's clock, because it is compared with file timestamps
 * that the nodes have set. If `now_ns` is 0, the rollout is never treated as stalled. */
void sync_summary_judge(struct sync_summary *s, int64_t now_ns);
enum sync_result sync_host_result(const struct sync_summary *s, const struct sync_host *h);
size_t sync_count_hosts(const struct sync_summary *s, enum sync_result result);
/* Returns the version number to show for host `h`, or 0 if the host has no version. Hosts can record different numbers
 * for the same version. So for a host that has the current version, this function returns the number in s->head. */
uint64_t sync_host_number(const struct sync_summary *s, const struct sync_host *h);
/* Whether the host does not have the version that it should have, and is not expected to get it soon. */
bool sync_host_is_behind(const struct sync_summary *s, const struct sync_host *h);
/* Whether the host's service is failing, or might be. A host that is down counts as unhealthy in two cases: it holds an
 * update slot, or the file .shortlist requires a status report from it (h->is_needed) and that report is missing. */
bool sync_host_is_unhealthy(const struct sync_host *h);

/* A text for users that explains a host's result (enum sync_result), or "". The text can come from that host's report,
 * so it can contain arbitrary bytes. */
struct sync_reason {
	char text[2 * SYNC_MESSAGE_BYTES + 32];
};
struct sync_reason sync_host_reason(const struct sync_summary *s, const struct sync_host *h);
const char *sync_result_name(enum sync_result result);
const char *sync_state_name(enum sync_state state);

#endif
