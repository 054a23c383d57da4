/* The *board* of the synced directory KEY is the directory .raftfs-sync/KEY, in which the hosts publish their reports:
 *
 *   HOST.report  the host's sync status (report.h); with TLS, valid only if written with the certificate of HOST
 *   HOST.alive   shows that the host is up; it is deleted automatically when the host's session ends
 *   .turn        an empty file that is rewritten whenever a host's test of a version begins or fails
 *   .shortlist   names the hosts whose reports decide the rollout (shortlist.h)
 *
 * HOST is the name in the host's certificate. If several hosts share a certificate, HOST has the form
 * CERTIFICATE:NAME. */
#ifndef RFS_SYNC_BOARD_H
#define RFS_SYNC_BOARD_H

#include "../model/sync_boards.h"
#include "../model/txn.h"
#include "../cluster/cluster.h"
#include "report.h"
#include "shortlist.h"

#define SYNC_REPORT ".report"
#define SYNC_ALIVE  ".alive"
/* A host whose test fails rewrites .turn, but not .shortlist. The shortlist is then outdated, and its next reader
 * renews it from all reports. The host with the last update slot also reads all reports, and so detects the end of the
 * rollout. */
#define SYNC_TURN      ".turn"
#define SYNC_SHORTLIST ".shortlist"
#define SYNC_HOSTS_MAX 8192u

struct sync_host {
	char name[SYNC_NAME_BYTES];
	/* Attributes of HOST.report and HOST.alive; zero if the file is missing. */
	struct fs_attr file, alive;
	/* Whether the host's report exists, could be parsed, and is not forged. If false, `report` is zero. */
	bool is_valid;
	/* The host holds an update slot, or a version recently failed on it. The file .shortlist (shortlist.h) records
	 * that fact, so that the other hosts notice if the host's report is missing. */
	bool is_needed;
	/* If the report was written with another host's certificate, the name of that certificate. Otherwise "". */
	char forger[SYNC_NAME_BYTES];
	struct sync_report report;
};

struct sync_board {
	struct sync_host **hosts; /* sorted by name */
	size_t n, cap;
	/* The version of the shared file .turn, or 0 if that file is missing. The hosts rewrite the file whenever a
	 * test begins or fails. sync_board_read() gets this version before it reads the hosts' reports. */
	uint64_t turn;
	struct sync_version last_good; /* the newest version on which a host has settled */
	struct sync_shortlist shortlist;
	/* `hosts` is partial: it has only the reading host and the hosts named in the file .shortlist. */
	bool is_excerpt;
	/* `hosts` has at most SYNC_HOSTS_MAX entries. This is the number of hosts that did not fit. Only hosts that are
	 * down are left out for this reason. */
	size_t n_unread;
};

enum sync_scope {
	SYNC_READ_ALL,
	/* Read only the reports of the hosts named in the file .shortlist. If there are few hosts, or if that file is
	 * outdated, read all reports. */
	SYNC_READ_EXCERPT,
	SYNC_READ_OWN,
};

/* Returns the path of a file in the directory of the hosts' reports. For example, ("nginx", "web1", SYNC_REPORT) gives
 * .raftfs-sync/nginx/web1.report. The caller frees the result. */
char *sync_board_path(const char *key, const char *host, const char *suffix);
/* Append `step` to the transaction in `steps`, with sync_board_path(key, host, suffix) as its key. */
void sync_board_put_step(struct buf *steps, const char *key, const char *host, const char *suffix,
                         struct fs_txn_step step);
/* Read the hosts' reports for the synced directory `key` into `b`, which must be zeroed before the first call. Later
 * calls fetch only the reports that changed. If the directory of reports is missing, `b` is empty. `reader` is the name
 * of the calling host; it can be NULL with SYNC_READ_ALL.
 * Errors: -EAGAIN: the reports keep changing; -E2BIG: too many hosts are running; errors from the cluster. After an
 * error, do not use `b`, except to read into it again or to free it. */
[[nodiscard]] int sync_board_read(struct cluster *c, const char *key, enum sync_scope scope,
                                  const char *reader, struct sync_board *b);
/* Whether the file .shortlist (shortlist.h) is up to date. If so, the file names each host that holds an update slot,
 * and each host on which a version recently failed. */
bool sync_board_has_shortlist(const struct sync_board *b);
struct sync_host *sync_board_find(const struct sync_board *b, const char *name);
/* Like sync_board_find(), but adds a host that is missing, with only its name set. */
struct sync_host *sync_board_enter(struct sync_board *b, const char *name);
void sync_board_free(struct sync_board *b);

static inline bool sync_host_is_up(const struct sync_host *h)
{
	return h->alive.owner != 0;
}

/* Whether the host is testing a version right now. Its status report must say so, and its session with the cluster must
 * be the one in which the test began. Otherwise the host stopped or was disconnected during the test. */
static inline bool sync_host_is_testing(const struct sync_host *h)
{
	return h->report.testing.id != 0 && sync_host_is_up(h) &&
	       h->alive.owner == h->report.test_session;
}

static inline bool sync_host_takes_turns(const struct sync_host *h)
{
	return h->report.turns > 0;
}

/* Whether the host `h` should have a status report, but the report is missing or invalid. That happens if the host has
 * just started, or if its report was deleted. Other hosts then cannot tell whether `h` is testing a version, or whether
 * a version failed on `h`. */
static inline bool sync_host_is_unknown(const struct sync_host *h)
{
	return !h->is_valid && (sync_host_is_up(h) || h->is_needed);
}

/* Whether the host with the report `r` lacks the last good version. It may then also lack what later versions need. */
static inline bool sync_is_behind(const struct sync_board *b, const struct sync_report *r)
{
	return r->good.id != b->last_good.id && r->good.seen < b->last_good.seen;
}

/* Whether the host's test of a new version would be meaningful. */
static inline bool sync_host_can_test(const struct sync_board *b, const struct sync_host *h)
{
	return sync_host_takes_turns(h) && sync_host_is_up(h) && h->report.problem[0] == '\0' &&
	       h->report.health == SYNC_HEALTHY && !sync_is_behind(b, &h->report);
}

#endif
